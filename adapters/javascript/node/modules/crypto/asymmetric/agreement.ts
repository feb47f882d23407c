// Diffie-Hellman on elliptic curves.

import { Buffer, bytesOf, coded, engine, toBuffer } from "../../../core/index.ts";
import { CURVES } from "../constants.ts";
import { keyOf, privateKeyOf } from "./objects.ts";

type Encoding = BufferEncoding | "buffer" | null;

export class ECDH {
  readonly #kind: string;
  #key: EngineKey | undefined;

  constructor(curve: string) {
    this.#kind = curveNamed(curve);
  }

  static convertKey(key: unknown, curve: string, from?: string, to?: Encoding, format?: string): Buffer | string {
    return encoded(pointOf(engine.curveKey(curveNamed(curve), bytesOf(key, from), false), format), to);
  }

  generateKeys(encoding?: Encoding, format?: string): Buffer | string {
    this.#key = engine.generateOnCurve(this.#kind);
    return this.getPublicKey(encoding, format);
  }

  computeSecret(point: unknown, from?: string | null, to?: Encoding): Buffer | string {
    return encoded(this.#own.agree(bytesOf(point, from ?? undefined)), to);
  }

  getPublicKey(encoding?: Encoding, format?: string): Buffer | string {
    return encoded(pointOf(this.#own, format), encoding);
  }

  getPrivateKey(encoding?: Encoding): Buffer | string {
    return encoded(this.#own.parts()[1], encoding);
  }

  setPrivateKey(secret: unknown, encoding?: string): this {
    this.#key = engine.curveKey(this.#kind, bytesOf(secret, encoding), true);
    return this;
  }

  get #own(): EngineKey {
    if (!this.#key) throw coded("ERR_CRYPTO_OPERATION_FAILED", "There is no key: call generateKeys or setPrivateKey");
    return this.#key;
  }
}

export function diffieHellman({ privateKey, publicKey }: Loose): Buffer {
  const [own, other] = [privateKeyOf(privateKey), keyOf(publicKey)];
  if (own.kind !== other.kind) {
    const message = `Incompatible key types for Diffie-Hellman: ${own.kind} and ${other.kind}`;
    throw coded("ERR_CRYPTO_INCOMPATIBLE_KEY", message);
  }
  return toBuffer(own.agree(other.parts()[0]));
}

export function curveNamed(name: string): string {
  const kind = Object.entries(CURVES).find((names) => names.includes(name))?.[1];
  if (kind) return kind;
  const message = `Invalid EC curve name: a task has ${Object.keys(CURVES).join(", ")}`;
  throw coded("ERR_CRYPTO_INVALID_CURVE", message, TypeError);
}

/** Section 2.3.3 of SEC 1. */
function pointOf(key: EngineKey, format = "uncompressed"): Uint8Array {
  const [point] = key.parts();
  if (format === "uncompressed") return point;
  if (format !== "compressed")
    throw coded("ERR_CRYPTO_ECDH_INVALID_FORMAT", `Invalid ECDH format: ${format}`, TypeError);
  return Buffer.concat([Uint8Array.of(2 + (point[point.length - 1] & 1)), point.subarray(1, (point.length + 1) / 2)]);
}

function encoded(bytes: Uint8Array, encoding?: Encoding): Buffer | string {
  return encoding && encoding !== "buffer" ? toBuffer(bytes).toString(encoding) : toBuffer(bytes);
}
