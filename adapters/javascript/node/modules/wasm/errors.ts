// The errors of WebAssembly.

export class CompileError extends Error {}
export class LinkError extends Error {}
export class RuntimeError extends Error {}

const CLASSES: Record<string, new (message: string) => Error> = { CompileError, LinkError, RuntimeError };
for (const [value, { prototype }] of Object.entries(CLASSES)) {
  Object.defineProperty(prototype, "name", { value, writable: true, configurable: true });
}
Object.assign(CLASSES, { RangeError, TypeError });

/** Gives an error of the engine its class. */
export function classified(error: Loose): unknown {
  const [, name] = (typeof error?.code === "string" && /^WASM_(\w+)$/.exec(error.code)) || [];
  return CLASSES[name] ? new CLASSES[name](error.message) : error;
}

export function checked<T>(call: () => T): T {
  try {
    return call();
  } catch (error) {
    throw classified(error);
  }
}
