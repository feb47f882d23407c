// Libraries recognize some classes by their names, which the bundler can change.

export function nameClasses(classes: Record<string, { prototype: object }>): void {
  for (const [name, named] of Object.entries(classes)) {
    Object.defineProperty(named, "name", { value: name });
    Object.defineProperty(named.prototype, Symbol.toStringTag, { value: name, configurable: true });
  }
}

/** Undoes the changes to the names of the exports of a module, such as `Buffer2` and `_KeyObject`. */
export function restoreNames<T>(exports: T): T {
  for (const key of Object.keys(exports ?? {})) {
    const { value } = Object.getOwnPropertyDescriptor(exports, key) ?? {};
    if (typeof value !== "function" || value.name === key) continue;

    const { name } = value;
    const rest = name[0] === "_" ? name.slice(1) : name;
    const isChanged = rest.startsWith(key) && !Number.isNaN(Number(rest.slice(key.length)));
    if (isChanged) Object.defineProperty(value, "name", { value: key });
  }
  return exports;
}
