// The algorithms of `crypto.subtle` with secret keys: HMAC, AES, PBKDF2 and HKDF.

import crypto, { type KeyObject } from "node:crypto";
import { Buffer, engine } from "../../../core/index.ts";
import { viewOf } from "../../web/host.ts";
import { type Algorithm, type CryptoKey, hashOf, invalidData, keyObjectOf, type Parameters } from "./key.ts";

const WRAPPING = ["wrapKey", "unwrapKey"];
const DERIVING = { secret: ["deriveKey", "deriveBits"] };
const TAG_BITS = [32, 64, 96, 104, 112, 120, 128];
/** The initial value of RFC 3394. */
const WRAP_CHECK = new Uint8Array(8).fill(0xa6);

const secretOf = (key: CryptoKey): Buffer => keyObjectOf(key).export();
const bitsOf = (key: KeyObject): number => 8 * (key.symmetricKeySize as number);
const mac = (key: CryptoKey, data: Uint8Array): Buffer =>
  crypto.createHmac(key.algorithm.hash.name, keyObjectOf(key)).update(data).digest();

export const SECRET_ALGORITHMS: Record<string, Algorithm> = {
  HMAC: {
    usages: { secret: ["sign", "verify"] },
    describe(key, { hash, length = bitsOf(key) }) {
      if (length === 0 || length !== bitsOf(key)) throw invalidData("Invalid key length");
      return { hash: { name: hashOf(hash) }, length };
    },
    jwkName: ({ hash }) => `HS${hash.name.slice("SHA-".length)}`,
    bits: ({ hash, length }) => length ?? (["SHA-1", "SHA-256"].includes(hashOf(hash)) ? 512 : 1024),
    sign: mac,
    verify: (key, data, _, signature) => engine.areEqual(mac(key, data), signature),
  },

  "AES-GCM": aes("GCM", {
    encrypt(key, data, parameters) {
      const cipher = gcm(crypto.createCipheriv, key, parameters);
      return Buffer.concat([cipher.update(data), cipher.final(), cipher.getAuthTag()]);
    },
    decrypt(key, data, parameters) {
      const [cipher, tagBytes] = [gcm(crypto.createDecipheriv, key, parameters), (parameters.tagLength ?? 128) / 8];
      return whole(cipher.setAuthTag(data.subarray(-tagBytes)), data.subarray(0, -tagBytes));
    },
  }),

  "AES-CBC": aes("CBC", {
    encrypt: (key, data, { iv }) => whole(crypto.createCipheriv(nameOf(key, "cbc"), secretOf(key), viewOf(iv)), data),
    decrypt: (key, data, { iv }) => whole(crypto.createDecipheriv(nameOf(key, "cbc"), secretOf(key), viewOf(iv)), data),
  }),

  "AES-CTR": aes("CTR", { encrypt: count, decrypt: count }),
  "AES-KW": aes("KW", { usages: { secret: WRAPPING }, encrypt: wrap, decrypt: unwrap }),

  PBKDF2: {
    usages: DERIVING,
    describe: () => ({}),
    derive: (key, bits, { hash, salt, iterations }) =>
      crypto.pbkdf2Sync(secretOf(key), viewOf(salt), iterations, bytesFor(bits), hashOf(hash)),
  },

  HKDF: {
    usages: DERIVING,
    describe: () => ({}),
    derive: (key, bits, { hash, salt, info }) =>
      new Uint8Array(crypto.hkdfSync(hashOf(hash), secretOf(key), viewOf(salt), viewOf(info), bytesFor(bits))),
  },
};

export function bytesFor(bits: number | null): number {
  if (bits !== null && bits >= 0 && bits < 2 ** 31 && bits % 8 === 0) return bits / 8;
  throw new DOMException("length must be a multiple of 8", "OperationError");
}

