// Writes the interpreter for images, and its standard library. As files, that takes no memory of a task.
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { readModule } from "./build/module.mjs";
import { runRuby } from "./build/ruby.mjs";

writeFileSync(new URL("ruby.wasm", import.meta.url), readModule("ruby.wasm"));

const output = fileURLToPath(new URL("extracted", import.meta.url));
await runRuby({ script: "extract.rb", inputs: {}, output, variables: {} }, () => Promise.reject(new Error("offline")));
