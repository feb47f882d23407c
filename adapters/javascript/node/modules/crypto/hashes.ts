// Hashes, and keys from passwords.

import { Transform } from "node:stream";
import { Buffer, bytesOf, callable, coded, engine, INIT, outOfRange, toBuffer } from "../../core/index.ts";
import { keyBytes } from "./keys.ts";
import { hashName } from "./names.ts";

export const HASHES = ["md5", "sha1", "sha224", "sha256", "sha384", "sha512"];

/** Few callers use a hash as a stream, so it becomes one only when they do. */
export class LazyTransform extends Transform {}

for (const name of ["_readableState", "_writableState"]) {
  const set = function (this: object, value: unknown): void {
    Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
  };
  const get = function (this: Loose): unknown {
    (Transform as Loose).call(this);
    return this[name];
  };
  Object.defineProperty(LazyTransform.prototype, name, { get, set });
}

class HashBase extends LazyTransform {
  declare _hasher: Hasher | undefined;

  [INIT](name: string, ..._values: Loose[]): void {
    this._hasher = engine.hash(hashName(name));
  }

  update(data: unknown, encoding?: string): this {
    this._open()(bytesOf(data, encoding));
    return this;
  }

  digest(encoding?: string): string | Buffer {
    const digest = this._open()();
    this._hasher = undefined;
    return encoded(digest, encoding);
  }

  _open(): Hasher {
    if (!this._hasher) throw coded("ERR_CRYPTO_HASH_FINALIZED", "Digest already called");
    return this._hasher;
  }

  override _transform(chunk: Buffer, _: string, done: () => void): void {
    this.update(chunk);
    done();
  }

  override _flush(done: () => void): void {
    this.push(toBuffer(this._open()()));
    done();
  }
}

class HmacBase extends HashBase {
  override [INIT](name: string, key: unknown, options?: Loose): void {
    const bytes = typeof key === "string" ? bytesOf(key, options?.encoding) : keyBytes(key);
    this._hasher = engine.hmac(hashName(name), bytes);
  }
}

export const Hash = callable(HashBase, "Hash");
export const Hmac = callable(HmacBase, "Hmac");

export function encoded(bytes: Uint8Array, encoding?: string): string | Buffer {
  return encoding && Buffer.isEncoding(encoding) ? toBuffer(bytes).toString(encoding) : toBuffer(bytes);
}

export function pbkdf2Sync(password: unknown, salt: unknown, rounds: number, length: number, name: string): Buffer {
  if (!Number.isInteger(rounds) || rounds < 1) throw outOfRange("iterations", ">= 1", rounds);
  return toBuffer(engine.pbkdf2(hashName(name), bytesOf(password), bytesOf(salt), rounds, length));
}

export function scryptSync(password: unknown, salt: unknown, length: number, options: Loose = {}): Buffer {
  const { cost = 16_384, blockSize = 8, parallelization = 1, maxmem = 32 << 20 } = options;
  const { N = cost, r = blockSize, p = parallelization } = options;
  const isValid = N > 1 && Number.isInteger(Math.log2(N)) && 128 * r * (N + p + 2) <= maxmem;

  const key = isValid && engine.scrypt(bytesOf(password), bytesOf(salt), Math.log2(N), r, p, length);
  if (!key) throw coded("ERR_CRYPTO_INVALID_SCRYPT_PARAMS", "Invalid scrypt params", RangeError);
  return toBuffer(key);
}

/** RFC 5869. */
export function hkdfSync(name: string, key: unknown, salt: unknown, info: unknown, length: number): ArrayBuffer {
  const secret = new Hmac(name, salt).update(keyBytes(key)).digest();
  if (length > 255 * secret.length) throw coded("ERR_CRYPTO_INVALID_KEYLEN", "Invalid key length", RangeError);

  const blocks: Buffer[] = [];
  while (blocks.length * secret.length < length) {
    const counter = Uint8Array.of(blocks.length + 1);
    blocks.push(
      new Hmac(name, secret)
        .update(blocks.at(-1) ?? "")
        .update(info)
        .update(counter)
        .digest() as Buffer,
    );
  }
  return Buffer.concat(blocks, length).buffer as ArrayBuffer;
}
