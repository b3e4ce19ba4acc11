// Exports the functions of `wit/world.wit` to other services.

import { greet } from "./service.js";

export const {{interfaceCamel}} = { greet };
