// The class KeyObject. It can only hold a secret key.

import { Buffer, bytesOf, unavailable } from "../../core/index.ts";

export const noAsymmetricKeys = (name: string): (() => never) =>
  unavailable(`crypto.${name}`, "use HMAC, or crypto.subtle for signatures");

export class KeyObject {
  readonly #bytes: Buffer;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes);
  }

  get type(): string {
    return "secret";
  }

  get symmetricKeySize(): number {
    return this.#bytes.length;
  }

  get [Symbol.toStringTag](): string {
    return "KeyObject";
  }

  export(options?: { format?: string }): Buffer | object {
    return options?.format === "jwk" ? { kty: "oct", k: this.#bytes.toString("base64url") } : Buffer.from(this.#bytes);
  }
}

/** Callers take a key that no function for asymmetric keys accepts for a secret. A public key must not become one. */
export function createSecretKey(key: unknown, encoding?: string): KeyObject {
  const bytes = Buffer.from(bytesOf(key, encoding));
  if (/-----BEGIN [A-Z ]*(KEY|CERTIFICATE)-----/.test(bytes.toString("latin1"))) noAsymmetricKeys("createPublicKey")();
  return new KeyObject(bytes);
}

export function keyBytes(key: unknown, encoding?: string): Uint8Array {
  return key instanceof KeyObject ? (key.export() as Buffer) : bytesOf(key, encoding);
}
