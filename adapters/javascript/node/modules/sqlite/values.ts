// How node:sqlite checks its arguments, and converts values.

import { bytesOf, coded } from "../../core/index.ts";
import { fitsInteger } from "./connection.ts";

type Types = { boolean: boolean; string: string; function: Callback; object: Loose; integer: number };

export function checked<T extends keyof Types>(name: string, type: T, value: unknown): Types[T] {
  const isValid = type === "integer" ? value === ((value as number) | 0) : typeof value === type && value !== null;
  if (isValid) return value as Types[T];

  const article = /^[io]/.test(type) ? "an" : "a";
  throw coded("ERR_INVALID_ARG_TYPE", `The "${name}" argument must be ${article} ${type}.`, TypeError);
}

export function option<T extends keyof Types>(options: Loose, name: string, type: T): Types[T] | undefined {
  return options[name] === undefined ? undefined : checked(`options.${name}`, type, options[name]);
}

export function pathOf(path: unknown): string {
  if (path instanceof URL && path.protocol !== "file:") {
    throw coded("ERR_INVALID_URL_SCHEME", "The URL must be of scheme file:", TypeError);
  }

  const text = path instanceof URL ? path.href : path instanceof Uint8Array ? Buffer.from(path).toString() : path;
  if (typeof text === "string" && !text.includes("\0")) return text;
  const message = 'The "path" argument must be a string, Uint8Array, or URL without null bytes.';
  throw coded("ERR_INVALID_ARG_TYPE", message, TypeError);
}

/** Returns nothing for a type that SQLite lacks. */
export function toSql(value: unknown): SqlValue | undefined {
  if (typeof value === "number" || typeof value === "string" || value === null) return value;
  if (typeof value !== "bigint") return ArrayBuffer.isView(value) ? bytesOf(value) : undefined;
  if (fitsInteger(value)) return value;
  throw coded("ERR_INVALID_ARG_VALUE", "BigInt value is too large to bind.", TypeError);
}

export function withoutBigInt(value: SqlValue): SqlValue {
  if (typeof value !== "bigint") return value;
  if (Number.isSafeInteger(Number(value))) return Number(value);
  throw coded("ERR_OUT_OF_RANGE", `Value is too large to be represented as a JavaScript number: ${value}`, RangeError);
}

export function invalidState(message: string): Error {
  return coded("ERR_INVALID_STATE", message);
}
