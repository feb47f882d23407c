// CryptoKey, and what an algorithm of `crypto.subtle` must provide.

import type { KeyObject } from "node:crypto";

/** The argument `algorithm` of a method, with its name in the standard spelling. */
export type Parameters = { name: string; [other: string]: Loose };
export type Jwk = Record<string, Loose>;

export interface Algorithm {
  /** The usages that each type of key can have. */
  usages: { secret?: string[]; public?: string[]; private?: string[] };
  /** Checks a key, and returns its property `algorithm` without the name. */
  describe(key: KeyObject, parameters: Parameters): object;
  /** The member `alg` of a JSON Web Key. */
  jwkName?(algorithm: Parameters): string;
  /** Reads a public key in the format raw. */
  fromPoint?(bytes: Uint8Array, parameters: Parameters): KeyObject;
  generate?(parameters: Parameters): { publicKey: KeyObject; privateKey: KeyObject };
  /** The size of a new secret key. */
  bits?(parameters: Parameters): number;

  sign?: Transform;
  verify?(key: CryptoKey, data: Uint8Array, parameters: Parameters, signature: Uint8Array): boolean;
  encrypt?: Transform;
  decrypt?: Transform;
  derive?(key: CryptoKey, bits: number | null, parameters: Parameters): Uint8Array;
}

type Transform = (key: CryptoKey, data: Uint8Array, parameters: Parameters) => Uint8Array;

const HASHES = ["SHA-1", "SHA-256", "SHA-384", "SHA-512"];

const objects = new WeakMap<object, KeyObject>();

export class CryptoKey {
  readonly #members: Pick<CryptoKey, "type" | "extractable" | "algorithm" | "usages">;

  constructor(key: KeyObject, algorithm: Parameters, extractable: boolean, usages: string[]) {
    if (key === undefined) throw new TypeError("Illegal constructor");
    this.#members = { type: key.type, extractable, algorithm, usages };
    objects.set(this, key);
  }

  get type(): string {
    return this.#members.type;
  }

  get extractable(): boolean {
    return this.#members.extractable;
  }

  get algorithm(): Parameters {
    return this.#members.algorithm;
  }

  get usages(): string[] {
    return this.#members.usages;
  }

  get [Symbol.toStringTag](): string {
    return "CryptoKey";
  }
}

/** Returns nothing for a value that is no CryptoKey. */
export function keyObjectOf(key: CryptoKey): KeyObject {
  return objects.get(key) as KeyObject;
}

export function hashOf(hash: Loose): string {
  if (hash === undefined) throw new TypeError("the algorithm has no member 'hash'");
  const name = `${hash?.name ?? hash}`.toUpperCase();
  if (!HASHES.includes(name)) throw unsupported(`the hash ${name}`);
  return name;
}

export function unsupported(what: string): DOMException {
  return new DOMException(`${what} is not supported`, "NotSupportedError");
}

export function invalidData(message: string): DOMException {
  return new DOMException(message, "DataError");
}
