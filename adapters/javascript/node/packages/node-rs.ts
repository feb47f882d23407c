// Takes the place of the packages @node-rs/argon2 and @node-rs/bcrypt, with the compiled code of the engine.

import { builtin, bytesOf, coded, engine, toBuffer } from "../core/index.ts";

const SALT_BYTES = 16;
const ALGORITHMS = ["argon2d", "argon2i", "argon2id"];
const VERSIONS = [16, 19];
const ARGON2_DEFAULTS = { algorithm: 2, version: 1, memoryCost: 19456, timeCost: 2, parallelism: 1, outputLen: 32 };
const ARGON2_HASH = /^\$(argon2(?:id|i|d))(?:\$v=(16|19))?\$([^$]+)\$([\w+/]+)\$([\w+/]+)$/;
const BCRYPT_COST = 12;

function argon2Raw(password: unknown, options: Loose): Buffer {
  const { algorithm, version, memoryCost, timeCost, parallelism, outputLen, salt, secret = "" } = options;
  const costs = [memoryCost, timeCost, parallelism, outputLen] as const;
  const key = engine.argon2(bytesOf(password), salt, bytesOf(secret), bytesOf(""), [
    algorithm,
    VERSIONS[version],
    ...costs,
  ]);
  if (!key) throw coded("InvalidArg", "Invalid parameters for Argon2");
  return toBuffer(key);
}

function argon2Options(options: Loose): Loose {
  const given = Object.entries(options ?? {}).filter(([, value]) => value !== undefined && value !== null);
  return { ...ARGON2_DEFAULTS, salt: engine.random(SALT_BYTES), ...Object.fromEntries(given) };
}

function argon2Hash(password: unknown, given: Loose): string {
  const it = argon2Options(given);
  const [salt, key] = [it.salt, argon2Raw(password, it)].map((bytes) => bytes.toBase64({ omitPadding: true }));
  const costs = `m=${it.memoryCost},t=${it.timeCost},p=${it.parallelism}`;
  return `$${ALGORITHMS[it.algorithm]}$v=${VERSIONS[it.version]}$${costs}$${salt}$${key}`;
}

function argon2Parts(hash: unknown): { options: object; salt: Uint8Array; key: Uint8Array } {
  const [, name, version = "19", costs, ...texts] = ARGON2_HASH.exec(`${toBuffer(bytesOf(hash))}`) ?? [];
  if (!name) throw coded("InvalidArg", "Invalid hashed password");

  const { m, t, p } = Object.fromEntries(costs.split(",").map((cost) => cost.split("=")));
  const [salt, key] = texts.map((text) => Uint8Array.fromBase64(text));
  const options = {
    algorithm: ALGORITHMS.indexOf(name),
    version: VERSIONS.indexOf(Number(version)),
    memoryCost: Number(m),
    timeCost: Number(t),
    parallelism: Number(p),
    outputLen: key.length,
    saltLen: salt.length,
  };
  return { options, salt, key };
}

function argon2Verify(hash: unknown, password: unknown, given: Loose): boolean {
  const { options, salt, key } = argon2Parts(hash);
  return engine.areEqual(argon2Raw(password, { ...options, salt, secret: given?.secret ?? "" }), key);
}

/** Version 1 takes the cost and the salt as arguments, and version 2 as options. */
function bcryptHash(password: unknown, second: Loose, third: Loose): string {
  const own = builtin("internal/bcrypt");
  const options = typeof second === "object" && second ? second : { cost: second, salt: third };
  const { cost, version, salt, rejectLongPasswords } = options;
  if (rejectLongPasswords && own.truncates(password)) {
    throw coded("ERR_OUT_OF_RANGE", "the password has more than 72 bytes", RangeError);
  }
  if (typeof salt === "string") return own.hashSync(password, salt);

  const hash = engine.bcrypt(bytesOf(password), salt ?? engine.random(SALT_BYTES), cost ?? BCRYPT_COST);
  if (!hash) throw coded("ERR_OUT_OF_RANGE", "invalid cost or salt", RangeError);
  return hash.replace("2b", version ?? "2b");
}

function bcryptSalt(first: Loose, second: Loose): string {
  const { cost, version } = typeof first === "object" && first ? first : { cost: first, version: second };
  return builtin("internal/bcrypt")
    .genSaltSync(cost ?? BCRYPT_COST)
    .replace("2b", version ?? "2b");
}

function bcryptVerify(password: unknown, hash: unknown): boolean {
  return builtin("internal/bcrypt").compareSync(password, `${toBuffer(bytesOf(hash))}`);
}

/** Each function gets a name with `Sync`, and one without, which returns a promise. */
function inBothForms(functions: Record<string, Callback>): object {
  const both = Object.entries(functions).flatMap(([name, run]) => [
    [`${name}Sync`, run],
    [name, async (...values: unknown[]) => run(...values)],
  ]);
  return Object.fromEntries(both);
}

export const argon2 = {
  ...inBothForms({
    hash: argon2Hash,
    hashRaw: (password, options) => argon2Raw(password, argon2Options(options)),
    verify: argon2Verify,
  }),
  parseOptions: (hash: unknown): object => argon2Parts(hash).options,
  Algorithm: { Argon2d: 0, Argon2i: 1, Argon2id: 2 },
  Version: { V0x10: 0, V0x13: 1 },
};

export const bcrypt = {
  ...inBothForms({ genSalt: bcryptSalt, hash: bcryptHash, verify: bcryptVerify, compare: bcryptVerify }),
  DEFAULT_COST: BCRYPT_COST,
};
