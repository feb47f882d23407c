// The module node:vm.
//
// The global object of a context has an accessor for each property of its sandbox, and inherits those that the sandbox
// gets later. A global that a script adds reaches the sandbox when that script ends.

import {
  carryInText,
  coded,
  correctDates,
  engine,
  interceptFunctions,
  outOfRange,
  unavailable,
} from "../core/index.ts";
import { CARRY, CARRY_EACH, CARRY_IN_TEXT } from "../manifest.mjs";

interface Realm {
  evaluate: Engine["evaluate"];
  global: Loose;
  standardNames: Set<PropertyKey>;
}

const DONT_CONTEXTIFY = Symbol("vm_context_no_contextify");

const realms = new WeakMap<object, Realm>();

class Script {
  readonly #code: string;
  readonly #name: string;

  constructor(code: string, options?: Loose) {
    [this.#code, this.#name] = [`${code}`, nameIn(options)];
    // A mistake in the syntax throws here.
    engine.scriptBytecode(this.#code.replaceAll("\0", "\\x00"), this.#name);
  }

  runInThisContext(options?: object): unknown {
    return runInThisContext(this.#code, { ...options, filename: this.#name });
  }

  runInContext(sandbox: object, options?: object): unknown {
    return runInContext(this.#code, sandbox, { ...options, filename: this.#name });
  }

  runInNewContext(sandbox?: object, options?: object): unknown {
    return this.runInContext(createContext(sandbox, options), options);
  }
}

function createContext(sandbox: Loose = {}, options?: Loose): object {
  if (realms.has(sandbox)) return sandbox;
  if (options?.microtaskMode) unavailable("the option microtaskMode of node:vm")();

  const evaluate = engine.newRealm();
  const global = evaluate("globalThis", "");
  correctDates(global);
  for (const name of [CARRY, CARRY_EACH, CARRY_IN_TEXT]) {
    // A function from outside would give the context a constructor that compiles texts.
    const wrap = evaluate("((Kind) => (call) => (value) => call(value, Kind))(Promise)", "");
    Object.defineProperty(global, name, { value: wrap(Reflect.get(globalThis, name)) });
  }
  if ((options?.codeGeneration ?? options?.contextCodeGeneration)?.strings === false) forbidStrings(evaluate);
  if (sandbox === DONT_CONTEXTIFY) sandbox = global;
  else Object.setPrototypeOf(global, sandbox);

  realms.set(sandbox, { evaluate, global, standardNames: new Set(Reflect.ownKeys(global)) });
  return sandbox;
}

/** The function that throws belongs to the realm, because the constructor of one from outside would compile a text. */
function forbidStrings(evaluate: Engine["evaluate"]): void {
  const refusal =
    'globalThis.eval = () => { throw new EvalError("Code generation from strings disallowed for this context"); }';
  interceptFunctions(evaluate, evaluate(refusal, ""));
}

function runInThisContext(code: string, options?: Loose): unknown {
  return run(engine.evaluate, code, options);
}

function run(evaluate: Engine["evaluate"], code: string, options?: Loose): unknown {
  const [start, timeout] = [(): unknown => evaluate(carryInText(`${code}`), nameIn(options)), options?.timeout];
  if (timeout === undefined) return start();
  if (timeout >>> 0 !== timeout || timeout === 0) throw outOfRange("options.timeout", "a positive integer", timeout);
  return engine.within(timeout, start);
}

function runInContext(code: string, sandbox: Loose, options?: Loose): unknown {
  const realm = realms.get(sandbox);
  if (!realm) throw coded("ERR_INVALID_ARG_TYPE", 'The "contextifiedObject" argument must be an vm.Context', TypeError);
  if (realm.global === sandbox) return run(realm.evaluate, code, options);

  for (const key of Reflect.ownKeys(sandbox)) expose(realm, sandbox, key);
  try {
    return run(realm.evaluate, code, options);
  } finally {
    for (const key of Reflect.ownKeys(realm.global)) {
      const { get } = Object.getOwnPropertyDescriptor(realm.global, key)!;
      const isNew = !get && (!realm.standardNames.has(key) || Object.hasOwn(sandbox, key));
      if (isNew && Reflect.set(sandbox, key, realm.global[key])) expose(realm, sandbox, key);
    }
  }
}

/** The variable of a `var` or a function cannot become an accessor, and gets a copy of the value. */
function expose({ global }: Realm, sandbox: Loose, key: PropertyKey): void {
  const accessor = { get: () => sandbox[key], set: (value: unknown) => Reflect.set(sandbox, key, value) };
  if (!Reflect.defineProperty(global, key, { ...accessor, enumerable: true, configurable: true })) {
    Reflect.set(global, key, sandbox[key]);
  }
}

function compileFunction(code: string, names: string[] = [], options: Loose = {}): unknown {
  if (options.contextExtensions?.length > 0) unavailable("the option contextExtensions of node:vm")();
  const source = `(function (${names.join(", ")}) {${code}\n})`;
  return options.parsingContext
    ? runInContext(source, options.parsingContext, options)
    : runInThisContext(source, options);
}

function nameIn(options?: Loose): string {
  return (typeof options === "string" ? options : options?.filename) ?? "evalmachine.<anonymous>";
}

export default {
  Script,
  constants: { DONT_CONTEXTIFY },
  compileFunction,
  createContext,
  createScript: (code: string, options?: object): Script => new Script(code, options),
  isContext: (sandbox: object): boolean => realms.has(sandbox),
  runInContext,
  runInNewContext: (code: string, sandbox?: object, options?: object): unknown =>
    runInContext(code, createContext(sandbox, options), options),
  runInThisContext,
};
