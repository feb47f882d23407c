// Reads the settings of a project: its package.json, and the configuration of Cloudflare's wrangler if it has one.

import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { Failure } from "./failure.mjs";

/**
 * @typedef {object} Manifest
 * @property {unknown} [main]
 * @property {unknown} [module]
 * @property {unknown} [exports]
 * @property {Record<string, string>} [scripts]
 * @property {Record<string, string>} [dependencies]
 * @property {Record<string, string>} [devDependencies]
 * @property {{ app?: unknown, files?: unknown, site?: unknown }} [minicloud]
 *
 * @typedef {object} Project
 * @property {string} root The real path of its folder.
 * @property {Manifest} manifest
 * @property {Record<string, string>} dependencies Those for development too.
 * @property {{ main?: unknown, assets?: { directory?: unknown, run_worker_first?: unknown } }} wrangler
 */

const OWN_KEYS = ["app", "files", "locales", "site"];

// Most projects need neither of the parsers, so they are loaded on demand.
const require = createRequire(import.meta.url);

/**
 * @param {string} folder
 * @returns {Project}
 */
export function readProject(folder) {
  if (!isFile(join(folder, "package.json"))) throw new Failure(`${folder} has no package.json`);

  const root = realpathSync(folder);
  const manifest = readSettings(join(root, "package.json"), JSON.parse);
  checkOwnSettings(manifest.minicloud ?? {});
  return {
    root,
    manifest,
    dependencies: { ...manifest.devDependencies, ...manifest.dependencies },
    wrangler: readWrangler(root),
  };
}

/**
 * @param {string} path
 * @param {(text: string) => unknown} parse
 * @returns {Record<string, any>}
 */
export function readSettings(path, parse) {
  let settings;
  try {
    settings = parse(readFileSync(path, "utf8").replace(/^\uFEFF/, ""));
  } catch (error) {
    throw new Failure(`cannot read ${path}: ${/** @type {Error} */ (error).message.split("\n")[0]}`);
  }

  if (typeof settings !== "object" || !settings || Array.isArray(settings))
    throw new Failure(`${path} must contain an object`);
  return settings;
}

/** @param {string} path */
export function isFile(path) {
  return existsSync(path) && statSync(path).isFile();
}

/** @param {string} path */
export function isFolder(path) {
  return existsSync(path) && statSync(path).isDirectory();
}

/** @param {NonNullable<unknown>} settings */
function checkOwnSettings(settings) {
  if (typeof settings !== "object" || Array.isArray(settings))
    throw new Failure('"minicloud" in package.json must be an object, such as {"app": "server.js"}');

  const unknown = Object.keys(settings).find((key) => !OWN_KEYS.includes(key));
  if (unknown !== undefined)
    throw new Failure(
      `unknown key ${JSON.stringify(unknown)} in "minicloud" of package.json: use app, files, locales or site`,
    );
}

/** @param {string} root */
function readWrangler(root) {
  const path = ["json", "jsonc", "toml"].map((extension) => join(root, `wrangler.${extension}`)).find(isFile);
  if (!path) return {};
  return readSettings(path, require(path.endsWith(".toml") ? "smol-toml" : "jsonc-parser").parse);
}
