// The global `crypto`. It checks the arguments of `crypto.subtle`, whose algorithms call node:crypto.

import { createHash, type KeyObject, randomUUID } from "node:crypto";
import { engine } from "../../../core/index.ts";
import { viewOf } from "../../web/host.ts";
import { checkJwk, decode, encode } from "./formats.ts";
import { type Algorithm, CryptoKey, hashOf, keyObjectOf, type Parameters, unsupported } from "./key.ts";
import { PAIR_ALGORITHMS } from "./pairs.ts";
import { bytesFor, SECRET_ALGORITHMS } from "./secret.ts";

type Identifier = string | Parameters;
type Rights = [extractable: boolean, usages: string[]];

const RANDOM_BYTES_MAX = 65_536;
const ALGORITHMS = { ...SECRET_ALGORITHMS, ...PAIR_ALGORITHMS };
const NAMES = new Map(Object.keys(ALGORITHMS).map((name) => [name.toUpperCase(), name]));

const subtle = {
  async digest(identifier: Identifier, data: unknown): Promise<ArrayBuffer> {
    return bufferOf(createHash(hashOf(identifier)).update(viewOf(data)).digest());
  },

  async importKey(format: string, data: Loose, identifier: Identifier, ...rights: Rights): Promise<CryptoKey> {
    const parameters = normalize(identifier);
    const algorithm = ALGORITHMS[parameters.name];
    const object = failingAs("DataError", () => decode(format, data, algorithm, parameters));

    const key = keyFrom(object, parameters, rights);
    if (format === "jwk") checkJwk(data, key, algorithm);
    return key;
  },

  async exportKey(format: string, key: CryptoKey): Promise<object> {
    const encoded = encode(format, key, ALGORITHMS[checked(key).algorithm.name]);
    return encoded instanceof Uint8Array ? bufferOf(encoded) : encoded;
  },

  async generateKey(identifier: Identifier, extractable: boolean, usages: string[]): Promise<object> {
    const parameters = normalize(identifier);
    const { generate, usages: allowed } = ALGORITHMS[parameters.name];
    if (!generate) {
      const secret = engine.random(bytesFor(operation(parameters, "bits")(parameters)));
      return subtle.importKey("raw", secret, parameters, extractable, usages);
    }

    const { publicKey, privateKey } = failingAs("OperationError", () => generate(parameters));
    const isPublic = (usage: string): unknown => allowed.public?.includes(usage);
    return {
      publicKey: keyFrom(publicKey, parameters, [true, usages.filter(isPublic)]),
      privateKey: keyFrom(privateKey, parameters, [extractable, usages.filter((usage) => !isPublic(usage))]),
    };
  },

  async sign(identifier: Identifier, key: CryptoKey, data: unknown): Promise<ArrayBuffer> {
    return transform("sign", permitted("sign", identifier, key), key, data);
  },

  async verify(identifier: Identifier, key: CryptoKey, signature: unknown, data: unknown): Promise<boolean> {
    const parameters = permitted("verify", identifier, key);
    const verify = operation(parameters, "verify");
    return failingAs("OperationError", () => verify(key, viewOf(data), parameters, viewOf(signature)));
  },

  async encrypt(identifier: Identifier, key: CryptoKey, data: unknown): Promise<ArrayBuffer> {
    return transform("encrypt", permitted("encrypt", identifier, key), key, data);
  },

  async decrypt(identifier: Identifier, key: CryptoKey, data: unknown): Promise<ArrayBuffer> {
    return transform("decrypt", permitted("decrypt", identifier, key), key, data);
  },

  async wrapKey(format: string, key: CryptoKey, wrapper: CryptoKey, identifier: Identifier): Promise<ArrayBuffer> {
    const parameters = permitted("wrapKey", identifier, wrapper);
    const exported = await subtle.exportKey(format, key);
    if (format !== "jwk") return transform("encrypt", parameters, wrapper, exported);

    // AES-KW takes only whole blocks of 8 bytes.
    const text = JSON.stringify(exported);
    const padded = parameters.name === "AES-KW" ? text.padEnd(Math.ceil(text.length / 8) * 8) : text;
    return transform("encrypt", parameters, wrapper, engine.encodeUtf8(padded));
  },

  async unwrapKey(
    format: string,
    data: unknown,
    wrapper: CryptoKey,
    identifier: Identifier,
    unwrapped: Identifier,
    ...rights: Rights
  ): Promise<CryptoKey> {
    const bytes = new Uint8Array(transform("decrypt", permitted("unwrapKey", identifier, wrapper), wrapper, data));
    const key = format === "jwk" ? failingAs("DataError", () => JSON.parse(engine.decodeUtf8(bytes))) : bytes;
    return subtle.importKey(format, key, unwrapped, ...rights);
  },

  async deriveBits(identifier: Identifier, key: CryptoKey, bits: number | null = null): Promise<ArrayBuffer> {
    return derive(permitted("deriveBits", identifier, key), key, bits);
  },

  async deriveKey(identifier: Identifier, key: CryptoKey, derived: Identifier, ...rights: Rights): Promise<CryptoKey> {
    const target = normalize(derived);
    const bits = ALGORITHMS[target.name].bits?.(target) ?? null;
    return subtle.importKey("raw", derive(permitted("deriveKey", identifier, key), key, bits), target, ...rights);
  },
};

