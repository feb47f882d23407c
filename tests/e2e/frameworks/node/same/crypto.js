const crypto = require("node:crypto");

const attempt = (run) => {
  try {
    return run();
  } catch (error) {
    return `throws ${error.code ?? error.message}`;
  }
};

for (const name of ["md5", "sha1", "SHA224", "sha256", "sha384", "sha512"]) {
  console.log(crypto.createHash(name).update("é").update("00ff", "hex").digest("base64"));
  console.log(crypto.createHmac(name, "k".repeat(200)).update("text").digest("hex"));
  console.log(crypto.pbkdf2Sync("password", "salt", 100, 70, name).toString("hex"));
}
console.log(
  crypto.scryptSync("password", "salt", 20, { N: 1024 }),
  attempt(() => crypto.scryptSync("", "", 8, { N: 3 })),
);
console.log(Buffer.from(crypto.hkdfSync("sha256", "key", "salt", "info", 50)).toString("hex"));

for (const [name, ivLength] of [
  ["aes-128-cbc", 16],
  ["aes-192-ctr", 16],
  ["aes-256-gcm", 12],
  ["aes-256-gcm", 16],
]) {
  for (const text of ["", "0123456789abcdef", "é".repeat(21)]) {
    const [key, iv, isGcm] = [Buffer.alloc(name.slice(4, 7) / 8, 7), Buffer.alloc(ivLength, 255), name.endsWith("gcm")];
    const cipher = crypto.createCipheriv(name, key, iv);
    if (isGcm) cipher.setAAD(Buffer.from("header"));
    const sealed =
      cipher.update(text, "utf8", "base64") + cipher.update(text, "utf8", "base64") + cipher.final("base64");

    const open = (secret) => {
      const decipher = crypto.createDecipheriv(name, secret, iv);
      if (isGcm) decipher.setAAD(Buffer.from("header")).setAuthTag(cipher.getAuthTag());
      return decipher.update(sealed, "base64", "hex") + decipher.final("hex");
    };
    console.log(
      sealed,
      isGcm && cipher.getAuthTag(),
      open(key),
      attempt(() => open(Buffer.alloc(key.length))),
    );
  }
}
console.log(
  /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/.test(crypto.randomUUID()),
  crypto.randomInt(3, 4),
);
console.log(
  attempt(() => crypto.timingSafeEqual(Buffer.of(1), Buffer.of(1, 2))),
  crypto.randomBytes(100_000).length,
);
crypto.subtle.digest("SHA-256", Buffer.from("a")).then((digest) => console.log(Buffer.from(digest)));
