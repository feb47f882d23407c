// Watches the promises in the user's code. build/tracing.mjs inserts the calls, and explains why.

import { uncaught } from "./lifetime.ts";

/** Adds the position of an `await` to the stack trace of the error that it throws. */
export function awaited(value: unknown, position: string): unknown {
  if (typeof (value as PromiseLike<unknown> | undefined)?.then !== "function") return value;

  // This reaction runs before the one of `await`.
  const promise = Promise.resolve(value);
  promise.then(undefined, (error) => addFrame(error, position));
  return promise;
}

/** Reports the failure of a call whose promise nobody keeps. */
export function dropped(value: unknown, position: string): void {
  if (!(value instanceof Promise)) return;

  value.then(undefined, (error) => {
    addFrame(error, position);
    uncaught(error, "unhandledRejection");
  });
}

function addFrame(error: unknown, position: string): void {
  if (!(error instanceof Error) || typeof error.stack !== "string") return;

  // Many requests can wait for the same failed promise.
  const frame = `\n    at async (${position})`;
  if (!error.stack.includes(frame)) Reflect.set(error, "stack", error.stack + frame);
}
