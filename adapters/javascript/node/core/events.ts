// The class EventEmitter of a library, with the newer functions of another one. Only the first can be called without `new`.

import Library from "events/events.js";
import { builtin, lazily } from "./builtins.ts";

const NEWER = ["addAbortListener", "getEventListeners", "getMaxListeners", "on", "once", "setMaxListeners"];

export const EventEmitter: typeof import("node:events").EventEmitter = Library;

lazily(Library, NEWER, (name) => builtin("internal/events")[name]);
Library.errorMonitor = Symbol("events.errorMonitor");
Library.captureRejectionSymbol = Symbol.for("nodejs.rejection");

const { emit } = Library.prototype;

// Most events have one listener or none, and the library copies the arguments and the listeners for each.
Library.prototype.emit = function (type: string | symbol, ...values: unknown[]): boolean {
  const listeners = this._events?.[type];
  if (type === "error") {
    if (this._events?.[Library.errorMonitor]) emit.call(this, Library.errorMonitor, ...values);
    if (listeners === undefined) return emit.call(this, type, ...values);
  }
  if (listeners === undefined) return false;

  if (typeof listeners === "function") listeners.apply(this, values);
  else for (const listener of listeners.slice()) listener.apply(this, values);
  return true;
};
