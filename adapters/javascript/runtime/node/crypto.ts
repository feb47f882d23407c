// The module node:crypto: hashes, random values and key derivation. Ciphers and signatures are in `crypto.subtle`.

import { equalBytes } from "@noble/ciphers/utils.js";
import { hmac } from "@noble/hashes/hmac.js";
import { md5 } from "@noble/hashes/legacy.js";
import { pbkdf2 as derivePbkdf2 } from "@noble/hashes/pbkdf2.js";
import type { CHash } from "@noble/hashes/utils.js";
import { type BufferSource, viewOf } from "../bytes.ts";
import { hashOf } from "../crypto/key.ts";
import { fillRandom, getRandomValues, randomUUID } from "../crypto/random.ts";
import { crypto as webcrypto } from "../crypto/subtle.ts";
import { Buffer } from "./buffer-class.ts";

type Data = string | BufferSource;
type Callback = (error: null, result: Buffer) => void;

/** The size of the numbers from which `randomInt` draws, as in Node.js. */
const RANDOM_INT_BYTES = 6;

export { getRandomValues, randomUUID, webcrypto };
export const { subtle } = webcrypto;

class Hash {
  readonly #state;

  constructor(state: { update(bytes: Uint8Array): unknown; digest(): Uint8Array }) {
    this.#state = state;
  }

  update(data: Data, encoding?: string): this {
    this.#state.update(bytesOf(data, encoding));
    return this;
  }

  digest(encoding?: string): string | Buffer {
    const digest = Buffer.from(this.#state.digest());
    return encoding && encoding !== "buffer" ? digest.toString(encoding) : digest;
  }
}

export const createHash = (name: string): Hash => new Hash(hashNamed(name).create());
export const createHmac = (name: string, key: Data, options?: { encoding?: string }): Hash =>
  new Hash(hmac.create(hashNamed(name), bytesOf(key, options?.encoding)));
export const hash = (name: string, data: Data, encoding = "hex"): string | Buffer =>
  createHash(name).update(data).digest(encoding);

export function pbkdf2Sync(password: Data, salt: Data, iterations: number, length: number, name: string): Buffer {
  return Buffer.from(derivePbkdf2(hashNamed(name), bytesOf(password), bytesOf(salt), { c: iterations, dkLen: length }));
}

export function pbkdf2(
  password: Data,
  salt: Data,
  iterations: number,
  length: number,
  name: string,
  callback: Callback,
): void {
  const key = pbkdf2Sync(password, salt, iterations, length, name);
  queueMicrotask(() => callback(null, key));
}

export function randomFillSync<T extends BufferSource>(target: T, offset = 0, size = target.byteLength - offset): T {
  fillRandom(viewOf(target).subarray(offset, offset + size));
  return target;
}

export function randomBytes(size: number, callback?: Callback): Buffer {
  const bytes = randomFillSync(Buffer.alloc(size));
  if (callback) queueMicrotask(() => callback(null, bytes));
  return bytes;
}

export function randomInt(first: number, second?: number): number {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  const [range, span] = [max - min, 256 ** RANDOM_INT_BYTES];
  if (!Number.isSafeInteger(range) || range < 1 || range >= span)
    throw new RangeError(`invalid range from ${min} to ${max}`);

  // Numbers from the last, incomplete multiple of the range would favour small results.
  for (;;) {
    const drawn = Number.parseInt(randomBytes(RANDOM_INT_BYTES).toString("hex"), 16);
    if (drawn < span - (span % range)) return min + (drawn % range);
  }
}

export function timingSafeEqual(a: BufferSource, b: BufferSource): boolean {
  if (a.byteLength !== b.byteLength) throw new RangeError("the buffers must have the same length");
  return equalBytes(viewOf(a), viewOf(b));
}

export default {
  createHash,
  createHmac,
  getRandomValues,
  hash,
  pbkdf2,
  pbkdf2Sync,
  randomBytes,
  randomFillSync,
  randomInt,
  randomUUID,
  subtle,
  timingSafeEqual,
  webcrypto,
};

function hashNamed(name: string): CHash {
  return name.toLowerCase() === "md5" ? md5 : hashOf(name.replace(/^sha-?/i, "SHA-"));
}

function bytesOf(data: Data, encoding?: string): Bytes {
  return viewOf(typeof data === "string" ? Buffer.from(data, encoding) : data);
}
