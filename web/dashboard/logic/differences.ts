/**
 * Compares two versions of a service, so that a rollback can show what it changes.
 */

export interface Difference {
  /** The path of the setting, such as `env.LOG`. */
  setting: string;
  /** `null` means that the setting is absent. */
  from: string | null;
  to: string | null;
}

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

function settings(value: unknown, path: string): [string, string][] {
  if (value === null || value === undefined) return [];
  if (Array.isArray(value)) return value.length === 0 ? [] : [[path, JSON.stringify(value)]];
  if (typeof value !== "object") return [[path, String(value)]];
  return Object.entries(value).flatMap(([name, inner]) => settings(inner, `${path}.${name}`));
}
