// Replaces the methods of QuickJS that ignore their locale. Both engines use this.

type Variables = Record<string, string | undefined>;
/** `type` is the name of the class, and `values` are the arguments of its method. */
export type Format = (type: string, method: string, receiver: never, values: unknown[]) => unknown;

/** These languages have their own rules for the case of letters. */
const SPECIAL_CASES = /^(az|el|lt|tr)\b/i;

/** Without a locale, Node.js takes that of the variables. */
export function firstLocale(locales: unknown, env: Variables): string {
  const [first] = [locales ?? []].flat();
  if (first !== undefined && first !== "default") return `${first}`;

  const [name] = (env.LC_ALL || env.LC_MESSAGES || env.LANG || "C").split(".");
  return name === "C" || name === "POSIX" ? "en-US" : name.split("@")[0].replaceAll("_", "-");
}

export function replaceLocaleMethods(format: Format, env: Variables): void {
  for (const [type, methods] of [
    [Number, ["toLocaleString"]],
    [BigInt, ["toLocaleString"]],
    [Date, ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"]],
    [String, ["localeCompare"]],
  ] as const) {
    for (const method of methods) {
      define(type.prototype, method, (receiver, values) => format(type.name, method, receiver, values));
    }
  }

  define(Array.prototype, "toLocaleString", (items: ArrayLike<number | undefined>, values) =>
    Array.from(items, (item) => item?.toLocaleString(...(values as []))).join(","),
  );

  for (const side of ["Lower", "Upper"] as const) {
    define(String.prototype, `toLocale${side}Case`, (text: string, [locales]) => {
      const locale = firstLocale(locales, env);
      if (SPECIAL_CASES.test(locale)) throw new RangeError(`a task cannot change the case of letters for '${locale}'`);
      return `${text}`[`to${side}Case`]();
    });
  }
}

function define(prototype: object, name: string, run: (receiver: never, values: unknown[]) => unknown): void {
  const value = function (this: never, ...values: unknown[]): unknown {
    return run(this, values);
  };
  Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
}
