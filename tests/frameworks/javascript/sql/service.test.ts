import { beforeEach, test } from "node:test";
import { fakes } from "./bookshop/testing.js";
import { checks } from "./service.js";

beforeEach(() => {
  fakes.reset();
  fakes.migrate("migrations");
});

for (const [name, check] of checks) test(name, check);