function aes(mode: string, members: Partial<Algorithm>): Algorithm {
  const checked = (length: number, failure: string): number => {
    if (length === 128 || length === 192 || length === 256) return length;
    throw new DOMException("an AES key must have 128, 192 or 256 bits", failure);
  };
  return {
    usages: { secret: ["encrypt", "decrypt", ...WRAPPING] },
    describe: (key) => ({ length: checked(bitsOf(key), "DataError") }),
    jwkName: ({ length }) => `A${length}${mode}`,
    bits: ({ length }) => checked(length, "OperationError"),
    ...members,
  };
}

function nameOf(key: CryptoKey, mode: string): string {
  return `aes-${key.algorithm.length}-${mode}`;
}

function whole(cipher: Loose, data: Uint8Array): Buffer {
  return Buffer.concat([cipher.update(data), cipher.final()]);
}

function gcm(create: Callback, key: CryptoKey, { iv, additionalData, tagLength = 128 }: Parameters): Loose {
  if (!TAG_BITS.includes(tagLength)) throw new Error(`${tagLength} is not a valid AES-GCM tag length`);
  const cipher: Loose = create(nameOf(key, "gcm"), secretOf(key), viewOf(iv), { authTagLength: tagLength / 8 });
  return additionalData === undefined ? cipher : cipher.setAAD(viewOf(additionalData));
}

/** Only the last `length` bits of the block count, so they start again at zero without a carry. */
function count(key: CryptoKey, data: Uint8Array, { counter, length }: Parameters): Uint8Array {
  if (viewOf(counter).length !== 16 || !(length >= 1 && length <= 128)) throw new Error("invalid counter or length");
  const [start, span] = [BigInt(`0x${viewOf(counter).toHex()}`), 1n << BigInt(length)];
  if (BigInt(data.length) > span * 16n) throw new Error("the counter is too short for the data");

  const run = (block: bigint, part: Uint8Array): Buffer => {
    const iv = Uint8Array.fromHex(block.toString(16).padStart(32, "0"));
    return whole(crypto.createCipheriv(nameOf(key, "ctr"), secretOf(key), iv), part);
  };
  const first = Math.min(Number(span - (start % span)) * 16, data.length);
  return Buffer.concat([run(start, data.subarray(0, first)), run(start - (start % span), data.subarray(first))]);
}

/** Section 2.2.1 of RFC 3394. */
function wrap(key: CryptoKey, data: Uint8Array): Uint8Array {
  const all = Buffer.concat([WRAP_CHECK, data]);
  for (let step = 1; step <= stepsFor(all); step++) {
    mix(all, step, "cbc-encrypt", secretOf(key));
    all.writeInt32BE(all.readInt32BE(4) ^ step, 4);
  }
  return all;
}

function unwrap(key: CryptoKey, data: Uint8Array): Uint8Array {
  const all = Buffer.from(data);
  for (let step = stepsFor(all); step >= 1; step--) {
    all.writeInt32BE(all.readInt32BE(4) ^ step, 4);
    mix(all, step, "cbc-decrypt", secretOf(key));
  }
  if (!engine.areEqual(all.subarray(0, 8), WRAP_CHECK)) throw new Error("the wrapped key is invalid");
  return all.subarray(8);
}

function stepsFor(all: Buffer): number {
  if (all.length < 24 || all.length % 8 !== 0) throw new Error("AES-KW needs a multiple of 8 bytes, and at least 16");
  return 6 * (all.length / 8 - 1);
}

/** Runs the first 8 bytes and those of a step through AES. One block of CBC with a vector of zeros is plain AES. */
function mix(all: Buffer, step: number, mode: string, secret: Uint8Array): void {
  const offset = 8 + (((step - 1) * 8) % (all.length - 8));
  const input = Buffer.concat([all.subarray(0, 8), all.subarray(offset, offset + 8)]);
  const output = engine.aes(mode, secret, new Uint8Array(16))?.(input) as Uint8Array;
  all.set(output.subarray(0, 8));
  all.set(output.subarray(8), offset);
}
