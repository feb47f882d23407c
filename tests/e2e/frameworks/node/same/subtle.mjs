import { KeyObject } from "node:crypto";
import { types } from "node:util";

const { subtle } = crypto;
const hex = (bytes) => Buffer.from(bytes).toString("hex");
const attempt = (promise) => promise.catch((error) => error.name);
const [data, iv, raw] = [Buffer.from("a message of more than two blocks"), Buffer.alloc(16, 255), Buffer.alloc(32, 3)];
const secret = (algorithm, usages, extractable = true) => subtle.importKey("raw", raw, algorithm, extractable, usages);

for (const algorithm of [
  { name: "AES-GCM", iv: iv.subarray(4), additionalData: raw },
  { name: "AES-GCM", iv, tagLength: 96 },
  { name: "AES-CBC", iv },
  { name: "AES-CTR", counter: iv, length: 20 },
]) {
  const key = await secret(algorithm.name, ["encrypt", "decrypt"]);
  const sealed = await subtle.encrypt(algorithm, key, data);
  console.log(hex(sealed), hex(await subtle.decrypt(algorithm, key, sealed)), (await subtle.exportKey("jwk", key)).alg);
  console.log(await attempt(subtle.decrypt(algorithm, key, sealed.slice(0, 5)).then(hex)));
}

const mac = await secret({ name: "hmac", hash: "SHA-384" }, ["sign", "verify"]);
const tag = await subtle.sign("HMAC", mac, data);
console.log(hex(tag), await subtle.verify("HMAC", mac, tag, data), await subtle.verify("HMAC", mac, raw, data));
console.log(types.isCryptoKey(mac), KeyObject.from(mac).symmetricKeySize, hex(await subtle.digest("SHA-1", data)));

const wrapper = await secret("AES-KW", ["wrapKey", "unwrapKey"]);
const wrapped = await subtle.wrapKey("raw", mac, wrapper, "AES-KW");
const unwrap = (bytes) => subtle.unwrapKey("raw", bytes, wrapper, "AES-KW", "AES-GCM", true, ["encrypt"]);
console.log(hex(wrapped), hex(await subtle.exportKey("raw", await unwrap(wrapped))), await attempt(unwrap(raw)));

for (const algorithm of [
  { name: "PBKDF2", hash: "SHA-1", salt: iv, iterations: 10 },
  { name: "HKDF", hash: "SHA-256", salt: iv, info: data },
]) {
  const key = await secret(algorithm.name, ["deriveBits", "deriveKey"], false);
  const derived = await subtle.deriveKey(algorithm, key, { name: "AES-CBC", length: 128 }, true, ["encrypt"]);
  console.log(hex(await subtle.deriveBits(algorithm, key, 264)), hex(await subtle.exportKey("raw", derived)));
}

const rsa = { modulusLength: 1024, publicExponent: Uint8Array.of(1, 0, 1), hash: "SHA-256" };
for (const [algorithm, usages] of [
  [{ name: "RSASSA-PKCS1-v1_5", ...rsa }, ["sign", "verify"]],
  [{ name: "RSA-PSS", ...rsa, saltLength: 32 }, ["sign", "verify"]],
  [{ name: "RSA-OAEP", ...rsa, label: iv }, ["decrypt", "encrypt"]],
  [{ name: "ECDSA", namedCurve: "P-384", hash: "SHA-256" }, ["sign", "verify"]],
  [{ name: "Ed25519" }, ["sign", "verify"]],
  [{ name: "ECDH", namedCurve: "P-256" }, ["deriveBits"]],
  [{ name: "X25519" }, ["deriveBits"]],
]) {
  const pair = await subtle.generateKey(algorithm, true, usages);
  const copy = async (format, key) =>
    subtle.importKey(format, await subtle.exportKey(format, key), algorithm, true, key.usages);
  const own = await copy("jwk", await copy("pkcs8", pair.privateKey));
  const other = await copy("spki", await copy(algorithm.modulusLength ? "jwk" : "raw", pair.publicKey));
  console.log(own.algorithm.name, own.algorithm.modulusLength, own.usages, other.usages, other.type);

  if (usages[0] === "sign") {
    const signature = await subtle.sign(algorithm, own, data);
    const check = (text) => subtle.verify(algorithm, other, signature, text);
    console.log(signature.byteLength, await check(data), await check(raw));
  } else if (usages[0] === "decrypt") {
    console.log(hex(await subtle.decrypt(algorithm, own, await subtle.encrypt(algorithm, other, data))));
  } else {
    console.log((await subtle.deriveBits({ ...algorithm, public: other }, own, 128)).byteLength);
  }
}

const jwk = await subtle.exportKey("jwk", mac);
for (const wrong of [
  () => secret("AES-GCM", ["sign"]),
  () => secret("other", ["sign"]),
  () => subtle.encrypt({ name: "AES-CBC", iv }, wrapper, data),
  () => subtle.importKey("jwk", jwk, { name: "HMAC", hash: "SHA-256" }, true, ["sign"]),
  () => subtle.importKey("spki", raw, "Ed25519", true, ["verify"]),
  async () => subtle.exportKey("raw", await secret("AES-GCM", ["encrypt"], false)),
]) {
  // Node.js calls one of the errors an exception.
  console.log((await attempt(wrong())).replace("Exception", "Error"));
}
