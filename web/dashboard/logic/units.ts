/**
 * Formats measurements with their units. A value that was not measured is a dash.
 */

import { compact, count } from "../../src/format";
import type { Traffic } from "../api/types";

export { count };
export const NONE = "–";

const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];
const PERIODS = [
  [86_400_000, "day"],
  [3_600_000, "hour"],
  [60_000, "minute"],
  [1000, "second"],
] as const;
const days = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** Formats a number with two or three digits: `0.25`, `9.8`, `120`, `12.5K`. */
export function figure(value: number | null): string {
  if (value === null) return NONE;
  if (value > 0 && value < 0.005) return "<0.01";
  if (value >= 10_000) return compact(Number(value.toPrecision(3)));
  return value >= 100 ? count(value) : String(Number(value.toFixed(value < 1 ? 2 : 1)));
}

export function rate(perSecond: number | null): string {
  return perSecond === null ? NONE : `${figure(perSecond)}/s`;
}

export function latency(ms: number | null): string {
  if (ms === null) return NONE;
  return ms >= 999.5 ? `${figure(ms / 1000)} s` : `${figure(ms)} ms`;
}

export function bytes(value: number | null): string {
  if (value === null) return NONE;

  let unit = 0;
  while (value >= 1024 ** (unit + 1) && unit < BYTE_UNITS.length - 1) unit++;
  return `${figure(value / 1024 ** unit)} ${BYTE_UNITS[unit]}`;
}

/** Formats the use of CPUs. As in `minicloud stats`, 100% is one core. */
export function cpu(cores: number | null): string {
  return cores === null ? NONE : `${figure(cores * 100)}%`;
}

/** Formats the share of the requests that fail. */
export function errorShare({ requests_per_second, errors_per_second }: Traffic): string {
  if (errors_per_second === 0) return requests_per_second === 0 ? NONE : "0%";
  return `${figure(Math.min(1, errors_per_second / requests_per_second) * 100)}%`;
}

/** Formats `1 task` or `2 tasks`. */
export function plural(number: number, noun: string): string {
  return `${count(number)} ${noun}${number === 1 ? "" : "s"}`;
}

/** Formats `5 minutes ago` or `in 30 days`. */
export function relative(at_ms: number, now_ms: number): string {
  const distance_ms = Math.abs(at_ms - now_ms);
  const period = PERIODS.find(([length_ms]) => distance_ms >= 2 * length_ms);
  if (period === undefined) return "just now";

  // What expires after 3 days has a little less left as soon as it is shown.
  const round = at_ms < now_ms ? Math.floor : Math.round;
  const text = plural(round(distance_ms / period[0]), period[1]);
  return at_ms < now_ms ? `${text} ago` : `in ${text}`;
}

/** Formats `14:03:09` in the time zone of the browser. It is cheap enough for every line of a log. */
export function timeOfDay(at_ms: number): string {
  return new Date(at_ms).toTimeString().slice(0, 8);
}

export function dateAndTime(at_ms: number): string {
  return days.format(at_ms);
}

/** Formats a time, with its date unless that is today. */
export function moment(at_ms: number, now_ms: number): string {
  return new Date(at_ms).toDateString() === new Date(now_ms).toDateString() ? timeOfDay(at_ms) : dateAndTime(at_ms);
}

export function sum<T>(items: readonly T[], value: (item: T) => number | null): number {
  return items.reduce((total, item) => total + (value(item) ?? 0), 0);
}
