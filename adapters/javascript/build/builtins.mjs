// The modules that the runtime provides, and advice for those that it cannot provide.

import { isBuiltin } from "node:module";
import { fileURLToPath } from "node:url";

export const ADAPTER = fileURLToPath(new URL("..", import.meta.url));

const FROM_UNENV = [
  "assert",
  "assert/strict",
  "diagnostics_channel",
  "os",
  "path",
  "path/posix",
  "perf_hooks",
  "punycode",
  "querystring",
  "timers",
  "tty",
  "url",
  "util/types",
];

const HONO_ADAPTERS = [
  "@hono/node-server",
  "@hono/node-server/conninfo",
  "@hono/node-server/serve-static",
  "hono/bun",
  "hono/cloudflare-workers",
  "hono/deno",
];

/** The source of each module, relative to the adapter. */
export const BUILTINS = new Map([
  ...Object.entries({
    "node:async_hooks": "./runtime/node/async-hooks.ts",
    "node:buffer": "./runtime/node/buffer.ts",
    "node:crypto": "./runtime/node/crypto.ts",
    "node:events": "events/events.js",
    "node:fs": "./runtime/node/fs.ts",
    "node:fs/promises": "./runtime/node/fs-promises.ts",
    "node:process": "./runtime/node/process.ts",
    "node:stream": "readable-stream/lib/ours/browser.js",
    "node:stream/promises": "readable-stream/lib/stream/promises.js",
    "node:stream/web": "web-streams-polyfill",
    "node:string_decoder": "string_decoder/lib/string_decoder.js",
    "node:timers/promises": "./runtime/node/timers-promises.ts",
    "node:util": "./runtime/node/util.ts",
  }),
  ...FROM_UNENV.map((name) => /** @type {const} */ ([`node:${name}`, `unenv/node/${name}`])),
  ...HONO_ADAPTERS.map((name) => /** @type {const} */ ([name, "./runtime/hono.ts"])),
]);

/** @type {[RegExp, string][]} */
const ADVICE_FOR_PACKAGES = [
  [/^(better-sqlite3|sqlite3|libsql)$/, "use @libsql/client with the image sqlite"],
  [
    /^(pg|pg-.*|postgres|mysql2?|mongodb|mongoose)$/,
    "use a driver that speaks HTTP, such as @libsql/client with the image sqlite",
  ],
  [/^(ioredis|redis|@redis\/.*)$/, "use a client that speaks HTTP"],
  [/^(bcrypt|argon2|@node-rs\/.*)$/, "hash passwords in another service, for example one in Rust"],
  [/^(sharp|canvas)$/, "process images in another service, for example one in Rust"],
  [/^nodemailer$/, "use the HTTP API of your mail provider"],
  [/^(ws|@hono\/node-ws|socket\.io)$/, "use server-sent events"],
];

/** @type {[RegExp, string][]} */
const ADVICE_FOR_MODULES = [
  [/^node:(net|tls|dgram|dns|https?|http2)\b|^cloudflare:sockets$/, "use fetch, or a package that is built on it"],
  [/^node:(child_process|cluster|worker_threads)$/, "run the work in another service, and call it with fetch"],
  [/^node:zlib$/, "use CompressionStream and DecompressionStream"],
  [/^(node|bun):sqlite$/, "use @libsql/client with the image sqlite"],
  [/^node:module$/, "use import instead of createRequire"],
  [/^cloudflare:/, "read settings from process.env or c.env"],
];

/**
 * Adds the prefix `node:` that the modules of Node.js can lack.
 *
 * @param {string} specifier
 */
export function canonical(specifier) {
  return isBuiltin(specifier) && !specifier.startsWith("node:") ? `node:${specifier}` : specifier;
}

/**
 * @param {string} module
 * @param {string | undefined} importingPackage
 */
export function adviceFor(module, importingPackage) {
  const advice =
    ADVICE_FOR_PACKAGES.find(([pattern]) => pattern.test(importingPackage ?? "")) ??
    ADVICE_FOR_MODULES.find(([pattern]) => pattern.test(module));
  return advice?.[1] ?? "use a package in pure JavaScript that supports edge runtimes";
}
