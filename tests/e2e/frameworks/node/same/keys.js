const crypto = require("node:crypto");
const { promisify, types } = require("node:util");

const { RSA_PKCS1_PADDING, RSA_PKCS1_PSS_PADDING, RSA_PSS_SALTLEN_DIGEST } = crypto.constants;
const data = Buffer.from("a message");
const digest = (value) => crypto.createHash("sha1").update(value).digest("hex");
const attempt = (run) => {
  try {
    return run();
  } catch {
    return "throws";
  }
};

/** The same key in each run, from a secret of equal bytes. */
function onCurve(crv, name, size) {
  const pair = crypto.createECDH(name);
  pair.setPrivateKey(Buffer.alloc(size, 1));
  const [point, d] = [pair.getPublicKey(), pair.getPrivateKey("base64url")];
  const [x, y] = [point.subarray(1, size + 1), point.subarray(size + 1)].map((it) => it.toString("base64url"));
  console.log(pair.getPublicKey("hex", "compressed"), pair.computeSecret(point, null, "base64"));
  return crypto.createPrivateKey({ format: "jwk", key: { kty: "EC", crv, x, y, d } });
}

function fromSeed(algorithm) {
  const key = Buffer.from(`302e020100300506032b65${algorithm}04220420${"07".repeat(32)}`, "hex");
  return crypto.createPrivateKey({ key, format: "der", type: "pkcs8" });
}

const fixed = [
  onCurve("P-256", "prime256v1", 32),
  onCurve("P-384", "secp384r1", 48),
  onCurve("P-521", "secp521r1", 66),
  fromSeed("70"),
  fromSeed("6e"),
];
const rsa = crypto.generateKeyPairSync("rsa", { modulusLength: 2048 });

for (const key of [...fixed, rsa.privateKey]) {
  const half = crypto.createPublicKey(key);
  console.log(key.type, half.type, key.asymmetricKeyType, half.asymmetricKeyDetails, types.isKeyObject(key));

  for (const own of [key, half]) {
    const create = own === key ? crypto.createPrivateKey : crypto.createPublicKey;
    const jwk = own.export({ format: "jwk" });
    console.log(Object.keys(jwk).sort().join(), create({ key: jwk, format: "jwk" }).equals(own));

    for (const type of ["pkcs1", "pkcs8", "sec1", "spki"]) {
      const pem = attempt(() => own.export({ format: "pem", type }));
      if (pem === "throws") continue;
      const der = { key: own.export({ format: "der", type }), format: "der", type };
      console.log(type, create(pem).equals(own), create(der).equals(own), fixed.includes(key) && digest(pem));
    }
  }

  const locked = key.export({ format: "pem", type: "pkcs8", cipher: "aes-256-cbc", passphrase: "right" });
  const open = (passphrase) => attempt(() => crypto.createPrivateKey({ key: locked, passphrase }).equals(key));
  console.log(locked.split("\n")[0], open("right"), open("wrong"));

  const hashes = key.asymmetricKeyType.endsWith("25519") ? [null] : ["sha1", "sha256", "SHA512"];
  for (const hash of hashes) {
    const signature = attempt(() => crypto.sign(hash, data, key));
    const check = (text, claimed) => attempt(() => crypto.verify(hash, Buffer.from(text), half, Buffer.from(claimed)));
    console.log(hash, check(data, signature), check("another", signature), check(data, ""));
  }
}

console.log(crypto.sign(null, data, fixed[3]).toString("hex"));
console.log(crypto.sign("sha256", data, { key: fixed[2], dsaEncoding: "ieee-p1363" }).length);
console.log(crypto.diffieHellman({ privateKey: fixed[4], publicKey: crypto.createPublicKey(fixed[4]) }));

const pss = (key, saltLength) => ({ key, padding: RSA_PKCS1_PSS_PADDING, saltLength });
for (const salt of [undefined, RSA_PSS_SALTLEN_DIGEST, 0]) {
  const signature = crypto.createSign("RSA-SHA256").update(data).sign(pss(rsa.privateKey, salt), "base64");
  const check = (key) => crypto.createVerify("RSA-SHA256").update(data).verify(key, signature, "base64");
  console.log([undefined, 0, 32, 222, 1e9].map((it) => check(pss(rsa.publicKey, it))).join(), check(rsa.publicKey));
}

const oaep = { oaepHash: "sha256", oaepLabel: Buffer.from("label") };
const sealed = crypto.publicEncrypt({ key: rsa.publicKey, ...oaep }, data);
console.log(`${crypto.privateDecrypt({ key: rsa.privateKey, ...oaep }, sealed)}`);
console.log(`${crypto.privateDecrypt(rsa.privateKey, crypto.publicEncrypt(rsa.publicKey, data))}`);
console.log(crypto.publicEncrypt({ key: rsa.publicKey, padding: RSA_PKCS1_PADDING }, data).length);

for (const wrong of [
  () => crypto.privateDecrypt(rsa.privateKey, sealed),
  () => crypto.privateDecrypt(rsa.privateKey, Buffer.alloc(300, 255)),
  () => crypto.publicEncrypt(rsa.publicKey, Buffer.alloc(300)),
  () => crypto.sign("sha256", data, rsa.publicKey),
  () => crypto.sign("sha256", data, pss(rsa.privateKey, 1e9)),
  () => crypto.sign("sha256", data, { key: fixed[0], dsaEncoding: "other" }),
  () => crypto.createHmac("sha256", rsa.publicKey),
  () => crypto.createPublicKey("a secret"),
  () => crypto.createPrivateKey(rsa.publicKey.export({ format: "pem", type: "spki" })),
  () => crypto.createPublicKey({ format: "jwk", key: { kty: "EC", crv: "P-256", x: "AQ", y: "AQ" } }),
  () => crypto.diffieHellman({ privateKey: fixed[0], publicKey: crypto.createPublicKey(fixed[1]) }),
  () => crypto.generateKeyPairSync("ec", { namedCurve: "other" }),
]) {
  console.log(attempt(wrong));
}

promisify(crypto.generateKeyPair)("ed25519", { publicKeyEncoding: { type: "spki", format: "pem" } }).then((pair) => {
  crypto.sign(null, data, pair.privateKey, (error, signature) => {
    console.log(error, crypto.verify(null, data, pair.publicKey, signature));
  });
});
