/**
 * Compares two versions of a service, so that a rollback can show what it changes, and writes values with their units.
 */

import { coresText, sizeText } from "./input";

export interface Difference {
  /** The path of the setting, such as `env.LOG`. */
  setting: string;
  /** `null` means that the setting is absent. */
  from: string | null;
  to: string | null;
}

const UNITS: [ending: string, write: (value: number) => string][] = [
  ["_bytes", sizeText],
  ["_millis", coresText],
  ["_ms", (duration_ms) => `${duration_ms / 1000}s`],
];

export function differences(from: unknown, to: unknown): Difference[] {
  const [before, after] = [new Map(settings(from, "")), new Map(settings(to, ""))];
  const found: Difference[] = [];
  for (const path of new Set([...before.keys(), ...after.keys()])) {
    if (before.get(path) === after.get(path)) continue;
    found.push({
      setting: path.replace(/^\.(task\.)?/, ""),
      from: before.get(path) ?? null,
      to: after.get(path) ?? null,
    });
  }
  return found;
}

/** Writes `64m` for `limit_memory` instead of `67108864` for `limit_memory_bytes`. No value is rounded. */
export function readable({ setting, from, to }: Difference): Difference {
  const [ending, write] = UNITS.find(([unit]) => setting.endsWith(unit)) ?? [];
  if (ending === undefined || write === undefined || /^(env|labels|secrets|configs)\./.test(setting)) {
    return { setting, from, to };
  }

  const text = (value: string | null) => {
    if (value === "0" && setting.startsWith("resources.")) return "not set";
    return value !== null && /^\d+$/.test(value) ? write(Number(value)) : value;
  };
  return { setting: setting.slice(0, -ending.length), from: text(from), to: text(to) };
}

function settings(value: unknown, path: string): [string, string][] {
  if (value === null || value === undefined) return [];
  if (Array.isArray(value)) return value.length === 0 ? [] : [[path, JSON.stringify(value)]];
  if (typeof value !== "object") return [[path, String(value)]];
  return Object.entries(value).flatMap(([name, inner]) => settings(inner, `${path}.${name}`));
}
