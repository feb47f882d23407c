// Runs callbacks as Node.js does: each is followed by the queue of `nextTick`, the promise jobs, and the report of
// rejections that nobody has handled.

import { engine } from "./engine.ts";
import { invalidType } from "./errors.ts";

/** The values of all AsyncLocalStorage objects for the code that is running. */
export type Context = ReadonlyMap<object, unknown> | undefined;

/** Says whether the operations of its owner keep the program alive. */
export interface Holder {
  hasRef: boolean;
}

export const state = {
  context: undefined as Context,
  /** Gets the errors that have no caller. */
  onUncaught: (error: unknown, _promise?: Promise<unknown>): void => {
    throw error;
  },
};

/** How long the loop has waited. It reads the clock for this only after `startMs` is set. */
export const idling = { startMs: undefined as number | undefined, sinceMs: 0, totalMs: 0 };

const HELD: Holder = { hasRef: true };

const operations = new Map<number, { callback: Callback; context: Context; holder: Holder }>();
const unhandled = new Map<Promise<unknown>, unknown>();
let ticks: [Callback, unknown[], Context][] = [];
let lastId = 0;

/** Returns the id for a function of the engine. The callback gets the code of an error, or nothing, and the result. */
export function begin(callback: (code: string | undefined, result: Loose) => void, holder = HELD): number {
  do lastId = (lastId + 1) & 0x3fff_ffff;
  while (lastId === 0 || operations.has(lastId));

  operations.set(lastId, { callback, context: state.context, holder });
  return lastId;
}

export function cancel(id: number): void {
  if (operations.delete(id)) engine.cancel(id);
}

export function complete(id: number, code: string | undefined, result: unknown): void {
  const operation = operations.get(id);
  operations.delete(id);
  if (operation) run(operation.callback, operation.context, code, result);
}

export function hasHeldOperations(): boolean {
  for (const { holder } of operations.values()) if (holder.hasRef) return true;
  return false;
}

export function rejected(promise: Promise<unknown>, reason: unknown, isHandled: boolean): void {
  if (isHandled) unhandled.delete(promise);
  else unhandled.set(promise, reason);
}

/** The engine also rejects a promise of its own with the same error. */
export function throwIfRejected(promise: Promise<unknown>): void {
  if (!unhandled.has(promise)) return;

  const error = unhandled.get(promise);
  for (const [other, reason] of unhandled) if (reason === error) unhandled.delete(other);
  throw error;
}

export function nextTick(callback: Callback, ...values: unknown[]): void {
  if (typeof callback !== "function") throw invalidType("callback", "of type function", callback);
  ticks.push([callback, values, state.context]);
}

export function guard(callback: () => unknown): void {
  try {
    callback();
  } catch (error) {
    state.onUncaught(error);
  }
}

export function run(callback: Callback, context: Context, first?: unknown, second?: unknown): void {
  if (idling.sinceMs) [idling.totalMs, idling.sinceMs] = [idling.totalMs + engine.now() - idling.sinceMs, 0];
  state.context = context;
  try {
    callback(first, second);
  } catch (error) {
    state.onUncaught(error);
  }

  do {
    while (ticks.length > 0) runTicks();
    state.context = undefined;
    engine.runJobs();
  } while (ticks.length > 0 || (unhandled.size > 0 && reportRejections()));
}

function runTicks(): void {
  const due = ticks;
  ticks = [];
  for (let index = 0; index < due.length; index++) {
    const tick = due[index];
    state.context = tick[2];
    try {
      tick[0].apply(undefined, tick[1]);
    } catch (error) {
      state.onUncaught(error);
    }
  }
}

function reportRejections(): true {
  for (const [promise, reason] of unhandled) {
    unhandled.delete(promise);
    state.onUncaught(reason, promise);
  }
  return true;
}
