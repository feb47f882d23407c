// The formats in which `crypto.subtle` imports and exports keys.

import crypto, { type KeyObject } from "node:crypto";
import { engine } from "../../../core/index.ts";
import { viewOf } from "../../web/host.ts";
import { SecretKeyObject } from "../keys.ts";
import type { Algorithm, CryptoKey, Jwk, Parameters } from "./key.ts";
import { invalidData, keyObjectOf, unsupported } from "./key.ts";
import { toPoint } from "./pairs.ts";

export function decode(format: string, data: Loose, algorithm: Algorithm, parameters: Parameters): KeyObject {
  if (algorithm.usages.secret) {
    if (format === "raw") return new SecretKeyObject(viewOf(data)) as Loose;
    if (format !== "jwk" || !algorithm.jwkName) throw unsupported(`the format ${format} for ${parameters.name}`);

    const secret = data.kty === "oct" && typeof data.k === "string" && engine.decodeSecret(data.k, true);
    if (!secret) throw invalidData("Invalid keyData");
    return new SecretKeyObject(secret) as Loose;
  }

  if (format === "jwk") return (data.d ? crypto.createPrivateKey : crypto.createPublicKey)({ key: data, format });
  if (format === "spki") return crypto.createPublicKey({ key: viewOf(data) as Buffer, format: "der", type: format });
  if (format === "pkcs8") return crypto.createPrivateKey({ key: viewOf(data) as Buffer, format: "der", type: format });
  if (format === "raw" && algorithm.fromPoint) return algorithm.fromPoint(viewOf(data), parameters);
  throw unsupported(`the format ${format} for ${parameters.name}`);
}

/** A JSON Web Key can restrict its own use. */
export function checkJwk(jwk: Jwk, key: CryptoKey, algorithm: Algorithm): void {
  const { alg, ext, key_ops: allowed, use } = jwk;
  if (ext === false && key.extractable) throw invalidData('JWK "ext" Parameter and extractable mismatch');
  if (allowed && !key.usages.every((it) => allowed.includes(it)))
    throw invalidData("Key operations and usage mismatch");
  if (use && key.usages.length > 0 && use !== (algorithm.sign ? "sig" : "enc")) {
    throw invalidData('Invalid JWK "use" Parameter');
  }
  if (alg && algorithm.jwkName && alg !== algorithm.jwkName(key.algorithm)) {
    throw invalidData('JWK "alg" does not match the requested algorithm');
  }
}

export function encode(format: string, key: CryptoKey, algorithm: Algorithm): Uint8Array | Jwk {
  if (!key.extractable) throw new DOMException("key is not extractable", "InvalidAccessError");

  const object = keyObjectOf(key);
  if (format === "jwk") {
    const alg = algorithm.jwkName?.(key.algorithm);
    return { key_ops: [...key.usages], ext: true, ...(alg && { alg }), ...object.export({ format }) };
  }

  if (format === "raw" && key.type !== "private") return key.type === "secret" ? object.export() : toPoint(object);
  if (format === "spki" && key.type === "public") return object.export({ format: "der", type: format });
  if (format === "pkcs8" && key.type === "private") return object.export({ format: "der", type: format });
  throw new DOMException(`Unable to export a ${key.type} key as ${format}`, "InvalidAccessError");
}
