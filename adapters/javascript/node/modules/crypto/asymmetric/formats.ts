// Public and private keys as text: PEM (RFC 7468), and JSON Web Keys (RFC 7518 and 8037).

import { Buffer, coded, engine, unavailable } from "../../../core/index.ts";

type Jwk = Record<string, unknown>;

const FORMATS: Record<string, string> = {
  "PUBLIC KEY": "spki",
  "RSA PUBLIC KEY": "pkcs1",
  CERTIFICATE: "certificate",
  "PRIVATE KEY": "pkcs8",
  "ENCRYPTED PRIVATE KEY": "pkcs8",
  "RSA PRIVATE KEY": "pkcs1",
  "EC PRIVATE KEY": "sec1",
};
const RSA_MEMBERS = ["n", "e", "d", "p", "q", "dp", "dq", "qi"];
/** The first byte of a point with both coordinates. */
const UNCOMPRESSED = Uint8Array.of(4);

/** A text can have several blocks. The first public key wins, and then the first private one. */
export function fromPem(text: string, type: "public" | "private", passphrase?: Uint8Array): EngineKey {
  const blocks = [...text.matchAll(/-----BEGIN ([A-Z ]+)-----(.*?)-----END \1-----/gs)];
  const labels = Object.keys(FORMATS).filter((label) => type === "public" && !label.includes("PRIVATE"));
  const [, label, body] =
    labels.map((wanted) => blocks.find((block) => block[1] === wanted)).find(Boolean) ??
    blocks.find((block) => block[1].includes("PRIVATE") && FORMATS[block[1]]) ??
    [];

  if (body?.includes("Proc-Type:")) unavailable("this encryption of a key", "convert it with 'openssl pkcs8 -topk8'")();
  const der = body && engine.decodeSecret(body.replace(/\s/g, ""), false);
  if (!der) throw coded("ERR_OSSL_UNSUPPORTED", `unsupported key: expected a ${type} key in PEM`);
  return engine.readKey(FORMATS[label as string], der, passphrase);
}

export function toPem(label: string, der: Uint8Array): string {
  const lines = engine.encodeSecret(der, false).replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

export function fromJwk(jwk: Jwk, type: "public" | "private"): EngineKey {
  const member = (name: string): Uint8Array => {
    const text = jwk[name];
    const bytes = typeof text === "string" && (engine.decodeSecret(text, true) ?? engine.decodeSecret(text, false));
    if (!bytes) throw coded("ERR_CRYPTO_INVALID_JWK", `Invalid JWK: "${name}" must be a string in Base64`, TypeError);
    return bytes;
  };
  if (jwk.kty === "RSA") return engine.rsaKey(RSA_MEMBERS.slice(0, type === "private" ? 5 : 2).map(member));

  const curve = `${jwk.crv}`;
  if (jwk.kty !== (curve.startsWith("P-") ? "EC" : "OKP")) {
    throw coded("ERR_INVALID_ARG_VALUE", `Invalid JWK: a task lacks the type ${jwk.kty} with ${curve}`, TypeError);
  }
  if (type === "private") return engine.curveKey(curve, member("d"), true);
  if (jwk.kty === "OKP") return engine.curveKey(curve, member("x"), false);

  // Some writers leave out the leading zeros of a coordinate.
  const size = Math.ceil(Number(curve.slice(2)) / 8) || 0;
  const padded = [member("x"), member("y")].flatMap((it) => [new Uint8Array(Math.max(size - it.length, 0)), it]);
  return engine.curveKey(curve, Buffer.concat([UNCOMPRESSED, ...padded]), false);
}

export function toJwk(key: EngineKey): Jwk {
  const parts = key.parts();
  const encoded = (names: string[], values: Uint8Array[]): Jwk =>
    Object.fromEntries(values.map((bytes, index) => [names[index], engine.encodeSecret(bytes, true)]));
  if (key.kind === "rsa") return { kty: "RSA", ...encoded(RSA_MEMBERS, parts) };

  const [point, ...secret] = parts;
  if (!key.kind.startsWith("P-")) return { crv: key.kind, ...encoded(["x", "d"], parts), kty: "OKP" };

  const middle = (point.length + 1) / 2;
  const coordinates = encoded(["x", "y"], [point.subarray(1, middle), point.subarray(middle)]);
  return { kty: "EC", ...coordinates, crv: key.kind, ...encoded(["d"], secret) };
}
