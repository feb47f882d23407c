/**
 * The newest lines of a stream, in the order of their times.
 *
 * A resumed stream repeats some lines. A task can also write the same line twice in one millisecond, so the backlog
 * counts the lines that it has, and skips exactly that many.
 */

import { STREAM_OVERLAP_MS } from "../limits";

export interface Timed {
  at_ms: number;
}

export interface Entry<T> {
  /** Is unique in its backlog. */
  key: number;
  line: T;
}

export class Backlog<T extends Timed> {
  readonly #capacity: number;
  readonly #identify: (line: T) => string;
  #sorted: readonly Entry<T>[] = [];
  #added: Entry<T>[] = [];
  #repeated = new Map<string, number>();
  #nextKey = 0;

  constructor(capacity: number, identify: (line: T) => string) {
    this.#capacity = capacity;
    this.#identify = identify;
  }

  add(line: T): void {
    const identity = this.#identify(line);
    const expected = this.#repeated.get(identity) ?? 0;
    if (expected > 0) {
      this.#repeated.set(identity, expected - 1);
      return;
    }

    this.#added.push({ key: this.#nextKey++, line });
    if (this.#added.length >= this.#capacity) this.entries();
  }

  /** Returns the same array as long as nothing is added. */
  entries(): readonly Entry<T>[] {
    if (this.#added.length > 0) {
      const all = [...this.#sorted, ...this.#added].sort((a, b) => a.line.at_ms - b.line.at_ms);
      this.#sorted = all.slice(-this.#capacity);
      this.#added = [];
    }
    return this.#sorted;
  }

  /** Prepares for a new connection. Returns the time at which it must start, or `null` for the first one. */
  resume(): number | null {
    this.#repeated = new Map();
    for (const { line } of this.entries()) {
      const identity = this.#identify(line);
      this.#repeated.set(identity, (this.#repeated.get(identity) ?? 0) + 1);
    }

    const newest = this.#sorted.at(-1);
    return newest === undefined ? null : Math.max(0, newest.line.at_ms - STREAM_OVERLAP_MS);
  }
}
