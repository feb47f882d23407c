// Intercepts the constructors that make a function from a text.

import { builtin } from "./builtins.ts";
import { engine } from "./engine.ts";
import { manifest } from "./files.ts";

/** An example of each kind. The first has the constructor `Function`. */
const FUNCTIONS = "[function () {}, function* () {}, async function () {}, async function* () {}]";

/** `change` receives the arguments of each constructor in a realm, and returns others or throws. */
export function interceptFunctions(evaluate: Engine["evaluate"], change: (values: unknown[]) => unknown[]): void {
  const handler: ProxyHandler<Loose> = {
    apply: (type, _, values) => type(...change(values)),
    construct: (type, values, actual) => Reflect.construct(type, change(values), actual),
  };

  const global = evaluate("globalThis", "");
  for (const [index, example] of evaluate(FUNCTIONS, "").entries()) {
    const prototype = Object.getPrototypeOf(example);
    const value = new Proxy(prototype.constructor, handler);
    Object.defineProperty(prototype, "constructor", { value });
    if (index === 0) global.Function = value;
    else Object.setPrototypeOf(value, global.Function);
  }
}

/** The build has changed each `await` for AsyncLocalStorage, but cannot see those in such functions. */
export function carryInDynamicFunctions(): void {
  const [head, tail] = ["async function* _() {", "\n}"];
  interceptFunctions(engine.evaluate, (values) => {
    const body = values.at(-1);
    if (typeof body !== "string" || !body.includes("await")) return values;

    const changed = builtin("internal/carry").carryContext(head + body + tail);
    return changed ? values.with(-1, changed.slice(head.length, -tail.length)) : values;
  });
}

/** The same for the text of `eval`, or of a script of node:vm. */
export function carryInText<T>(text: T): T {
  if (!manifest.carriesContext || typeof text !== "string" || !/\bawait\b/.test(text)) return text;
  return builtin("internal/carry").carryContext(text) ?? text;
}
