// Libraries recognize some classes by their names, which the bundler can change.

export function nameClasses(classes: Record<string, { prototype: object }>): void {
  for (const [name, named] of Object.entries(classes)) {
    Object.defineProperty(named, "name", { value: name });
    Object.defineProperty(named.prototype, Symbol.toStringTag, { value: name, configurable: true });
  }
}
