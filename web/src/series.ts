/**
 * The series: the last 250 samples, and the speeds calculated from them.
 *
 * All functions are pure. They take the time from the samples and do not read a clock.
 */

import { CLOCK_STEP_S, LINE_AVERAGE_S, SAMPLES_MAX } from "./limits";
import type { Reading } from "./reading";

/**
 * One point in time.
 *
 * - `reading`: a response of the server.
 * - `missed`: a poll without a response. `now` is the estimated time of the server's clock.
 */
export type Sample = ({ readonly kind: "reading" } & Reading) | { readonly kind: "missed"; readonly now: number };

export type Series = readonly Sample[];

/** The difference between a sample and the previous one that is not missed. */
export interface Step {
  readonly hashes: number;
  readonly seconds: number;
}

/** A period without responses, in seconds relative to the newest sample. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

export function append(series: Series, reading: Reading): Series {
  return [...series, { kind: "reading", ...reading } as const].slice(-SAMPLES_MAX);
}

/** Adds a poll without a response. Before the first reading, the series stays empty. */
export function appendMissed(series: Series, now: number): Series {
  if (series.length === 0) return series;
  return [...series, { kind: "missed", now } as const].slice(-SAMPLES_MAX);
}

/**
 * Returns the step to each sample. The step is null if it is unknown:
 *
 * - at the first sample and at missed samples
 * - if the counter went down, because it was reset
 * - if the server's clock did not advance
 */
export function steps(series: Series): (Step | null)[] {
  let previous: Sample | null = null;
  return series.map((sample) => {
    if (sample.kind === "missed") return null;

    const step = stepBetween(previous, sample);
    previous = sample;
    return step;
  });
}

/** Returns the hashes per second at each sample, or null where the step is unknown. */
export function speeds(series: Series): (number | null)[] {
  return steps(series).map((step) => step && step.hashes / step.seconds);
}

/** Returns the newest average, or null if it is unknown. Workers report in bursts, so one step says little. */
export function currentSpeed(series: Series): number | null {
  return averages(series, LINE_AVERAGE_S).at(-1) ?? null;
}

/**
 * Returns the average speed at each sample, over the `window_s` seconds before it.
 *
 * The average is null if no step is known, and at missed samples.
 */
export function averages(series: Series, window_s: number): (number | null)[] {
  const at = times(series);
  const all = steps(series);

  return series.map((sample, index) => {
    if (sample.kind === "missed") return null;

    const start = (at[index] ?? 0) - window_s;
    let hashes = 0;
    let seconds = 0;
    for (let i = index; i >= 0 && (at[i] ?? 0) > start; i--) {
      const step = all[i];
      if (!step) continue;
      hashes += step.hashes;
      seconds += step.seconds;
    }

    return seconds > 0 ? hashes / seconds : null;
  });
}

/**
 * Returns the position of each sample on the x axis, in seconds relative to the newest sample.
 *
 * The positions always ascend. The server's clock can stand still or go back, for example when
 * another node responds. The older samples then move back by one
 * second (`CLOCK_STEP_S`).
 */
export function times(series: Series): number[] {
  const at = new Array<number>(series.length).fill(0);
  for (let i = series.length - 2; i >= 0; i--) {
    const seconds = series[i + 1]!.now - series[i]!.now;
    at[i] = at[i + 1]! - (seconds > 0 ? seconds : CLOCK_STEP_S);
  }
  return at;
}

/** Returns the periods without responses. Each starts at the sample before the missed polls. */
export function gaps(series: Series): Gap[] {
  const at = times(series);
  const found: Gap[] = [];

  let from: number | null = null;
  series.forEach((sample, i) => {
    if (sample.kind === "missed") {
      from ??= at[Math.max(i - 1, 0)]!;
    } else if (from !== null) {
      found.push({ from, to: at[i]! });
      from = null;
    }
  });

  // The server still does not respond.
  if (from !== null) found.push({ from, to: 0 });
  return found;
}

/** Returns the newest reading, or null if the series has none. */
export function lastReading(series: Series): Reading | null {
  return series.findLast((sample) => sample.kind !== "missed") ?? null;
}

function stepBetween(a: Sample | null, b: Sample): Step | null {
  if (a === null || a.kind === "missed" || b.kind === "missed") return null;

  const hashes = b.hashes - a.hashes;
  const seconds = b.now - a.now;
  if (hashes < 0 || seconds <= 0) return null;

  return { hashes, seconds };
}
