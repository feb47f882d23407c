// In Node.js, `fetch` follows the global dispatcher of the package undici, which can be a proxy or have its own authorities.

const GLOBAL_KEYS = [1, 2].map((version) => Symbol.for(`undici.globalDispatcher.${version}`));
/** The options of an agent that change neither where a request goes nor whom it trusts. */
const HARMLESS = /timeout|keepAlive|autoSelectFamily|^(connections|pipelining|maxOrigins|allowH2)$/i;

/** The package sets a plain agent as soon as it is imported. */
export function checkGlobalDispatcher(): void {
  for (const key of GLOBAL_KEYS) {
    const dispatcher = Reflect.get(globalThis, key);
    if (dispatcher && !isPlainAgent(dispatcher)) {
      throw new TypeError(
        "the global fetch does not support this global dispatcher: use the fetch of the package undici",
      );
    }
  }
}

/** A bundler can change the names of classes, but not those of symbols. */
function isPlainAgent(dispatcher: object): boolean {
  const field = (name: string): unknown => {
    const key = Object.getOwnPropertySymbols(dispatcher).find((it) => it.description === name);
    return key && Reflect.get(dispatcher, key);
  };
  return field("factory") !== undefined && areHarmless(field("options") ?? {});
}

function areHarmless(options: object): boolean {
  return Object.entries(options).every(
    ([name, value]) =>
      (!value && value !== false) || HARMLESS.test(name) || (typeof value === "object" && areHarmless(value)),
  );
}
