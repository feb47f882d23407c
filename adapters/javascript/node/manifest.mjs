// What the build of a Node.js application and its runtime agree on. Paths are those in a task.

/** Has the runtime in `node`, the files of node_modules in `packages`, and changed modules in `compiled`. */
export const SUPPORT_FOLDER = "/.image/.minicloud";
export const MANIFEST = "node.json";
/** The list of the paths of URLs whose files the build of a framework has written. */
export const ASSETS = "assets.json";
/** The list of the modules that get bytecode. `node` with this path writes it. */
export const PRECOMPILE = `${SUPPORT_FOLDER}/precompile.json`;

/**
 * @typedef {object} Manifest
 * @property {string[]} packageFolders The outermost folders named node_modules. A task gets no copy of them.
 * @property {Record<string, string>} links The target of each symbolic link in those folders.
 * @property {string[]} leftOut The installed packages that the image lacks.
 * @property {Record<string, string[]>} exports The names that a module can import from each CommonJS file.
 * @property {Record<string, "lines kept" | "lines moved">} compiled The modules whose code the build has changed.
 * @property {Record<string, Record<string, string>>} aliases For a module, the files that tsconfig.json gives its specifiers.
 * @property {boolean} carriesContext Whether each `await` calls the functions below.
 * @property {boolean} readsLastMatch Whether the code has `RegExp.$1` or a relative.
 */

/** The globals that carry the context of AsyncLocalStorage through an `await` and a `for await`. */
export const CARRY = "__carry";
export const CARRY_EACH = "__carryEach";
export const CARRY_IN_TEXT = "__carryInText";

export const TYPESCRIPT = /\.([cm]?ts|[jt]sx)$/;

/** The modules of Node.js that load, but whose functions throw. The value says what to do instead. */
export const UNAVAILABLE = {
  child_process: "run the work in another service",
  cluster: "add replicas",
  dgram: "use TCP",
  domain: "use AsyncLocalStorage",
  http2: "use node:http; a route speaks HTTP/2 with its clients",
  inspector: "use the log",
  repl: "run a script with 'compose run'",
  test: "run tests on your machine",
  worker_threads: "run the work in another service",
};

/** The packages for which the runtime has compiled code. */
export const REPLACED = ["@node-rs/argon2", "@node-rs/bcrypt", "bcrypt", "bcryptjs"];

/** The packages whose native addon the runtime has as compiled code, each with the modules that would load it. */
export const ADDONS = new Map([
  ["argon2", ["node-gyp-build", "node-pre-gyp", "@mapbox/node-pre-gyp", "./lib/binding/napi-v3/argon2.node"]],
  ["better-sqlite3", ["bindings", "./binding"]],
  ["sqlite3", ["./sqlite3-binding.js"]],
]);

/** The modules that teach Node.js to load TypeScript, which the build has compiled. They have no effect. */
export const LOADERS = /^(ts-node|tsx|tsconfig-paths|@swc-node)\/(register(\/.*)?|cjs|esm)$|^ts-node$/;

/** The packages with an addon that another package can do without, and what then differs. */
export const DISPENSABLE = new Map([
  ["next", { name: "sharp", effect: "next/image serves each picture in its own size and format" }],
]);

/** The modules that take the place of those with a native addon. */
export const PORTABLE = new Map([["@libsql/client", "@libsql/client/web"]]);

/** The members of Intl that FormatJS provides. */
export const INTL_CLASSES = [
  "DateTimeFormat",
  "ListFormat",
  "Locale",
  "NumberFormat",
  "PluralRules",
  "RelativeTimeFormat",
  "getCanonicalLocales",
];
