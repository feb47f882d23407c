// The module node:perf_hooks: that of unenv, with the clock of the engine.

import ofLibrary from "unenv/node/perf_hooks";
import { idling, process, warnOnce } from "../core/index.ts";
import { DelayHistogram, Histogram } from "./histogram.ts";

type Utilization = { idle: number; active: number; utilization: number };

const library: Loose = ofLibrary;
const now = (): number => process.uptime() * 1e3;
const nothing = (): void => {};

Object.defineProperties(library.performance, {
  now: { value: now, writable: true },
  eventLoopUtilization: { value: eventLoopUtilization, writable: true },
  timeOrigin: { value: Date.now() - now() },
});

// The library would throw, but packages for monitoring call these whatever the application asks for.
const warn = (): void => warnOnce("the observers of node:perf_hooks get no measurements");
Object.assign(library.PerformanceObserver.prototype, { observe: warn, disconnect: nothing });

/** It counts from its first call. */
function eventLoopUtilization(...given: (Utilization | undefined)[]): Utilization {
  idling.startMs ??= now();
  const current = { idle: idling.totalMs, active: now() - idling.startMs - idling.totalMs };
  const [later, earlier = { idle: 0, active: 0 }] = given[1] ? given : [current, given[0]];
  const [idle, active] = [later!.idle - earlier.idle, later!.active - earlier.active];
  return { idle, active, utilization: active / (idle + active) || 0 };
}

export default {
  ...library,
  eventLoopUtilization,
  createHistogram: (): Histogram => new Histogram(),
  monitorEventLoopDelay: ({ resolution = 10 } = {}): Histogram => new DelayHistogram(resolution),
};
