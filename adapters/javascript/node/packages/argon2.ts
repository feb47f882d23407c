// Takes the place of the native addon of the package argon2, and of the packages that load it.

import { engine, toBuffer } from "../core/index.ts";

async function hash({ password, salt, secret, data, type, version, m, t, p, hashLength }: Loose): Promise<Buffer> {
  const key = engine.argon2(password, salt, secret, data, [type, version, m, t, p, hashLength]);
  if (!key) throw new Error("Invalid parameters for Argon2");
  return toBuffer(key);
}

/** Before version 0.40, the addon takes the options of the package, and a callback. */
function hashWithCallback(password: Uint8Array, salt: Uint8Array, options: Loose, done: Callback): void {
  const { memoryCost: m, timeCost: t, parallelism: p } = options;
  const [secret, data] = [options.secret, options.associatedData].map((it) => it ?? new Uint8Array());
  hash({ ...options, password, salt, secret, data, m, t, p }).then((key) => done(null, key), done);
}

export default Object.assign((): object => ({ hash }), {
  /** node-pre-gyp returns what the package requires next, which is this module again. */
  find: (): string => "node-gyp-build",
  hash: hashWithCallback,
  limits: {},
  names: ["argon2d", "argon2i", "argon2id"],
  types: { argon2d: 0, argon2i: 1, argon2id: 2 },
  version: 0x13,
});
