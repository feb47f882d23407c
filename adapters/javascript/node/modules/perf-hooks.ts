// The module node:perf_hooks: that of unenv, with the clock of the engine.

import library from "unenv/node/perf_hooks";
import { process } from "../core/index.ts";

const now = (): number => process.uptime() * 1e3;

Object.defineProperties((library as Loose).performance, {
  now: { value: now, writable: true },
  timeOrigin: { value: Date.now() - now() },
});

export default library;
