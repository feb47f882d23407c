// The KeyObject of a public or a private key, and the forms in which a function of node:crypto takes such a key.

import { bytesOf, coded, engine, invalidType, toBuffer, unavailable } from "../../../core/index.ts";
import { CURVES } from "../constants.ts";
import { KeyObject, wrongKeyType } from "../keys.ts";
import { fromJwk, fromPem, toJwk, toPem } from "./formats.ts";

const LABELS: Record<string, Record<string, string | undefined>> = {
  public: { spki: "PUBLIC KEY", pkcs1: "RSA PUBLIC KEY" },
  private: { pkcs8: "PRIVATE KEY", pkcs1: "RSA PRIVATE KEY", sec1: "EC PRIVATE KEY" },
};

export let engineKeyOf: (key: AsymmetricKeyObject) => EngineKey;

export class AsymmetricKeyObject extends KeyObject {
  readonly #key: EngineKey;
  #details: object | undefined;

  static {
    engineKeyOf = (key) => key.#key;
  }

  constructor(key: EngineKey) {
    super();
    this.#key = key;
  }

  get type(): string {
    return this.#key.isPrivate ? "private" : "public";
  }

  get asymmetricKeyType(): string {
    return this.#key.kind.startsWith("P-") ? "ec" : this.#key.kind.toLowerCase();
  }

  get asymmetricKeyDetails(): object {
    return (this.#details ??= detailsOf(this.#key));
  }

  export(options: Loose): Buffer | string | object {
    if (typeof options !== "object" || options === null) throw invalidType("options", "of type object", options);
    const { format, type, cipher, passphrase } = options;
    const isEncrypted = this.#key.isPrivate && (cipher !== undefined || passphrase !== undefined);
    if (isEncrypted && (format === "jwk" || type !== "pkcs8" || `${cipher}`.toLowerCase() !== "aes-256-cbc")) {
      unavailable("this encryption of a key", "use the type pkcs8 with the cipher aes-256-cbc")();
    }
    if (format === "jwk") return toJwk(this.#key);

    const label = LABELS[this.type][type];
    if (format !== "pem" && format !== "der") throw invalidValue("options.format", format);
    if (typeof label !== "string") throw invalidValue("options.type", type);

    const der = this.#key.write(type, isEncrypted ? bytesOf(passphrase) : undefined);
    return format === "der" ? toBuffer(der) : toPem(isEncrypted ? `ENCRYPTED ${label}` : label, der);
  }
}

export function privateKeyOf(given: unknown): EngineKey {
  const key = keyOf(given, "private");
  if (!key.isPrivate) throw wrongKeyType("public", "private");
  return key;
}

/** A private key can stand for its public key. */
export function keyOf(given: Loose, type: "public" | "private" = "public"): EngineKey {
  const options = given?.key === undefined ? { key: given } : given;
  const { format = "pem", encoding } = options;
  const key = options.key?.[Symbol.toStringTag] === "CryptoKey" ? KeyObject.from(options.key) : options.key;

  if (key instanceof AsymmetricKeyObject) return engineKeyOf(key);
  if (key instanceof KeyObject) throw wrongKeyType(key.type, type === "private" ? type : "private or public");
  if (format === "jwk") return fromJwk(key, type);

  const bytes = bytesOf(key, encoding);
  const passphrase =
    (options.passphrase ?? undefined) === undefined ? undefined : bytesOf(options.passphrase, encoding);
  if (format === "pem") return fromPem(engine.decodeLatin1(bytes), type, passphrase);
  if (format !== "der") throw invalidValue("options.format", format);
  if (!["pkcs1", "pkcs8", "sec1", "spki"].includes(options.type)) throw invalidValue("options.type", options.type);
  return engine.readKey(options.type, bytes, passphrase);
}

export function invalidValue(name: string, value: unknown): Error {
  return coded("ERR_INVALID_ARG_VALUE", `The property '${name}' is invalid. Received ${value}`, TypeError);
}

function detailsOf(key: EngineKey): object {
  if (key.kind === "rsa") {
    return { modulusLength: key.bits, publicExponent: BigInt(`0x${key.toPublic().parts()[1].toHex()}`) };
  }
  const namedCurve = Object.keys(CURVES).find((name) => CURVES[name] === key.kind);
  return namedCurve ? { namedCurve } : {};
}
