// Takes the place of the native addon of the package argon2, and of the function that loads it.

import { engine, toBuffer } from "../core/index.ts";

async function hash({ password, salt, secret, data, type, version, m, t, p, hashLength }: Loose): Promise<Buffer> {
  const key = engine.argon2(password, salt, secret, data, [type, version, m, t, p, hashLength]);
  if (!key) throw new Error("Invalid parameters for Argon2");
  return toBuffer(key);
}

export default (): object => ({ hash });