export { CryptoKey, keyObjectOf };
export const crypto = { getRandomValues, randomUUID, subtle, CryptoKey };

function getRandomValues<T extends ArrayBufferView>(array: T): T {
  if (array.byteLength > RANDOM_BYTES_MAX) {
    throw new DOMException(`getRandomValues fills at most ${RANDOM_BYTES_MAX} bytes`, "QuotaExceededError");
  }
  viewOf(array).set(engine.random(array.byteLength));
  return array;
}

function transform(
  name: "sign" | "encrypt" | "decrypt",
  parameters: Parameters,
  key: CryptoKey,
  data: unknown,
): ArrayBuffer {
  const [run, bytes] = [operation(parameters, name), viewOf(data)];
  return bufferOf(failingAs("OperationError", () => run(key, bytes, parameters)));
}

function derive(parameters: Parameters, key: CryptoKey, bits: number | null): ArrayBuffer {
  return bufferOf(failingAs("OperationError", () => operation(parameters, "derive")(key, bits, parameters)));
}

function normalize(identifier: Identifier): Parameters {
  const parameters = typeof identifier === "string" ? { name: identifier } : identifier;
  const name = NAMES.get(`${parameters.name}`.toUpperCase());
  if (!name) throw unsupported(`the algorithm ${parameters.name}`);
  return { ...parameters, name };
}

function checked(key: CryptoKey): CryptoKey {
  if (!keyObjectOf(key)) throw new TypeError("expected a CryptoKey");
  return key;
}

function permitted(usage: string, identifier: Identifier, key: CryptoKey): Parameters {
  const parameters = normalize(identifier);
  if (checked(key).algorithm.name !== parameters.name || !key.usages.includes(usage)) {
    throw new DOMException(`the key does not allow '${usage}' with ${parameters.name}`, "InvalidAccessError");
  }
  return parameters;
}

function operation<Name extends keyof Algorithm>(parameters: Parameters, name: Name): NonNullable<Algorithm[Name]> {
  const found = ALGORITHMS[parameters.name][name];
  if (!found) throw unsupported(`'${name}' with ${parameters.name}`);
  return found;
}

function keyFrom(key: KeyObject, parameters: Parameters, [extractable, usages]: Rights): CryptoKey {
  const { describe, usages: allowed } = ALGORITHMS[parameters.name];
  const unique = [...new Set(usages)];
  if (!unique.every((usage) => allowed[key.type]?.includes(usage)) || (key.type !== "public" && unique.length === 0)) {
    throw new DOMException(`invalid usages for a ${key.type} key of ${parameters.name}`, "SyntaxError");
  }
  return new CryptoKey(key, { name: parameters.name, ...describe(key, parameters) }, Boolean(extractable), unique);
}

/** A TypeError without a code of Node.js reports a missing argument, as the standard wants it. */
function failingAs<T>(name: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    const isStandard = error instanceof DOMException || (error instanceof TypeError && !("code" in error));
    throw isStandard ? error : new DOMException((error as Error).message, name);
  }
}

function bufferOf(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
