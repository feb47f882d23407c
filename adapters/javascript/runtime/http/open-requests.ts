// Counts the requests whose responses are not complete, for the method `close` of a server.

import { guard } from "../timers.ts";

let count = 0;
let waiting: (() => unknown)[] = [];

export function requestBegins(): void {
  count++;
}

export function requestEnds(): void {
  if (--count > 0 || waiting.length === 0) return;

  const due = waiting;
  waiting = [];
  for (const callback of due) guard(callback);
}

export function afterRequests(callback: () => unknown): void {
  if (count === 0) queueMicrotask(callback);
  else waiting.push(callback);
}
