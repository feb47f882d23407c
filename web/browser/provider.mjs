/**
 * A provider of OpenID Connect on loopback, for the tests of the sign-in. It is the package `oidc-provider`.
 *
 *     node web/browser/provider.mjs REDIRECT_URL
 *
 * The program takes a free port, prints its issuer as the first line, and ends when its standard input closes.
 *
 * The login form takes any password and any login, which is the address of the person. A form for the consent follows.
 * An address that starts with `unverified` is not verified. One that starts with `staff` is in the group `staff`.
 */

import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { realpathSync } from "node:fs";
import { createServer } from "node:http";
import { fileURLToPath } from "node:url";
import Provider from "oidc-provider";

export const CLIENT_ID = "minicloud";
export const CLIENT_SECRET = "secret";
const LIFE_SECONDS = 3600;

/** Returns the issuer, and the function that stops the provider. */
export async function startProvider(redirectUrl) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");

  const issuer = `http://127.0.0.1:${server.address().port}`;
  const provider = new Provider(issuer, configuration(redirectUrl));
  provider.use(withoutWebFonts);
  server.on("request", provider.callback());

  return { issuer, close: () => server.close().closeAllConnections() };
}

function configuration(redirectUrl) {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const lasting = ["AccessToken", "Grant", "IdToken", "Interaction", "Session"];
  return {
    clients: [{ client_id: CLIENT_ID, client_secret: CLIENT_SECRET, redirect_uris: [redirectUrl] }],
    claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["name"], groups: ["groups"] },
    findAccount: (_context, login) => ({ accountId: login, claims: () => claimsOf(login) }),
    jwks: { keys: [privateKey.export({ format: "jwk" })] },
    cookies: { keys: [randomUUID()] },
    ttl: Object.fromEntries(lasting.map((kind) => [kind, LIFE_SECONDS])),
  };
}

function claimsOf(login) {
  return {
    sub: login,
    name: login,
    email: login,
    email_verified: !login.startsWith("unverified"),
    groups: login.startsWith("staff") ? ["staff"] : [],
  };
}

/** The pages of the package load a font from another server, which a test must not contact. */
async function withoutWebFonts(context, next) {
  await next();
  if (typeof context.body === "string") context.body = context.body.replace(/@import url\([^)]*\);/g, "");
}

if (realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) {
  if (process.argv.length !== 3) {
    console.error("usage: node provider.mjs REDIRECT_URL");
    process.exit(2);
  }

  // The package writes its notices to the standard output.
  console.info = console.error;
  const { issuer, close } = await startProvider(process.argv[2]);
  console.log(issuer);
  process.stdin.on("end", close).resume();
}
