// The class KeyObject, and secret keys. The folder `asymmetric` has the other keys.

import { Buffer, builtin, bytesOf, coded, engine, invalidType, toBuffer } from "../../core/index.ts";

export abstract class KeyObject {
  abstract readonly type: string;
  abstract export(options?: Loose): unknown;

  static from(key: unknown): KeyObject {
    const found = builtin("internal/web-crypto").keyObjectOf(key);
    if (!found) throw invalidType("key", "an instance of CryptoKey", key);
    return found;
  }

  get [Symbol.toStringTag](): string {
    return "KeyObject";
  }

  equals(other: unknown): boolean {
    if (!(other instanceof KeyObject)) throw invalidType("otherKeyObject", "an instance of KeyObject", other);

    const options = this.type === "secret" ? {} : { format: "der", type: this.type === "public" ? "spki" : "pkcs8" };
    return this.type === other.type && engine.areEqual(this.export(options) as Buffer, other.export(options) as Buffer);
  }
}

export class SecretKeyObject extends KeyObject {
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    super();
    this.#bytes = new Uint8Array(bytes);
  }

  get type(): string {
    return "secret";
  }

  get symmetricKeySize(): number {
    return this.#bytes.length;
  }

  export({ format = "buffer" }: { format?: string } = {}): Buffer | object {
    if (format === "jwk") return { kty: "oct", k: engine.encodeSecret(this.#bytes, true) };
    if (format === "buffer") return toBuffer(this.#bytes.slice());
    throw coded("ERR_INVALID_ARG_VALUE", `The property 'options.format' is invalid. Received '${format}'`, TypeError);
  }
}

/**
 * Callers take a key that `createPublicKey` refuses for a secret. A public key of a kind that a task lacks must not
 * become one, since anybody could then sign with it.
 */
export function createSecretKey(key: unknown, encoding?: string): KeyObject {
  const bytes = bytesOf(key, encoding);
  if (/-----BEGIN [A-Z ]*(KEY|CERTIFICATE)-----/.test(Buffer.from(bytes).toString("latin1"))) {
    throw coded("ERR_INVALID_ARG_VALUE", "A key or a certificate in PEM cannot be a secret key in a task", TypeError);
  }
  return new SecretKeyObject(bytes);
}

export function keyBytes(key: unknown): Uint8Array {
  const object = (key as Loose)?.[Symbol.toStringTag] === "CryptoKey" ? KeyObject.from(key) : key;
  if (!(object instanceof KeyObject)) return bytesOf(key);
  if (object.type !== "secret") throw wrongKeyType(object.type, "secret");
  return object.export() as Buffer;
}

export function wrongKeyType(found: string, expected: string): Error {
  const message = `Invalid key object type ${found}, expected ${expected}.`;
  return coded("ERR_CRYPTO_INVALID_KEY_OBJECT_TYPE", message, TypeError);
}
