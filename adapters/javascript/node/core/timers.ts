// Timers and immediates. The timers that wait are in a binary heap.

import { engine } from "./engine.ts";
import { invalidType } from "./errors.ts";
import { run, state } from "./loop.ts";

/** A longer delay counts as the shortest one. */
const DELAY_MS_MAX = 2 ** 31 - 1;

const heap: Timeout[] = [];
/** Only the timers that have been converted to a number. */
const numbered = new Map<number, Timeout>();
let immediates: Immediate[] = [];
let heldCount = 0;
let lastOrder = 0;

export class Timeout {
  _idleTimeout: number;
  _destroyed = false;
  dueMs = 0;
  /** Decides between timers that are due at the same time. */
  order = 0;
  /** Its place in the heap, or -1. */
  index = -1;
  #fire: () => void;
  #context = state.context;
  #repeats: boolean;
  #hasRef = true;
  #isCleared = false;
  #number = 0;

  constructor(kind: "once" | "repeated", callback: Callback, delayMs: unknown, values: unknown[]) {
    if (typeof callback !== "function") throw invalidType("callback", "of type function", callback);

    const ms = Number(delayMs);
    this._idleTimeout = ms >= 1 && ms <= DELAY_MS_MAX ? Math.trunc(ms) : 1;
    this.#fire = () => callback.apply(this, values);
    this.#repeats = kind === "repeated";
    this.refresh();
  }

  refresh(): this {
    if (this.#isCleared) return this;

    this.#remove();
    this.dueMs = engine.now() + this._idleTimeout;
    this.order = ++lastOrder;
    this._destroyed = false;
    if (this.#hasRef) heldCount++;
    place(this, heap.push(this) - 1);
    return this;
  }

  close(): this {
    this.#isCleared = true;
    this.#remove();
    numbered.delete(this.#number);
    return this;
  }

  expire(): void {
    if (this.#repeats) this.refresh();
    else this.#remove();
    if (!this.#repeats) numbered.delete(this.#number);
    run(this.#fire, this.#context);
  }

  ref(): this {
    if (this.index >= 0 && !this.#hasRef) heldCount++;
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    if (this.index >= 0 && this.#hasRef) heldCount--;
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.toPrimitive](): number {
    this.#number ||= ++lastOrder;
    if (this.index >= 0) numbered.set(this.#number, this);
    return this.#number;
  }

  #remove(): void {
    if (this.index < 0) return;

    const last = heap.pop() as Timeout;
    if (last !== this) place(last, this.index);
    if (this.#hasRef) heldCount--;
    this.index = -1;
    this._destroyed = true;
  }
}

class Immediate {
  fire: (() => void) | undefined;
  context = state.context;

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  hasRef(): boolean {
    return this.fire !== undefined;
  }
}

export function setTimeout(callback: Callback, delayMs?: number, ...values: unknown[]): Timeout {
  return new Timeout("once", callback, delayMs, values);
}

export function setInterval(callback: Callback, delayMs?: number, ...values: unknown[]): Timeout {
  return new Timeout("repeated", callback, delayMs, values);
}

export function clearTimeout(timer?: unknown): void {
  if (timer instanceof Timeout) timer.close();
  else if (typeof timer === "number" || typeof timer === "string") numbered.get(Number(timer))?.close();
}

export function setImmediate(callback: Callback, ...values: unknown[]): Immediate {
  if (typeof callback !== "function") throw invalidType("callback", "of type function", callback);

  const immediate = new Immediate();
  immediate.fire = () => callback.apply(immediate, values);
  immediates.push(immediate);
  return immediate;
}

export function clearImmediate(immediate?: unknown): void {
  if (immediate instanceof Immediate) immediate.fire = undefined;
}

export function runDue(): void {
  if (immediates.length > 0) {
    const due = immediates;
    immediates = [];
    for (const { fire, context } of due) if (fire) run(fire, context);
  }

  if (heap.length === 0) return;
  const nowMs = engine.now();
  while (heap.length > 0 && heap[0].dueMs <= nowMs) heap[0].expire();
}

export function hasHeldTimers(): boolean {
  return heldCount > 0 || immediates.length > 0;
}

/** Returns 0 if something is due at once. */
export function nextDueMs(): number | undefined {
  return immediates.length > 0 ? 0 : heap[0]?.dueMs;
}

/** Moves a timer from a free place of the heap to its right one. */
function place(timer: Timeout, index: number): void {
  const move = (from: number): void => {
    (heap[index] = heap[from]).index = index;
    index = from;
  };

  while (index > 0 && precedes(timer, heap[(index - 1) >> 1])) move((index - 1) >> 1);
  for (let child = 2 * index + 1; child < heap.length; child = 2 * index + 1) {
    if (child + 1 < heap.length && precedes(heap[child + 1], heap[child])) child++;
    if (!precedes(heap[child], timer)) break;
    move(child);
  }
  (heap[index] = timer).index = index;
}

function precedes(a: Timeout, b: Timeout): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order);
}
