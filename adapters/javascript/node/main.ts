// The main script of guests/node: runs the module that the arguments name, and returns the hooks of the engine.
//
// Only `core` is evaluated at the start. Each module of Node.js is a script of its own, which loads at its first use.

import "./core/stack.ts";
import "./core/globals.ts";
import * as core from "./core/index.ts";
import { provideBuiltin } from "./core/builtins.ts";
import { describe, load, resolve } from "./core/esm.ts";
import { complete, rejected, run } from "./core/loop.ts";
import { startProgram, turn } from "./core/program.ts";

provideBuiltin("internal/core", { ...core });
provideBuiltin("events", core.EventEmitter);
provideBuiltin("process", core.process);

export default { start: () => run(startProgram, undefined), turn, complete, rejected, resolve, load, describe };
