// Bundles the scripts of the folder `node`: the main script of the engine, and one for each module of Node.js.

import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { METHODS, STATUS_CODES } from "node:http";
import { constants as HTTP2_CONSTANTS } from "node:http2";
import { dirname, join, relative, resolve } from "node:path";
import { constants as ZLIB_CONSTANTS } from "node:zlib";
import * as esbuild from "esbuild";
import { errno, signals } from "unenv/node/internal/os/constants";
import { UNAVAILABLE } from "../../node/manifest.mjs";
import { ADAPTER } from "../builtins.mjs";
import { outputsOf } from "../bundler.mjs";
import { readRecord, stampOf } from "../stamp.mjs";

const JCO = "@bytecodealliance/jco-std/wasi/0.2.x/node/24.x.x";
const WEB_HOST = "./node/modules/web/host.ts";

/** The source of each script. It provides its default export if it has one, and otherwise all its exports. */
const SOURCES = {
  assert: `${JCO}/assert`,
  async_hooks: "./node/modules/async-hooks.ts",
  crypto: "./node/modules/crypto/index.ts",
  diagnostics_channel: `${JCO}/diagnostics-channel`,
  dns: "./node/modules/dns.ts",
  fs: "./node/modules/fs/index.ts",
  path: "./node/modules/path.ts",
  perf_hooks: "./node/modules/perf-hooks.ts",
  punycode: "unenv/node/punycode",
  querystring: "unenv/node/querystring",
  readline: `${JCO}/readline`,
  "readline/promises": `${JCO}/readline/promises`,
  sqlite: "./node/modules/sqlite/index.ts",
  stream: "./node/modules/stream.ts",
  "stream/web": "web-streams-polyfill",
  string_decoder: `${JCO}/string-decoder`,
  tls: "./node/modules/tls.ts",
  url: "unenv/node/url",
  util: "./node/modules/util.ts",
  "util/types": "./node/modules/util-types.ts",
  vm: "./node/modules/vm.ts",
  zlib: "./node/modules/zlib.ts",

  "internal/abort": "./runtime/web/abort.ts",
  "internal/argon2": "./node/packages/argon2.ts",
  "internal/asymmetric": "./node/modules/crypto/asymmetric/index.ts",
  "internal/bcrypt": "./node/packages/bcrypt.ts",
  "internal/better-sqlite3": "./node/packages/better-sqlite3/index.ts",
  "internal/carry": "./build/node/context.mjs",
  "internal/clone": "./node/modules/web/clone.ts",
  "internal/encoding": "./runtime/web/encoding.ts",
  "internal/event-target": "./runtime/web/events.ts",
  "internal/events": "unenv/node/events",
  "internal/fetch": "./node/modules/web/fetch.ts",
  "internal/http": "./node/modules/http/index.ts",
  "internal/inspect": "./node/modules/inspect.ts",
  "internal/intl": "./node/modules/intl.ts",
  "internal/keys": "./node/modules/crypto/keys.ts",
  "internal/net": "./node/modules/net/index.ts",
  "internal/node-rs": "./node/packages/node-rs.ts",
  "internal/pm2": "./node/modules/pm2.ts",
  "internal/ports": "./node/modules/web/ports.ts",
  "internal/precompile": "./node/precompile.ts",
  "internal/small": "./node/modules/small.ts",
  "internal/sqlite3": "./node/packages/sqlite3/index.ts",
  "internal/stdio": "./node/modules/stdio.ts",
  "internal/idna": "tr46/index.js",
  "internal/timers": "./node/modules/timers.ts",
  "internal/unavailable": "./node/modules/unavailable.ts",
  "internal/url": "./runtime/web/url.ts",
  "internal/util": `${JCO}/util`,
  "internal/wasm": "./node/modules/wasm/index.ts",
  "internal/web": "./runtime/web/messages.ts",
  "internal/web-crypto": "./node/modules/crypto/web/index.ts",
};

