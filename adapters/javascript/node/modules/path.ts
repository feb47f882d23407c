// The module node:path of jco-std, with the folder of the program.

import { createPath } from "@bytecodealliance/jco-std/wasi/0.2.x/node/24.x.x/path";
import { process } from "../core/index.ts";

export default createPath({ initialCwd: () => process.cwd(), getEnvironment: () => Object.entries(process.env) });
