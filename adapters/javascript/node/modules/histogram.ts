// The histograms of node:perf_hooks. A percentile has three significant digits.

import { engine, outOfRange, setInterval, type Timeout } from "../core/index.ts";

const EMPTY_MIN = 2 ** 63;

export class Histogram {
  count = 0;
  min = EMPTY_MIN;
  max = 0;
  exceeds = 0;
  #sum = 0;
  #squares = 0;
  #counts = new Map<number, number>();

  get mean(): number {
    return this.#sum / this.count;
  }

  get stddev(): number {
    return Math.sqrt(Math.max(this.#squares / this.count - this.mean ** 2, 0));
  }

  get percentiles(): Map<number, number> {
    return new Map([50, 75, 100].map((percent) => [percent, this.percentile(percent)]));
  }

  record(given: number | bigint): void {
    const value = Number(given);
    if (!(value >= 1)) throw outOfRange("val", ">= 1", given);

    [this.min, this.max] = [Math.min(this.min, value), Math.max(this.max, value)];
    [this.count, this.#sum, this.#squares] = [this.count + 1, this.#sum + value, this.#squares + value ** 2];
    const rounded = Number(value.toPrecision(3));
    this.#counts.set(rounded, (this.#counts.get(rounded) ?? 0) + 1);
  }

  percentile(percent: number): number {
    let left = (this.count * percent) / 100;
    const sorted = [...this.#counts].sort(([a], [b]) => a - b);
    return sorted.find(([, count]) => (left -= count) <= 0)?.[0] ?? 0;
  }

  reset(): void {
    [this.count, this.min, this.max, this.#sum, this.#squares] = [0, EMPTY_MIN, 0, 0, 0];
    this.#counts.clear();
  }
}

/** Records the nanoseconds between the calls of a timer. */
export class DelayHistogram extends Histogram {
  #intervalMs: number;
  #timer: Timeout | undefined;

  constructor(intervalMs: number) {
    super();
    this.#intervalMs = intervalMs;
  }

  enable(): boolean {
    if (this.#timer) return false;

    let beforeMs = engine.now();
    this.#timer = setInterval(() => {
      const nowMs = engine.now();
      this.record(Math.max(Math.round((nowMs - beforeMs) * 1e6), 1));
      beforeMs = nowMs;
    }, this.#intervalMs).unref();
    return true;
  }

  disable(): boolean {
    const timer = this.#timer;
    timer?.close();
    this.#timer = undefined;
    return Boolean(timer);
  }
}
