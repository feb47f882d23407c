/**
 * Reads what people type: sizes, cores, durations, times and lists. An invalid text gives `null`.
 */

const SIZE_UNITS = ["", "k", "m", "g", "t"];
const UNIT_MS = { m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Reads `64m` or `1.5GiB`, and returns bytes. An empty text is 0. */
export function parseSize(text: string): number | null {
  const [, number, unit = ""] = /^(\d{1,13}(?:\.\d+)?) ?(?:([kmgt])(?:i?b)?|b)?$/i.exec(text.trim() || "0") ?? [];
  const size_bytes = Math.floor(Number(number) * 1024 ** SIZE_UNITS.indexOf(unit.toLowerCase()));
  return Number.isSafeInteger(size_bytes) ? size_bytes : null;
}

/** Writes a size exactly, with the largest unit that divides it. */
export function sizeText(size_bytes: number): string {
  const unit = size_bytes === 0 ? 0 : SIZE_UNITS.findLastIndex((_, index) => size_bytes % 1024 ** index === 0);
  return `${size_bytes / 1024 ** unit}${SIZE_UNITS[unit]}`;
}

/** Reads `0.5`, and returns thousandths of a core. An empty text is 0. */
export function parseCores(text: string): number | null {
  return /^(\d{1,4}(\.\d{1,3})?|\.\d{1,3})?$/.test(text.trim()) ? Math.round(Number(text) * 1000) : null;
}

export function coresText(millis: number): string {
  return String(millis / 1000);
}

/** Reads `30m`, `48h` or `7d`, and returns milliseconds. */
export function parseDuration(text: string): number | null {
  const [, number, unit] = /^([1-9]\d{0,4}) ?([mhd])$/.exec(text.trim()) ?? [];
  return unit === undefined ? null : Number(number) * UNIT_MS[unit as keyof typeof UNIT_MS];
}

/** Writes whole minutes with the largest unit that divides them. Up to two days are written as hours. */
export function durationText(duration_ms: number): string {
  if (duration_ms % UNIT_MS.d === 0 && duration_ms > 2 * UNIT_MS.d) return `${duration_ms / UNIT_MS.d}d`;
  return duration_ms % UNIT_MS.h === 0 ? `${duration_ms / UNIT_MS.h}h` : `${duration_ms / UNIT_MS.m}m`;
}

/** Reads a date with a time. Without a time zone, it has that of the browser. */
export function parseTime(text: string): number | null {
  const at_ms = /^\d{4}-\d\d-\d\dT/.test(text) ? Date.parse(text) : Number.NaN;
  return at_ms >= 0 ? at_ms : null;
}

/** Writes `2026-01-31T14:00:00Z`. */
export function utcText(at_ms: number): string {
  return new Date(at_ms).toISOString().replace(".000Z", "Z");
}

/** Writes the value of a field for a date and a time, in the time zone of the browser. */
export function localText(at_ms: number): string {
  return new Date(at_ms - new Date(at_ms).getTimezoneOffset() * UNIT_MS.m).toISOString().slice(0, 19);
}

/** Splits a text at commas and spaces. */
export function parseList(text: string): string[] {
  return text.split(/[\s,]+/).filter((word) => word !== "");
}
