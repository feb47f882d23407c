// Chooses the modules that a command can run besides the main one, and the paths by which a command can name them.
//
// An image has no sources, so the build must know its programs. It takes those that a script or the Procfile runs, and
// those in the usual folders that export nothing.

import { readFileSync, readdirSync } from "node:fs";
import { join, posix, relative, resolve } from "node:path";
import { PROJECT_FOLDER } from "../layout.mjs";
import { isFile, isFolder } from "./project.mjs";

/** @typedef {import("./project.mjs").Project} Project */

/** So many modules become programs although nothing names them. */
const UNNAMED_PROGRAMS_MAX = 32;

const SUBFOLDERS = ["", "bin", "db", "jobs", "scripts", "tasks", "workers"];
const FOLDERS = [...SUBFOLDERS, ...SUBFOLDERS.map((name) => posix.join("src", name))];
const OUTPUTS = ["dist", "build", "out"];
const EXTENSIONS = ["", ".js", ".mjs", ".cjs", ".ts", ".mts", ".cts", ".tsx", ".jsx"];

const EXTENSION = /\.[cm]?[jt]sx?$/;
const NO_PROGRAM = /^\.|\.(d|config|test|spec)\.|x$/;
const RUNS_FILE =
  /(?:^|[\s;&|("'])(?:node|nodemon|tsx|ts-node(?:-dev)?|vite-node|bun|deno|pm2(?:-runtime)?)\s+([^;&|]*)/g;
const EXPORTS = /^\s*export\b|\bexports\s*[.=[]/m;

/** The ways in which a module asks whether it is the main one. */
export const MAIN_GUARD = /\b(require\.main|module\.parent|import\.meta\.main|process\.argv)\b/;

/**
 * Returns paths that are relative to the project.
 *
 * @param {Project} project
 * @param {string} entry
 */
export function findPrograms({ root, manifest }, entry) {
  const { test: _, build: __, ...scripts } = manifest.scripts ?? {};
  const procfile = isFile(join(root, "Procfile")) ? readFileSync(join(root, "Procfile"), "utf8") : "";
  const commands = [...Object.values(scripts), ...procfile.split(/\r?\n/)];
  const named = commands.flatMap((command) => sourcesIn(root, String(command)));

  const usual = FOLDERS.filter((folder) => isFolder(join(root, folder))).flatMap((folder) =>
    readdirSync(join(root, folder))
      .filter((name) => EXTENSION.test(name) && !NO_PROGRAM.test(name))
      .map((name) => posix.join(folder, name))
      .sort(),
  );
  const unnamed = usual.filter((path) => {
    const text = isFile(join(root, path)) && readFileSync(join(root, path), "utf8");
    return text !== false && (!EXPORTS.test(text) || MAIN_GUARD.test(text));
  });

  const all = new Set([...named, ...unnamed.slice(0, UNNAMED_PROGRAMS_MAX)]);
  return [...all].filter((path) => path !== entry);
}

/**
 * Returns the module for each path in the image that a command can name. A path without its extension stands for all.
 *
 * @param {Project} project
 * @param {string} entry
 * @param {string[]} others
 */
export function pathsOf({ root, manifest }, entry, others) {
  /** @type {Map<string, string>} */
  const paths = new Map();
  const add = (/** @type {string} */ path, /** @type {string} */ source) => paths.set(inImage(path), inImage(source));

  // A bundler can give the output of the main module any name.
  const started = filesIn(String(manifest.scripts?.start ?? "")).at(-1);
  for (const path of [started, manifest.main]) {
    if (typeof path === "string" && isOutput(path) && !sourceOf(root, path)) add(path.replace(EXTENSION, ""), entry);
  }

  // Later names replace earlier ones, so the main module comes last, and real paths after those of outputs.
  const sources = [...others, entry];
  for (const source of sources) {
    const stem = source.replace(EXTENSION, "");
    for (const output of OUTPUTS) {
      add(posix.join(output, stem), source);
      add(posix.join(output, stem.replace(/^src\//, "")), source);
    }
  }
  for (const source of sources) add(source.replace(EXTENSION, ""), source);
  for (const source of sources) add(source, source);
  return Object.fromEntries(paths);
}

/**
 * The modules of the project that a command gives to a runtime.
 *
 * @param {string} root
 * @param {string} command
 */
export function sourcesIn(root, command) {
  return filesIn(command).flatMap((path) => sourceOf(root, path) ?? []);
}

/** @param {string} path */
export function inImage(path) {
  return posix.join(PROJECT_FOLDER, path);
}

/**
 * The words after the name of a runtime that can be its file.
 *
 * @param {string} command
 */
export function filesIn(command) {
  const words = [...command.matchAll(RUNS_FILE)].flatMap(([, rest]) => rest.replace(/["']/g, "").split(/\s+/));
  return words.filter((word) => word && !word.startsWith("-"));
}

/**
 * Prefers the source of a file to the output of a compiler, which may be stale.
 *
 * @param {string} root
 * @param {string} word
 */
function sourceOf(root, word) {
  const path = relative(root, resolve(root, word));
  if (/^\.|node_modules/.test(path)) return undefined;

  const inner = path.replace(EXTENSION, "").split("/").slice(1).join("/");
  const stems = isOutput(path) ? [posix.join("src", inner), inner, path] : [path, path.replace(EXTENSION, "")];
  const files = stems.flatMap((stem) => [stem, posix.join(stem, "index")]);
  return files
    .flatMap((file) => EXTENSIONS.map((extension) => file + extension))
    .find((file) => isFile(join(root, file)) && (EXTENSION.test(file) || !posix.extname(file)));
}

/** @param {string} path */
function isOutput(path) {
  return OUTPUTS.includes(posix.normalize(path).split("/")[0]);
}
