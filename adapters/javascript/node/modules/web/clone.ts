// The global `structuredClone`.

import clone from "@ungap/structured-clone";

export function structuredClone<T>(value: T): T {
  // With this option, the library does not look for the global.
  return clone(value, { json: false, lossy: false });
}
