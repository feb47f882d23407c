// The algorithms of `crypto.subtle` with pairs of keys: RSA, and those on elliptic curves.

import crypto, { type KeyObject } from "node:crypto";
import { Buffer, engine } from "../../../core/index.ts";
import { viewOf } from "../../web/host.ts";
import { constants, CURVES } from "../constants.ts";
import type { Algorithm, CryptoKey, Parameters } from "./key.ts";
import { hashOf, invalidData, keyObjectOf, unsupported } from "./key.ts";

/** Returns the hash and the options for `sign` and `verify` of node:crypto. */
type Signing = (key: CryptoKey, parameters: Parameters) => [hash: string | null, options: object];

const agreeing = {
  usages: { public: [], private: ["deriveKey", "deriveBits"] },

  derive(key: CryptoKey, bits: number | null, { public: other }: Parameters): Uint8Array {
    const { name, namedCurve } = key.algorithm;
    if (other?.type !== "public" || other.algorithm.name !== name || other.algorithm.namedCurve !== namedCurve) {
      throw new DOMException("algorithm.public must be a public key on the same curve", "InvalidAccessError");
    }

    const secret = crypto.diffieHellman({ privateKey: keyObjectOf(key), publicKey: keyObjectOf(other) });
    if (bits === null) return secret;
    if (!(bits >= 0 && bits <= secret.length * 8)) throw new Error("derived bit length is too small");
    if (bits % 8 !== 0) secret[bits >> 3] &= 0xff00 >> (bits % 8);
    return secret.subarray(0, Math.ceil(bits / 8));
  },
};

const onNistCurve: Pick<Algorithm, "describe" | "fromPoint" | "generate"> = {
  describe(key, { namedCurve }) {
    if (CURVES[`${key.asymmetricKeyDetails?.namedCurve}`] !== nist(namedCurve))
      throw invalidData("Named curve mismatch");
    return { namedCurve };
  },
  fromPoint: (bytes, { namedCurve }) => fromPoint(nist(namedCurve), bytes),
  generate: ({ namedCurve }) => crypto.generateKeyPairSync("ec", { namedCurve: nist(namedCurve) }),
};

export const PAIR_ALGORITHMS: Record<string, Algorithm> = {
  "RSASSA-PKCS1-v1_5": { ...rsa((bits) => `RS${bits}`), ...signing((key) => [key.algorithm.hash.name, {}]) },

  "RSA-PSS": {
    ...rsa((bits) => `PS${bits}`),
    ...signing((key, { saltLength }) => {
      if (!(saltLength >= 0)) throw new TypeError("the algorithm has no valid member 'saltLength'");
      return [key.algorithm.hash.name, { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength }];
    }),
  },

  "RSA-OAEP": {
    ...rsa((bits) => (bits === "1" ? "RSA-OAEP" : `RSA-OAEP-${bits}`)),
    usages: { public: ["encrypt", "wrapKey"], private: ["decrypt", "unwrapKey"] },
    encrypt: (key, data, parameters) => crypto.publicEncrypt(oaep(key, parameters), data),
    decrypt: (key, data, parameters) => crypto.privateDecrypt(oaep(key, parameters), data),
  },

  ECDSA: { ...onNistCurve, ...signing((_, { hash }) => [hashOf(hash), { dsaEncoding: "ieee-p1363" }]) },
  ECDH: { ...onNistCurve, ...agreeing },
  Ed25519: { ...onOwnCurve("Ed25519"), ...signing(() => [null, {}]) },
  X25519: { ...onOwnCurve("X25519"), ...agreeing },
};

/** Writes a public key in the format raw. */
export function toPoint(key: KeyObject): Uint8Array {
  const { x, y } = key.export({ format: "jwk" });
  if (!x) throw unsupported("the format raw for RSA");
  const coordinate = (text: string): Buffer => Buffer.from(text, "base64url");
  return y ? Buffer.concat([Uint8Array.of(4), coordinate(x), coordinate(y)]) : coordinate(x);
}

function fromPoint(kind: string, bytes: Uint8Array): KeyObject {
  const key = engine.curveKey(kind, bytes, false).write("spki", undefined) as Buffer;
  return crypto.createPublicKey({ key, format: "der", type: "spki" });
}

function signing(settingsOf: Signing): Pick<Algorithm, "usages" | "sign" | "verify"> {
  return {
    usages: { public: ["verify"], private: ["sign"] },
    sign(key, data, parameters) {
      const [hash, options] = settingsOf(key, parameters);
      return crypto.sign(hash, data, { key: keyObjectOf(key), ...options });
    },
    verify(key, data, parameters, signature) {
      const [hash, options] = settingsOf(key, parameters);
      return crypto.verify(hash, data, { key: keyObjectOf(key), ...options }, signature);
    },
  };
}

function rsa(jwkName: (hashBits: string) => string): Pick<Algorithm, "describe" | "jwkName" | "generate"> {
  return {
    describe(key, { hash }) {
      if (key.asymmetricKeyType !== "rsa") throw invalidData("Invalid key type");
      const { modulusLength, publicExponent } = key.asymmetricKeyDetails as Loose;
      const digits = publicExponent.toString(16);
      const exponent = Uint8Array.fromHex(digits.length % 2 ? `0${digits}` : digits);
      return { modulusLength, publicExponent: exponent, hash: { name: hashOf(hash) } };
    },
    jwkName: ({ hash }) => jwkName(hash.name.slice("SHA-".length)),
    generate({ modulusLength, publicExponent }) {
      const exponent = Number.parseInt(viewOf(publicExponent).toHex(), 16);
      return crypto.generateKeyPairSync("rsa", { modulusLength, publicExponent: exponent });
    },
  };
}

function oaep(key: CryptoKey, { label }: Parameters): Loose {
  const oaepLabel = label === undefined ? undefined : viewOf(label);
  return { key: keyObjectOf(key), oaepHash: key.algorithm.hash.name, oaepLabel };
}

function onOwnCurve(kind: string): Pick<Algorithm, "describe" | "fromPoint" | "generate"> {
  return {
    describe(key) {
      if (key.asymmetricKeyType !== kind.toLowerCase()) throw invalidData("Invalid key type");
      return {};
    },
    fromPoint: (bytes) => fromPoint(kind, bytes),
    generate: () => crypto.generateKeyPairSync(kind.toLowerCase() as "ed25519"),
  };
}

function nist(name: KeyKind): KeyKind {
  if (!Object.values(CURVES).includes(name)) throw unsupported(`the curve ${name}`);
  return name;
}
