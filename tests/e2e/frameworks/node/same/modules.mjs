import "../lib/early.mjs";
import names, { alpha, beta } from "../lib/names.cjs";
import "../lib/first.mjs";
import increase, { count } from "#counter";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";

increase();
console.log(names, alpha, beta, count, globalThis.isAwaited, typeof readFileSync);
console.log(path.basename(fileURLToPath(import.meta.url)));

const require = createRequire(import.meta.url);
console.log(require("../package.json").version, require("../lib/" + "names.cjs") === names);
console.log((await import("../lib/" + "counter.mjs")).count);
await import("./absent.mjs").catch((error) => console.log(error.code));
try {
  require("absent");
} catch (error) {
  console.log(error.code);
}
