// The functions of guests/node/src/keys. They throw errors with the codes of Node.js.

/** The names are those of JSON Web Keys. */
type KeyKind = "rsa" | "P-256" | "P-384" | "P-521" | "Ed25519" | "X25519";
/** RSA has the first two, and ECDSA the others. Ed25519 ignores the scheme. */
type SignatureScheme = "pkcs1" | "pss" | "der" | "ieee-p1363";

interface Engine {
  /** The format is pkcs1, pkcs8, sec1, spki or certificate. */
  readKey(format: string, der: Uint8Array, passphrase: Uint8Array | undefined): EngineKey;
  /** The parts are n and e, and for a private key also d, p and q. */
  rsaKey(parts: Uint8Array[]): EngineKey;
  curveKey(kind: string, secretOrPoint: Uint8Array, isPrivate: boolean): EngineKey;
  generateRsa(bits: number, exponent: number): EngineKey;
  generateOnCurve(kind: string): EngineKey;
  /** Base64 in constant time. The form for URLs has no padding. */
  encodeSecret(bytes: Uint8Array, isForUrls: boolean): string;
  decodeSecret(text: string, isForUrls: boolean): Uint8Array | undefined;
}

interface EngineKey {
  kind: KeyKind;
  bits: number;
  isPrivate: boolean;
  toPublic(): EngineKey;
  /** The numbers of RSA in the order of RFC 8017, or the point and the secret. */
  parts(): Uint8Array[];
  /** A passphrase encrypts pkcs8 with AES-256 in the mode CBC. */
  write(format: string, passphrase: Uint8Array | undefined): Uint8Array;
  /** The data is the digest, or for Ed25519 the message. Without a length, the salt of PSS is as long as possible. */
  sign(scheme: SignatureScheme, hash: string, saltBytes: number | undefined, data: Uint8Array): Uint8Array;
  /** Without a length, the salt of PSS can have any. */
  verify(
    scheme: SignatureScheme,
    hash: string,
    saltBytes: number | undefined,
    data: Uint8Array,
    signature: Uint8Array,
  ): boolean;
  /** Uses OAEP, or without a hash the padding of PKCS #1 v1.5. */
  encrypt(hash: string | undefined, label: Uint8Array, data: Uint8Array): Uint8Array;
  decrypt(hash: string, label: Uint8Array, data: Uint8Array): Uint8Array;
  agree(point: Uint8Array): Uint8Array;
}
