// Signatures: the functions `sign` and `verify`, and their streams.

import { Writable } from "node:stream";
import { bytesOf, callable, coded, engine, INIT, toBuffer } from "../../../core/index.ts";
import { constants } from "../constants.ts";
import { hashName } from "../names.ts";
import { invalidValue, keyOf, privateKeyOf } from "./objects.ts";

type Arguments = [scheme: SignatureScheme, hash: string, saltBytes: number | undefined, data: Uint8Array];

export function sign(algorithm: string | null | undefined, data: unknown, options: unknown): Buffer {
  const key = privateKeyOf(options);
  return toBuffer(key.sign(...argumentsOf(key, algorithm, bytesOf(data), options)));
}

export function verify(
  algorithm: string | null | undefined,
  data: unknown,
  options: unknown,
  signature: unknown,
): boolean {
  const key = keyOf(options);
  return key.verify(...argumentsOf(key, algorithm, bytesOf(data), options), bytesOf(signature));
}

class Digesting extends Writable {
  declare _hash: string;
  declare _hasher: Hasher | undefined;

  [INIT](algorithm: string, options?: object): void {
    (Writable as Loose).call(this, options);
    this._hash = hashName(algorithm);
    this._hasher = engine.hash(this._hash);
  }

  update(data: unknown, encoding?: string): this {
    this._open()(bytesOf(data, encoding));
    return this;
  }

  override _write(chunk: Buffer, encoding: string, done: () => void): void {
    this.update(chunk, encoding);
    done();
  }

  _open(): Hasher {
    if (!this._hasher) throw coded("ERR_CRYPTO_INVALID_STATE", "Not initialised");
    return this._hasher;
  }

  _finish(key: EngineKey, options: unknown): Arguments {
    const digest = this._open()();
    this._hasher = undefined;
    if (key.kind === "Ed25519") throw coded("ERR_CRYPTO_UNSUPPORTED_OPERATION", "Unsupported crypto operation");
    return forDigest(key, this._hash, digest, options);
  }
}

class SignBase extends Digesting {
  sign(options: unknown, encoding?: BufferEncoding | "buffer"): Buffer | string {
    if (!options) throw coded("ERR_CRYPTO_SIGN_KEY_REQUIRED", "No key provided to sign");
    const key = privateKeyOf(options);
    const signature = toBuffer(key.sign(...this._finish(key, options)));
    return encoding && encoding !== "buffer" ? signature.toString(encoding) : signature;
  }
}

class VerifyBase extends Digesting {
  verify(options: unknown, signature: unknown, encoding?: string): boolean {
    const key = keyOf(options);
    return key.verify(...this._finish(key, options), bytesOf(signature, encoding));
  }
}

export const Sign = callable(SignBase, "Sign");
export const Verify = callable(VerifyBase, "Verify");

function argumentsOf(
  key: EngineKey,
  algorithm: string | null | undefined,
  data: Uint8Array,
  options: Loose,
): Arguments {
  if (key.kind === "Ed25519") {
    if (algorithm) throw coded("ERR_OSSL_INVALID_DIGEST", "invalid digest: Ed25519 takes none");
    if (options.context !== undefined) throw invalidValue("options.context", options.context);
    return ["der", "", undefined, data];
  }

  const hash = hashName(algorithm ?? "sha256");
  const hasher = engine.hash(hash);
  hasher(data);
  return forDigest(key, hash, hasher(), options);
}

function forDigest(key: EngineKey, hash: string, digest: Uint8Array, options: Loose): Arguments {
  const { dsaEncoding = "der", padding = constants.RSA_PKCS1_PADDING } = options;
  if (dsaEncoding !== "der" && dsaEncoding !== "ieee-p1363") throw invalidValue("options.dsaEncoding", dsaEncoding);
  if (key.kind !== "rsa") return [dsaEncoding, hash, undefined, digest];

  if (padding === constants.RSA_PKCS1_PADDING) return ["pkcs1", hash, undefined, digest];
  if (padding !== constants.RSA_PKCS1_PSS_PADDING) throw invalidValue("options.padding", padding);

  const { saltLength = constants.RSA_PSS_SALTLEN_AUTO } = options;
  if (saltLength === constants.RSA_PSS_SALTLEN_AUTO) return ["pss", hash, undefined, digest];
  if (saltLength === constants.RSA_PSS_SALTLEN_DIGEST) return ["pss", hash, digest.length, digest];
  if (saltLength !== saltLength >>> 0) throw invalidValue("options.saltLength", saltLength);
  return ["pss", hash, saltLength, digest];
}
