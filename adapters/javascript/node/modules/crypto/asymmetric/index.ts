// The functions of node:crypto for public and private keys. They load at their first call.

import { bytesOf, coded, engine, outOfRange, toBuffer } from "../../../core/index.ts";
import { constants } from "../constants.ts";
import { hashName } from "../names.ts";
import { curveNamed, diffieHellman, ECDH } from "./agreement.ts";
import { AsymmetricKeyObject, invalidValue, keyOf, privateKeyOf } from "./objects.ts";
import { Sign, sign, Verify, verify } from "./signatures.ts";

function generateKeyPairSync(type: string, options: Loose = {}): object {
  const key = generate(type, options);
  const encoded = (half: EngineKey, encoding: unknown): unknown =>
    encoding ? new AsymmetricKeyObject(half).export(encoding) : new AsymmetricKeyObject(half);
  return {
    publicKey: encoded(key.toPublic(), options.publicKeyEncoding),
    privateKey: encoded(key, options.privateKeyEncoding),
  };
}

function generate(type: string, options: Loose): EngineKey {
  if (type === "ed25519") return engine.generateOnCurve("Ed25519");
  if (type === "x25519") return engine.generateOnCurve("X25519");
  if (type === "ec") {
    const { namedCurve, paramEncoding = "named" } = options;
    if (paramEncoding !== "named") throw invalidValue("options.paramEncoding", paramEncoding);
    return engine.generateOnCurve(curveNamed(namedCurve));
  }
  if (type !== "rsa") {
    const message = `The argument 'type' must be rsa, ec, ed25519 or x25519 in a task. Received '${type}'`;
    throw coded("ERR_INVALID_ARG_VALUE", message, TypeError);
  }

  const { modulusLength, publicExponent = 0x10001 } = options;
  for (const [name, value] of Object.entries({ modulusLength, publicExponent })) {
    if (typeof value !== "number" || value !== value >>> 0) throw outOfRange(`options.${name}`, "an integer", value);
  }
  return engine.generateRsa(modulusLength, publicExponent);
}

function publicEncrypt(options: Loose, data: unknown): Buffer {
  const hash = options?.padding === constants.RSA_PKCS1_PADDING ? undefined : oaepHashOf(options);
  return toBuffer(keyOf(options).encrypt(hash, labelOf(options), bytesOf(data, options.encoding)));
}

function privateDecrypt(options: Loose, data: unknown): Buffer {
  if (options?.padding === constants.RSA_PKCS1_PADDING) {
    const message = "RSA_PKCS1_PADDING is not supported for private decryption: use RSA_PKCS1_OAEP_PADDING";
    throw coded("ERR_INVALID_ARG_VALUE", message, TypeError);
  }
  const key = privateKeyOf(options);
  return toBuffer(key.decrypt(oaepHashOf(options), labelOf(options), bytesOf(data, options.encoding)));
}

function oaepHashOf(options: Loose): string {
  const { padding = constants.RSA_PKCS1_OAEP_PADDING, oaepHash = "sha1" } = options ?? {};
  if (padding !== constants.RSA_PKCS1_OAEP_PADDING) throw invalidValue("key.padding", padding);
  return hashName(oaepHash);
}

function labelOf({ oaepLabel = "", encoding }: Loose): Uint8Array {
  return bytesOf(oaepLabel, encoding);
}

export default {
  ECDH,
  Sign,
  Verify,
  convertKey: ECDH.convertKey,
  createECDH: (curve: string): object => new ECDH(curve),
  createPrivateKey: (key: unknown): object => new AsymmetricKeyObject(privateKeyOf(key)),
  createPublicKey: (key: unknown): object => new AsymmetricKeyObject(keyOf(key).toPublic()),
  createSign: (algorithm: string, options?: object): object => new Sign(algorithm, options),
  createVerify: (algorithm: string, options?: object): object => new Verify(algorithm, options),
  diffieHellman,
  generateKeyPairSync,
  privateDecrypt,
  publicEncrypt,
  sign,
  verify,
};
