// The global `crypto`. It checks the arguments of `crypto.subtle`, and passes them to an algorithm.

import { viewOf } from "../bytes.ts";
import { type Algorithm, CryptoKey, hashOf, type Jwk, jwkOf, type Parameters, unsupported } from "./key.ts";
import { getRandomValues, randomUUID } from "./random.ts";
import { SECRET_ALGORITHMS } from "./secret.ts";
import { SIGNATURE_ALGORITHMS } from "./signatures.ts";

type Identifier = string | Parameters;

const ALGORITHMS = { ...SECRET_ALGORITHMS, ...SIGNATURE_ALGORITHMS };
const NAMES = new Map(Object.keys(ALGORITHMS).map((name) => [name.toUpperCase(), name]));

const subtle = {
  async digest(identifier: Identifier, data: unknown): Promise<ArrayBuffer> {
    return bufferOf(hashOf(identifier)(viewOf(data)));
  },

  async importKey(format: string, data: unknown, identifier: Identifier, extractable: boolean, usages: string[]) {
    const parameters = normalize(identifier);
    return failingAs("DataError", () => {
      const jwk =
        format === "jwk" ? { ...(data as Jwk) } : operation(parameters, "decode")(format, viewOf(data), parameters);
      return keyFrom(jwk, parameters, { extractable, usages });
    });
  },

  async exportKey(format: string, key: CryptoKey): Promise<object> {
    if (!key.extractable) throw new DOMException("the key is not extractable", "InvalidAccessError");
    if (format === "jwk") return { ...jwkOf(key), ext: true, key_ops: [...key.usages] };
    if (format !== "raw" || key.type === "private") throw unsupported(`the export of a ${key.type} key as ${format}`);
    return bufferOf(operation(key.algorithm, "encode")(jwkOf(key)));
  },

  async generateKey(identifier: Identifier, extractable: boolean, usages: string[]): Promise<object> {
    const parameters = normalize(identifier);
    const jwk = operation(parameters, "generate")(parameters);
    if (!jwk.d) return keyFrom(jwk, parameters, { extractable, usages });

    const { d: _, ...publicJwk } = jwk;
    return {
      privateKey: keyFrom(jwk, parameters, { extractable, usages: usages.filter((usage) => usage === "sign") }),
      publicKey: keyFrom(publicJwk, parameters, {
        extractable: true,
        usages: usages.filter((usage) => usage === "verify"),
      }),
    };
  },

  sign: (identifier: Identifier, key: CryptoKey, data: unknown) => transform("sign", identifier, key, data),
  encrypt: (identifier: Identifier, key: CryptoKey, data: unknown) => transform("encrypt", identifier, key, data),
  decrypt: (identifier: Identifier, key: CryptoKey, data: unknown) => transform("decrypt", identifier, key, data),

  async verify(identifier: Identifier, key: CryptoKey, signature: unknown, data: unknown): Promise<boolean> {
    const parameters = permitted("verify", identifier, key);
    const [verify, message, claimed] = [operation(parameters, "verify"), viewOf(data), viewOf(signature)];
    try {
      return verify(key, message, parameters, claimed);
    } catch (error) {
      // The libraries throw for a signature of the wrong form.
      if (error instanceof DOMException) throw error;
      return false;
    }
  },

  async deriveBits(identifier: Identifier, key: CryptoKey, bits: number): Promise<ArrayBuffer> {
    return bufferOf(await derive(permitted("deriveBits", identifier, key), key, bits));
  },

  async deriveKey(identifier: Identifier, key: CryptoKey, derived: Identifier, extractable: boolean, usages: string[]) {
    const target = normalize(derived);
    const secret = await derive(permitted("deriveKey", identifier, key), key, operation(target, "bits")(target));
    return subtle.importKey("raw", secret, target, extractable, usages);
  },
};

export { CryptoKey };
export const crypto = { getRandomValues, randomUUID, subtle };

async function transform(usage: "sign" | "encrypt" | "decrypt", identifier: Identifier, key: CryptoKey, data: unknown) {
  const parameters = permitted(usage, identifier, key);
  const [run, bytes] = [operation(parameters, usage), viewOf(data)];
  return bufferOf(failingAs("OperationError", () => run(key, bytes, parameters)));
}

function derive(parameters: Parameters, key: CryptoKey, bits: number): Uint8Array | Promise<Uint8Array> {
  return failingAs("OperationError", () => operation(parameters, "derive")(key, bits / 8, parameters));
}

function normalize(identifier: Identifier): Parameters {
  const parameters = typeof identifier === "string" ? { name: identifier } : identifier;
  const name = NAMES.get(`${parameters.name}`.toUpperCase());
  if (!name) throw unsupported(`the algorithm ${parameters.name}`);
  return { ...parameters, name };
}

function permitted(usage: string, identifier: Identifier, key: CryptoKey): Parameters {
  const parameters = normalize(identifier);
  if (key.algorithm.name !== parameters.name || !key.usages.includes(usage)) {
    throw new DOMException(`the key does not allow '${usage}' with ${parameters.name}`, "InvalidAccessError");
  }
  return parameters;
}

function operation<Name extends keyof Algorithm>(parameters: Parameters, name: Name): NonNullable<Algorithm[Name]> {
  const found = ALGORITHMS[parameters.name][name];
  if (!found) throw unsupported(`'${name}' with ${parameters.name}`);
  return found;
}

function keyFrom(jwk: Jwk, parameters: Parameters, rights: Pick<CryptoKey, "extractable" | "usages">): CryptoKey {
  const algorithm = { name: parameters.name, ...operation(parameters, "describe")(jwk, parameters) };
  return new CryptoKey(jwk, { algorithm, extractable: Boolean(rights.extractable), usages: [...rights.usages] });
}

function failingAs<T>(name: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw error instanceof DOMException ? error : new DOMException((error as Error).message, name);
  }
}

function bufferOf(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