/** The scripts that are a part of another one. */
const PARTS = {
  ...Object.fromEntries(
    ["buffer", "constants", "module", "os", "tty", "v8"].map((it) => [it, `require("internal/small").${it}`]),
  ),
  "assert/strict": 'require("assert").strict',
  console: "console",
  "dns/promises": 'require("dns").promises',
  "fs/promises": 'require("fs").promises',
  http: 'require("internal/http").http',
  https: 'require("internal/http").https',
  net: 'require("internal/net").net',
  "path/posix": 'require("path").posix',
  "path/win32": 'require("path").win32',
  "stream/consumers": 'require("internal/small").consumers',
  "stream/promises": 'require("stream").promises',
  sys: 'require("util")',
  timers: 'require("internal/timers").timers',
  "timers/promises": 'require("internal/timers").promises',
  "internal/loader": "{ register() {} }",
  "internal/@node-rs/argon2": 'require("internal/node-rs").argon2',
  "internal/@node-rs/bcrypt": 'require("internal/node-rs").bcrypt',
  "internal/bcryptjs": 'require("internal/bcrypt")',
};

export const BUILTIN_NAMES = [...Object.keys({ ...SOURCES, ...PARTS, ...UNAVAILABLE }), "events", "process"]
  .filter((name) => !name.startsWith("internal/"))
  .sort();

/** What a script gets in place of the module or file that it names. */
const REPLACEMENTS = new Map([
  ["jco:node/fs@0.1.0", "./node/modules/fs/calls.ts"],
  ["wasi:random/random@0.2.12", WEB_HOST],
  ["./runtime/bytes.ts", WEB_HOST],
  ["./runtime/clock.ts", WEB_HOST],
  ["./runtime/timers.ts", WEB_HOST],
  ["tr46", "./runtime/web/idna.ts"],
  ["@exodus/bytes/encoding.js", "@exodus/bytes/encoding-lite.js"],
]);

const SCRIPT_OF_SOURCE = new Map([
  ...Object.entries(SOURCES).map(([name, source]) => /** @type {const} */ ([source, name])),
  ["./node/core/index.ts", "internal/core"],
  ["process/", "process"],
]);

/**
 * Returns the text of each file by its name.
 *
 * @param {string} cache A file that keeps the result for all projects.
 * @returns {Promise<Record<string, string>>}
 */
export async function ensureRuntime(cache) {
  const previous = readRecord(cache);
  if (previous && previous.stamp === stampOf("node", previous.inputs)) return previous.files;

  const bundles = await Promise.all([
    bundle("main", "./node/main.ts"),
    ...Object.entries(SOURCES).map((it) => bundle(...it)),
  ]);
  const files = Object.fromEntries([
    ...bundles.map(({ name, code }) => [`${name}.js`, code]),
    ...Object.entries(PARTS).map(([name, value]) => [
      `${name}.js`,
      `(module, require) => { module.exports = ${value}; }`,
    ]),
    ["notices.txt", [...new Set(bundles.map(({ notices }) => notices))].join("")],
  ]);
  const inputs = [...new Set(bundles.flatMap((it) => it.inputs))];

  // Another build can read the file at the same time.
  mkdirSync(dirname(cache), { recursive: true });
  writeFileSync(`${cache}.${process.pid}`, JSON.stringify({ files, inputs, stamp: stampOf("node", inputs) }));
  renameSync(`${cache}.${process.pid}`, cache);
  return files;
}

