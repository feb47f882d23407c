// The module node:util. Its large parts come from libraries, which load at their first use.

import { builtin, invalidType, lazily, process } from "../core/index.ts";

const PROMISIFIED = Symbol.for("nodejs.util.promisify.custom");
const OF_LIBRARY =
  "MIMEParams MIMEType aborted callbackify isDeepStrictEqual parseArgs parseEnv stripVTControlCharacters styleText toUSVString";

const inspect = (value: unknown, ...options: unknown[]): string => {
  const library = builtin("internal/inspect").inspect;
  return library(value, ...options);
};
inspect.custom = Symbol.for("nodejs.util.inspect.custom");
lazily(inspect, ["colors", "styles", "defaultOptions"], (name) => builtin("internal/inspect").inspect[name]);

function format(...values: unknown[]): string {
  const isPlain = values.every((value) => typeof value === "string") && !`${values[0]}`.includes("%");
  return isPlain ? values.join(" ") : builtin("internal/inspect").format(...values);
}

function inherits(child: Loose, parent: Loose): void {
  if (!parent?.prototype) throw invalidType("superCtor", "of type function", parent);
  Object.defineProperty(child, "super_", { value: parent, writable: true, configurable: true });
  Object.setPrototypeOf(child.prototype, parent.prototype);
}

function promisify(original: Loose): Callback {
  if (typeof original !== "function") throw invalidType("original", "of type function", original);
  if (original[PROMISIFIED]) return original[PROMISIFIED];

  return function (this: unknown, ...values) {
    return new Promise((resolve, reject) => {
      original.call(this, ...values, (error: unknown, value: unknown) => (error ? reject(error) : resolve(value)));
    });
  };
}
promisify.custom = PROMISIFIED;

function deprecate(original: Loose, message: string): Callback {
  let hasWarned = false;
  const warning = (): void => {
    if (!hasWarned) process.emitWarning(message, "DeprecationWarning");
    hasWarned = true;
  };
  return new Proxy(original, {
    apply: (target, self, values) => (warning(), Reflect.apply(target, self, values)),
    construct: (target, values, type) => (warning(), Reflect.construct(target, values, type)),
  });
}

function debuglog(section: string): Callback {
  const enabled = `${process.env.NODE_DEBUG}`.toLowerCase().split(",").includes(section.toLowerCase());
  const log = (...values: unknown[]): unknown =>
    enabled && console.error(`${section.toUpperCase()} ${process.pid}: ${format(...values)}`);
  return Object.assign(log, { enabled });
}

const util = {
  inspect,
  format,
  formatWithOptions: (...values: unknown[]): string => builtin("internal/inspect").formatWithOptions(...values),
  inherits,
  promisify,
  deprecate,
  debuglog,
  debug: debuglog,
  _extend: Object.assign,
  isArray: Array.isArray,
  isBuffer: Buffer.isBuffer,
  isDate: (value: unknown): boolean => value instanceof Date,
  isError: (value: unknown): boolean => value instanceof Error,
  isRegExp: (value: unknown): boolean => value instanceof RegExp,
  isObject: (value: unknown): boolean => typeof value === "object" && value !== null,
  isFunction: (value: unknown): boolean => typeof value === "function",
  isString: (value: unknown): boolean => typeof value === "string",
  isNumber: (value: unknown): boolean => typeof value === "number",
  isUndefined: (value: unknown): boolean => value === undefined,
  isNullOrUndefined: (value: unknown): boolean => value === undefined || value === null,
};

lazily(util, OF_LIBRARY.split(" "), (name) => builtin("internal/util")[name]);
lazily(util, ["TextDecoder", "TextEncoder"], (name) => builtin("internal/encoding")[name]);
export default lazily(util, ["types"], () => builtin("util/types"));
