// What the build of a Node.js application and its runtime agree on. Paths are those in a task.

/** Has the runtime in `node`, the files of node_modules in `packages`, and changed modules in `compiled`. */
export const SUPPORT_FOLDER = "/.image/.minicloud";
export const MANIFEST = "node.json";

/**
 * @typedef {object} Manifest
 * @property {string[]} packageFolders The outermost folders named node_modules. A task gets no copy of them.
 * @property {Record<string, string>} links The target of each symbolic link in those folders.
 * @property {string[]} leftOut The installed packages that the image lacks.
 * @property {Record<string, string[]>} exports The names that a module can import from each CommonJS file.
 * @property {Record<string, "lines kept" | "lines moved">} compiled The modules whose code the build has changed.
 * @property {boolean} carriesContext Whether each `await` calls the functions below.
 */

/** The globals that carry the context of AsyncLocalStorage through an `await` and a `for await`. */
export const CARRY = "__carry";
export const CARRY_EACH = "__carryEach";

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
export const REPLACED = ["bcrypt", "bcryptjs"];

/** The packages whose native addon the runtime has as compiled code, each with the modules that would load it. */
export const ADDONS = new Map([
  ["argon2", ["node-gyp-build"]],
  ["better-sqlite3", ["bindings", "./binding"]],
  ["sqlite3", ["bindings"]],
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
