// Builds the service: `node bookshop/build.mjs install`, then `node bookshop/build.mjs build`.
//
// bookshop-host runs both commands, and rewrites this directory before each build. Do not edit it.

import { renameSync, writeFileSync } from "node:fs";
import { bundle } from "./tools/bundle.mjs";
import { developmentComponent, fitsDevelopment, fullComponent } from "./tools/component.mjs";
import { installPackages, installTools } from "./tools/install.mjs";
import { BuildError, checkTypes, GENERATED, main, readProject } from "./tools/project.mjs";

await main(async () => {
  const command = process.argv[2];
  const project = readProject();
  if (command === "install") {
    installPackages();
    installTools("bundler");
    installTools(project.engine);
  } else if (command === "build") {
    const isDevelopment = process.env.BOOKSHOP_DEV === "1";
    const code = await bundle(project);
    if (!isDevelopment) checkTypes();
    const build = isDevelopment && fitsDevelopment(project, code) ? developmentComponent : fullComponent;
    writeFileSync(`${GENERATED}/service.wasm`, await build(project, code));
    renameSync(`${GENERATED}/service.wasm`, "service.wasm");
  } else {
    throw new BuildError("usage: node bookshop/build.mjs install|build");
  }
});
