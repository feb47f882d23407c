// What the build and the runtime agree on.

/** The module in the snapshot that has the code of the dependencies. */
export const DEPENDENCY_MODULE = "dependencies.js";

/** Where a task has the files of the project. */
export const PROJECT_FOLDER = "/app";

/** The folder with what the build generates. A task has it below `/.image`. */
export const SUPPORT = ".minicloud";
// The files in that folder. Each bundle has two, whose names end with `.js` and `.positions`.
export const PROGRAMS = "programs.json";
export const NOTICES = "notices.txt";
export const SNAPSHOT_BUNDLE = "dependencies";

/**
 * What `PROGRAMS` says about the module at each path.
 *
 * @typedef {object} Program
 * @property {string} bundle
 * @property {string} [dependencies] The bundle with its packages, unless the snapshot has them.
 * @property {"server" | "either" | "program"} kind Whether it must, may or does not seem to answer requests.
 * @property {boolean} callsServe
 * @property {Assets} [assets]
 * @property {boolean} readsLastMatch Whether its code has `RegExp.$1` or a relative.
 * @property {string[]} unserved The files and folders that only commands need. No client gets them.
 */

/**
 * A folder whose files are served at `/`.
 *
 * @typedef {object} Assets
 * @property {string} folder
 * @property {boolean} comeFirst Otherwise, a file is the last route of the application.
 */

/** Finds the static properties of `RegExp` that describe the last match. Providing them slows all expressions down. */
export const READS_LAST_MATCH = /\bRegExp(\.(\$[1-9_]|input|lastMatch|lastParen|leftContext|rightContext)|\[["'`]\$)/;

/**
 * The engine gives all evaluated code the same file name. Blank lines move the bundles down to this line, so
 * that a stack trace can tell them from the functions that libraries generate.
 */
export const BUNDLES_FIRST_LINE = 10_001;

/** The key of the global with the class of runtime/rejections.ts. */
export const WATCHED_PROMISE = "minicloud.Promise";
