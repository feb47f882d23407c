// Takes the place of the packages bcrypt and bcryptjs, with the compiled code of the engine.

import { bytesOf, engine, nextTick } from "../core/index.ts";

const SALT = /^\$2([aby])\$(\d\d)\$([./A-Za-z\d]{22})/;
const OWN_DIGITS = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const USUAL_DIGITS = `${OWN_DIGITS.slice(2)}+/`;
const SALT_BYTES = 16;
const PASSWORD_BYTES_MAX = 72;

function genSaltSync(rounds?: number, minor = "b"): string {
  if (rounds && typeof rounds !== "number") throw new Error("rounds must be a number");

  const cost = `${Math.min(Math.max(rounds || 10, 4), 31)}`.padStart(2, "0");
  const digits = translate(engine.random(SALT_BYTES).toBase64({ omitPadding: true }), USUAL_DIGITS, OWN_DIGITS);
  return `$2${minor === "a" ? "a" : "b"}$${cost}$${digits}`;
}

function hashSync(password: unknown, saltOrRounds: string | number = 10): string {
  if (password === undefined || password === null) throw new Error("data and salt arguments required");

  const [, minor, cost, digits] =
    SALT.exec(typeof saltOrRounds === "number" ? genSaltSync(saltOrRounds) : saltOrRounds) ?? [];
  const salt = digits && Uint8Array.fromBase64(translate(digits, OWN_DIGITS, USUAL_DIGITS));
  const hash = salt && engine.bcrypt(bytesOf(password), salt, Number(cost));
  if (!hash) throw new Error("Invalid salt. Salt must be in the form of: $Vers$log2(NumRounds)$saltvalue");
  return `$2${minor}${hash.slice("$2b".length)}`;
}

function compareSync(password: unknown, hash: string): boolean {
  if (password === undefined || password === null || typeof hash !== "string")
    throw new Error("data and hash arguments required");
  return SALT.test(hash) && engine.areEqual(bytesOf(hashSync(password, hash)), bytesOf(hash));
}

/** Calls the first function among the arguments, or returns a promise. A second one would report progress. */
function asynchronous(compute: Callback): Callback {
  return (...values) => {
    const callback = values.find((value) => typeof value === "function");
    const result = Promise.resolve().then(() => compute(...values.filter((value) => typeof value !== "function")));
    if (!callback) return result;
    return void result.then(
      (value) => nextTick(callback, null, value),
      (error) => nextTick(callback, error),
    );
  };
}

function translate(text: string, from: string, to: string): string {
  return text.replace(/./g, (digit) => to[from.indexOf(digit)]);
}

export default {
  genSaltSync,
  hashSync,
  compareSync,
  genSalt: asynchronous(genSaltSync),
  hash: asynchronous(hashSync),
  compare: asynchronous(compareSync),
  getRounds: (hash: string): number => Number(hash.split("$")[2]),
  getSalt: (hash: string): string => hash.slice(0, 29),
  truncates: (password: string): boolean => bytesOf(password).length > PASSWORD_BYTES_MAX,
  setRandomFallback(): void {},
};
