// Timers, with the objects that Node.js returns for them. They also run between requests.

import { now, waitUntil } from "wasi:clocks/monotonic-clock@0.3.2";
import { context, runInContext } from "./context.ts";
import { Gate } from "./gate.ts";
import { hold, release, uncaught, whileHeld } from "./lifetime.ts";
import { TIMER_DELAY_MS_MAX } from "./limits.ts";

type Callback = (...values: unknown[]) => unknown;

/** One wait of a timer. An interval has one for each round. */
interface Wait {
  deadline: bigint;
  host: Cancellable<void>;
  /** Present if the wait has ended before an earlier one. */
  turn?: Gate;
}

/** Sorted by deadline. The host reports expired waits in any order. */
const waits: Wait[] = [];
const timers = new Map<number, Timer>();
let lastId = 0;

class Timer {
  readonly #id = ++lastId;
  readonly #context = context;
  readonly #run: () => unknown;
  readonly #delayNs: bigint;
  readonly #kind: "once" | "repeated";
  #wait: Wait | undefined;
  /** Whether it keeps a program alive while it waits. */
  #hasRef = true;

  constructor(kind: "once" | "repeated", callback: Callback, delayMs: unknown, values: unknown[]) {
    if (typeof callback !== "function") throw new TypeError("the callback of a timer must be a function");

    const ms = Number(delayMs);
    this.#delayNs = BigInt(Math.round((ms >= 1 && ms <= TIMER_DELAY_MS_MAX ? ms : 1) * 1e6));
    this.#run = () => callback(...values);
    this.#kind = kind;
    this.refresh();
  }

  refresh(): this {
    this.close();
    const deadline = now() + this.#delayNs;
    const wait = { deadline, host: waitUntil(deadline) };
    waits.splice(indexAfter(deadline), 0, wait);
    timers.set(this.#id, this);
    this.#wait = wait;
    if (this.#hasRef) hold();

    // The promise rejects if the wait is cancelled.
    wait.host.then(
      () => this.#expire(wait),
      () => {},
    );
    return this;
  }

  close(): this {
    const wait = this.#wait;
    if (!wait) return this;

    this.#wait = undefined;
    if (this.#hasRef) release();
    timers.delete(this.#id);
    waits.splice(waits.lastIndexOf(wait, indexAfter(wait.deadline) - 1), 1);
    wait.host.cancel?.();
    wait.turn?.open();
    waits[0]?.turn?.open();
    return this;
  }

  ref(): this {
    if (this.#wait && !this.#hasRef) hold();
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    if (this.#wait && this.#hasRef) release();
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.toPrimitive](): number {
    return this.#id;
  }

  async #expire(wait: Wait): Promise<void> {
    if (this.#wait === wait && waits[0] !== wait) {
      wait.turn = new Gate();
      await wait.turn.opened;
    }
    if (this.#wait !== wait) return;

    if (this.#kind === "repeated") this.refresh();
    else this.close();
    guard(() => runInContext(this.#context, this.#run));
  }
}

class Immediate {
  isCleared = false;

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

export function setTimeout(callback: Callback, delayMs?: number, ...values: unknown[]): Timer {
  return new Timer("once", callback, delayMs, values);
}

export function setInterval(callback: Callback, delayMs?: number, ...values: unknown[]): Timer {
  return new Timer("repeated", callback, delayMs, values);
}

export function clearTimeout(timer?: Timer | number): void {
  timers.get(Number(timer))?.close();
}

export const clearInterval = clearTimeout;

export function setImmediate(callback: Callback, ...values: unknown[]): Immediate {
  const [immediate, gate, entered] = [new Immediate(), new Gate(), context];
  gate.open();
  whileHeld(gate.opened).then(
    () => immediate.isCleared || guard(() => runInContext(entered, () => callback(...values))),
  );
  return immediate;
}

export function clearImmediate(immediate?: Immediate): void {
  if (immediate) immediate.isCleared = true;
}

/** Runs a callback that has no caller, and reports its exception. The engine would drop it without a word. */
export function guard(run: () => unknown): void {
  try {
    const result = run();
    if (result instanceof Promise) result.catch((error) => uncaught(error, "unhandledRejection"));
  } catch (error) {
    uncaught(error, "uncaughtException");
  }
}

function indexAfter(deadline: bigint): number {
  let [low, high] = [0, waits.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (waits[middle].deadline <= deadline) low = middle + 1;
    else high = middle;
  }
  return low;
}
