// What the modules of Node.js share with the main script.

export { Buffer, bytesOf, toBuffer } from "./buffer.ts";
export { builtin, builtinNames, lazily } from "./builtins.ts";
export { callable, INIT } from "./callable.ts";
export { createRequire, Module } from "./commonjs.ts";
export { carryInText, interceptFunctions } from "./dynamic-code.ts";
export { engine } from "./engine.ts";
export { abortError, coded, invalidType, outOfRange, systemError, unavailable, warnOnce } from "./errors.ts";
export { EventEmitter } from "./events.ts";
export { absolute, hostPath, manifest, readText, realPath } from "./files.ts";
export { begin, cancel, guard, idling, nextTick, state } from "./loop.ts";
export type { Context, Holder } from "./loop.ts";
export { hasModes, process } from "./process.ts";
export { correctDates, zone } from "./zone.ts";
export { lifecycle, valuesOf } from "./program.ts";
export { clearImmediate, clearTimeout, setImmediate, setInterval, setTimeout } from "./timers.ts";
export type { Timeout } from "./timers.ts";
export { isModule, linking } from "./esm.ts";
export { sourceOf } from "./sources.ts";
