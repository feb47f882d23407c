// The names of hashes.

/** Returns the name that the engine knows for one such as SHA-256, RSA-SHA256 or sha256WithRSAEncryption. */
export function hashName(name: string): string {
  return `${name}`.toLowerCase().replace(/^rsa-|^ecdsa-with-|withrsaencryption$|-/g, "");
}
