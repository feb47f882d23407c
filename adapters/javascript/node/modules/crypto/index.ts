// The module node:crypto.

import {
  builtin,
  bytesOf,
  coded,
  engine,
  invalidType,
  lazily,
  nextTick,
  outOfRange,
  toBuffer,
  unavailable,
} from "../../core/index.ts";
import { Cipher, CIPHERS } from "./ciphers.ts";
import { constants, CURVES } from "./constants.ts";
import { Hash, HASHES, hkdfSync, Hmac, pbkdf2Sync, scryptSync } from "./hashes.ts";
import { createSecretKey, KeyObject } from "./keys.ts";

const ASYMMETRIC =
  "createECDH createPrivateKey createPublicKey createSign createVerify generateKeyPairSync privateDecrypt publicEncrypt".split(
    " ",
  );
/** What to use in place of each function that a task lacks. */
const MISSING = {
  X509Certificate: "createPublicKey reads the key of a certificate",
  createDiffieHellman: "use createECDH",
  getDiffieHellman: "use createECDH",
  privateEncrypt: "use sign",
  publicDecrypt: "use verify",
};
/** The size of the numbers from which `randomInt` draws. */
const RANDOM_INT_BYTES = 6;

function randomBytes(size: number): Buffer {
  if (!(size >= 0 && size < 2 ** 31)) throw outOfRange("size", ">= 0 && <= 2147483647", size);
  return toBuffer(engine.random(Math.floor(size)));
}

function randomFillSync<T extends ArrayBufferView>(target: T, offset = 0, size?: number): T {
  const unit = (target as Loose).BYTES_PER_ELEMENT ?? 1;
  const bytes = bytesOf(target).subarray(offset * unit, size === undefined ? undefined : (offset + size) * unit);
  bytes.set(engine.random(bytes.length));
  return target;
}

function randomInt(first: number, second?: number): number {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  const [range, span] = [max - min, 256 ** RANDOM_INT_BYTES];
  if (!Number.isSafeInteger(range) || range < 1 || range >= span) throw outOfRange("max", `greater than ${min}`, max);

  // Numbers from the last, incomplete multiple of the range would favour small results.
  for (;;) {
    const drawn = randomBytes(RANDOM_INT_BYTES).readUIntBE(0, RANDOM_INT_BYTES);
    if (drawn < span - (span % range)) return min + (drawn % range);
  }
}

/** Version 4 of RFC 9562. */
function randomUUID(): string {
  const bytes = engine.random(16);
  bytes[6] = (bytes[6] & 0x0f) | 0x40;
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toHex().replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function timingSafeEqual(a: ArrayBufferView, b: ArrayBufferView): boolean {
  if (typeof a === "string" || typeof b === "string") throw invalidType("buf1", "a Buffer or a view", a);
  if (a.byteLength === b.byteLength) return engine.areEqual(bytesOf(a), bytesOf(b));
  throw coded("ERR_CRYPTO_TIMING_SAFE_EQUAL_LENGTH", "Input buffers must have the same byte length", RangeError);
}

/** The result goes to the last argument if that is a function. */
function withCallback(compute: Callback): Callback {
  return (...values) => {
    if (typeof values.at(-1) !== "function") return compute(...values);
    return nextTick(values.pop(), null, compute(...values));
  };
}

/** The script for public and private keys loads at the first call. */
function asymmetric(name: string): Callback {
  return (...values) => builtin("internal/asymmetric")[name](...values);
}

/** Returns a stand-in for a class of that script. */
function asymmetricClass(name: string): object {
  const real = (): Loose => builtin("internal/asymmetric")[name];
  function StandIn(...values: unknown[]): object {
    return Reflect.construct(real(), values);
  }
  return Object.defineProperty(StandIn, Symbol.hasInstance, { value: (it: unknown) => it instanceof real() });
}

/** With a callback as the last argument, an error goes to it too. */
function reporting(compute: Callback, spread = (result: Loose): unknown[] => [result]): Callback {
  return (...values) => {
    if (typeof values.at(-1) !== "function") return compute(...values);
    const callback = values.pop();
    try {
      return nextTick(callback, null, ...spread(compute(...values)));
    } catch (error) {
      return nextTick(callback, error);
    }
  };
}

function generateKeySync(type: string, { length }: { length: number }): KeyObject {
  const isValid = type === "aes" ? [128, 192, 256].includes(length) : type === "hmac" && length >= 8;
  if (!isValid) throw coded("ERR_INVALID_ARG_VALUE", `Invalid key of the type ${type} with ${length} bits`, TypeError);
  return createSecretKey(randomBytes(length / 8));
}

const generateKeyPair = Object.assign(
  reporting(asymmetric("generateKeyPairSync"), (pair) => [pair.publicKey, pair.privateKey]),
  {
    [Symbol.for("nodejs.util.promisify.custom")]: async (...values: unknown[]): Promise<unknown> =>
      asymmetric("generateKeyPairSync")(...values),
  },
);

const crypto = {
  ...Object.fromEntries(Object.entries(MISSING).map(([name, advice]) => [name, unavailable(`crypto.${name}`, advice)])),
  ...Object.fromEntries(ASYMMETRIC.map((name) => [name, asymmetric(name)])),
  ECDH: Object.assign(asymmetricClass("ECDH"), { convertKey: asymmetric("convertKey") }),
  Sign: asymmetricClass("Sign"),
  Verify: asymmetricClass("Verify"),
  sign: reporting(asymmetric("sign")),
  verify: reporting(asymmetric("verify")),
  diffieHellman: reporting(asymmetric("diffieHellman")),
  generateKeyPair,
  generateKeySync,
  generateKey: withCallback(generateKeySync),
  getCurves: (): string[] => Object.keys(CURVES),

  constants,
  Hash,
  Hmac,
  KeyObject,
  createHash: (name: string): object => new Hash(name),
  createHmac: (name: string, key: unknown, options?: object): object => new Hmac(name, key, options),
  createCipheriv: (...values: unknown[]): object => new Cipher("encrypt", ...values),
  createDecipheriv: (...values: unknown[]): object => new Cipher("decrypt", ...values),
  createSecretKey,
  hash: (name: string, data: unknown, encoding = "hex"): unknown => new Hash(name).update(data).digest(encoding),
  getHashes: (): string[] => [...HASHES],
  getCiphers: (): string[] => [...CIPHERS],
  getFips: (): number => 0,
  timingSafeEqual,

  pbkdf2Sync,
  scryptSync,
  hkdfSync,
  pbkdf2: withCallback(pbkdf2Sync),
  scrypt: withCallback(scryptSync),
  hkdf: withCallback(hkdfSync),

  randomBytes: withCallback(randomBytes),
  pseudoRandomBytes: withCallback(randomBytes),
  randomFill: withCallback(randomFillSync),
  randomInt: withCallback(randomInt),
  randomFillSync,
  randomUUID,
  getRandomValues: <T extends ArrayBufferView>(target: T): T => randomFillSync(target),
};

lazily(crypto, ["webcrypto"], () => builtin("internal/web-crypto").crypto);
export default lazily(crypto, ["subtle"], () => builtin("internal/web-crypto").crypto.subtle);