/** @type {(name: string, source: string) => Promise<{ name: string, code: string, notices: string, inputs: string[] }>} */
async function bundle(name, source) {
  const own = name === "main" ? "__engine" : "module, require";
  const result = name === "main" ? "module.exports" : "";

  const { outputFiles, metafile } = await esbuild.build({
    stdin: {
      contents: `const all = require(${JSON.stringify(source)}); module.exports = all.__esModule ? all.default ?? { ...all } : all;`,
      resolveDir: ADAPTER,
    },
    banner: { js: `(function (${own}) { "use strict"; ${result && "const module = {};"}` },
    footer: { js: `return ${result}; })` },
    define: {
      // As in Node.js, other work gets its turn before the callback of a file's operation.
      ...(name === "fs" && { queueMicrotask: "setImmediate" }),
      __BUILTIN_NAMES: JSON.stringify(BUILTIN_NAMES),
      __HTTP2_CONSTANTS: JSON.stringify(HTTP2_CONSTANTS),
      __METHODS: JSON.stringify(METHODS),
      __OS_CONSTANTS: JSON.stringify({ signals, errno }),
      __STATUS_CODES: JSON.stringify(STATUS_CODES),
      __ZLIB_CONSTANTS: JSON.stringify(ZLIB_CONSTANTS),
    },
    // This library warns of `url.parse`, which Node.js 22 does not.
    pure: name === "url" ? ["console.warn"] : [],
    plugins: [linkScripts(name)],
    loader: { ".keys": "text" },
    absWorkingDir: ADAPTER,
    platform: "neutral",
    mainFields: ["module", "main"],
    format: "cjs",
    target: "es2024",
    // The engine keeps the text of each function, so a shorter text saves memory.
    minifyWhitespace: true,
    minifySyntax: true,
    outfile: "script.js",
    legalComments: "external",
    logLevel: "silent",
    bundle: true,
    metafile: true,
    write: false,
  });

  const { code, notices } = outputsOf(outputFiles);
  return { name, code, notices, inputs: Object.keys(metafile.inputs).map((file) => join(ADAPTER, file)) };
}

/**
 * Leaves out what another script provides.
 *
 * @param {string} own
 * @returns {esbuild.Plugin}
 */
function linkScripts(own) {
  return {
    name: "link-scripts",
    setup(build) {
      build.onResolve({ filter: /./ }, ({ path, kind, resolveDir, pluginData }) => {
        if (pluginData === "replaced") return undefined;

        const source = path[0] === "." ? `./${relative(ADAPTER, resolve(resolveDir, path))}` : path;
        const script =
          SCRIPT_OF_SOURCE.get(source) ?? BUILTIN_NAMES.find((name) => name === source.replace(/^node:/, ""));
        if (script && script !== own && own !== "main") return { path: script, external: true, sideEffects: false };

        const replacement = REPLACEMENTS.get(source);
        return replacement
          ? build.resolve(replacement, { kind, resolveDir: ADAPTER, pluginData: "replaced" })
          : undefined;
      });

      // The fields for the time of a file's creation would hide the accessors of `fs/index.ts`.
      build.onLoad({ filter: /jco-std.*\/fs\/classes\.js$/ }, ({ path }) => ({
        contents: patched(path, [[/^ +birthtime\w*;$/gm, ""]]),
      }));

      // The library writes a string without a position to the start of its file, and ignores flags that are numbers.
      build.onLoad({ filter: /jco-std.*\/fs\/core\.js$/ }, ({ path }) => ({
        contents: patched(path, [
          [/(?<=write(Sync)?\((descriptor, )?value, offsetOr\w+) = 0/g, ""],
          ['typeof options.flag === "string" ? options.flag : undefined', "options.flag ?? undefined"],
        ]),
      }));

      // A large table is much smaller as a text than as bytecode.
      build.onLoad({ filter: /\.json$/ }, ({ path }) => ({
        contents: `module.exports = JSON.parse(${JSON.stringify(readFileSync(path, "utf8"))});`,
      }));
    },
  };
}

/**
 * Returns the text of a library's file with these replacements. Fails if a new version lacks one of the places.
 *
 * @param {string} path
 * @param {[RegExp | string, string][]} replacements
 * @returns {string}
 */
function patched(path, replacements) {
  let text = readFileSync(path, "utf8");
  for (const [old, replacement] of replacements) {
    const changed = text.replaceAll(old, replacement);
    if (changed === text) throw new Error(`cannot patch ${path}: it lacks ${old}`);
    text = changed;
  }
  return text;
}
