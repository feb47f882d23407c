// The module node:perf_hooks: that of unenv, with the clock of the engine.

import ofLibrary from "unenv/node/perf_hooks";
import { process, warnOnce } from "../core/index.ts";

const library: Loose = ofLibrary;
const now = (): number => process.uptime() * 1e3;
const nothing = (): void => {};

Object.defineProperties(library.performance, {
  now: { value: now, writable: true },
  timeOrigin: { value: Date.now() - now() },
});

// The library would throw, but packages for monitoring call these whatever the application asks for.
const warn = (): void => warnOnce("the observers and histograms of node:perf_hooks get no measurements");
Object.assign(library.PerformanceObserver.prototype, { observe: warn, disconnect: nothing });
Object.assign(Object.getPrototypeOf(library.monitorEventLoopDelay()), { enable: warn, reset: nothing });

export default library;
