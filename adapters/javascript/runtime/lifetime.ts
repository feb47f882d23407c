// Counts the work that keeps a program alive, as the event loop of Node.js does: timers, requests and their bodies.

import { reportError } from "./console.ts";
import { Gate } from "./gate.ts";

export type Uncaught = "uncaughtException" | "unhandledRejection";

let held = 0;
let begun = 0;
let waiting: Gate | undefined;

/** Gets the errors that have no caller. A server only logs them. */
export let uncaught: (error: unknown, kind: Uncaught) => void = reportError;

export function setUncaught(handler: typeof uncaught): void {
  uncaught = handler;
}

export function hold(): void {
  held++;
  begun++;
}

export function release(): void {
  if (--held === 0) wake();
}

export function whileHeld<T>(work: Promise<T>): Promise<T> {
  hold();
  work.then(release, release);
  return work;
}

/** Makes `waitUntil` check its condition again. */
export function wake(): void {
  waiting?.open();
}

/** Returns whether the condition holds, or `false` as soon as no work is left that could change it. */
export async function waitUntil(condition: () => boolean): Promise<boolean> {
  for (;;) {
    // A gate opens in a later turn, so all promise jobs have run, and have begun their further work.
    waiting = new Gate();
    if (held === 0 || condition()) waiting.open();
    await waiting.opened;

    if (condition()) return true;
    if (held === 0) return false;
  }
}

/** Returns whether a function or its promise jobs begin any work. */
export async function beginsWork(run: () => void): Promise<boolean> {
  const [before, gate] = [begun, new Gate()];
  run();
  gate.open();
  await gate.opened;
  return begun > before;
}
