// Loads the scripts of the runtime: the modules of Node.js, and the parts whose names begin with `internal/`.

import { restoreNames } from "../../runtime/web/names.ts";
import { UNAVAILABLE } from "../manifest.mjs";
import { runtimeScript } from "./bytecode.ts";

/** The build replaces this. */
declare const __BUILTIN_NAMES: string[];

export const builtinNames = __BUILTIN_NAMES;

const known = new Set(builtinNames);
const loaded = new Map<string, { exports: Loose }>();

/** Returns the name without `node:`, or nothing if the specifier means no module of Node.js. */
export function builtinName(specifier: string): string | undefined {
  const name = specifier.startsWith("node:") ? specifier.slice("node:".length) : specifier;
  const needsPrefix = name === "test" || name === "sqlite";
  return known.has(name) && (name !== specifier || !needsPrefix) ? name : undefined;
}

export function provideBuiltin(name: string, exports: unknown): void {
  loaded.set(name, { exports: restoreNames(exports) });
}

export function builtin(specifier: string): Loose {
  const name = specifier.replace(/^node:/, "");
  let module = loaded.get(name);
  if (module) return module.exports;
  if (Object.hasOwn(UNAVAILABLE, name)) return builtin("internal/unavailable")[name];

  const script = runtimeScript(name);
  loaded.set(name, (module = { exports: {} }));
  try {
    script(module, builtin);
  } catch (error) {
    // The stack may have been too deep.
    loaded.delete(name);
    throw error;
  }
  return restoreNames(module.exports);
}

/** Gives an object properties whose values are computed at their first use. */
export function lazily<T extends object>(target: T, names: string[], valueOf: (name: string) => unknown): T {
  const enumerable = target !== globalThis;
  for (const name of names) {
    const set = (value: unknown): unknown => {
      Object.defineProperty(target, name, { value, enumerable, writable: true, configurable: true });
      return value;
    };
    // A library can ask for the global that it is about to provide.
    const get = (): unknown => {
      const value = valueOf(name);
      return value === undefined ? value : set(value);
    };
    Object.defineProperty(target, name, { get, set, enumerable, configurable: true });
  }
  return target;
}
