// Finds the file that a specifier means, by the rules of Node.js. The build and the runtime both use it.

import { exports as exportsOf, imports as importsOf } from "resolve.exports";
import { PORTABLE, TYPESCRIPT } from "./manifest.mjs";

/**
 * @typedef {object} Files
 * @property {(path: string) => string | undefined} kind `file` or `directory`.
 * @property {(path: string) => string} text
 * @property {(path: string) => string} real
 *
 * @typedef {"require" | "import"} Way
 */

const EXTENSIONS = [".js", ".json", ".node", ".ts", ".tsx", ".jsx"];

export class Resolver {
  #files;
  /** @type {Map<string, Record<string, any> | undefined>} */
  #manifests = new Map();

  /** @param {Files} files */
  constructor(files) {
    this.#files = files;
  }

  /**
   * Returns the real path, or nothing. Throws if a package forbids the specifier.
   *
   * @param {string} specifier
   * @param {string} folder That of the module which asks.
   * @param {Way} way
   * @returns {string | undefined}
   */
  resolve(specifier, folder, way) {
    specifier = PORTABLE.get(specifier) ?? specifier;
    let found;
    if (/^(\.\.?(\/|$)|\/)/.test(specifier)) {
      const path = join(folder, specifier);
      found = (/(^|\/)\.{0,2}$/.test(specifier) ? undefined : this.#file(path)) ?? this.#folder(path);
    } else {
      found = specifier[0] === "#" ? this.#private(specifier, folder, way) : this.#package(specifier, folder, way);
    }
    return found && this.#files.real(found);
  }

  /**
   * Returns nothing if only the text of the file can tell.
   *
   * @param {string} path
   * @returns {"commonjs" | "module" | "json" | undefined}
   */
  formatOf(path) {
    if (/\.m[jt]s$/.test(path)) return "module";
    if (/\.c[jt]s$/.test(path)) return "commonjs";
    if (path.endsWith(".json")) return "json";

    const type = /\.[jt]sx?$/.test(path) && this.manifestOf(this.#scopeOf(dirname(path)))?.type;
    if (type === "module" || type === "commonjs") return type;
    return TYPESCRIPT.test(path) ? "commonjs" : undefined;
  }

  /** @param {string | undefined} folder */
  manifestOf(folder) {
    if (folder === undefined) return undefined;
    if (this.#manifests.has(folder)) return this.#manifests.get(folder);

    const path = join(folder, "package.json");
    try {
      const manifest = this.#files.kind(path) === "file" ? JSON.parse(this.#files.text(path)) : undefined;
      this.#manifests.set(folder, manifest);
      return /** @type {Record<string, any> | undefined} */ (manifest);
    } catch (error) {
      throw failure("ERR_INVALID_PACKAGE_CONFIG", `Invalid package config ${path}: ${error}`);
    }
  }

  /** @type {(specifier: string, folder: string, way: Way) => string | undefined} */
  #package(specifier, folder, way) {
    const [, name, rest] = /^((?:@[^/]*\/)?[^/]*)(.*)$/s.exec(specifier) ?? [];
    const scope = this.#scopeOf(folder);
    const own = this.manifestOf(scope);
    if (scope && own?.exports && own.name === name) return this.#exported(scope, `.${rest}`, way);

    for (const packages of searchPath(folder)) {
      const root = `${packages}/${name}`;
      if (this.manifestOf(root)?.exports) return this.#exported(root, `.${rest}`, way);

      const path = join(packages, specifier);
      const found = (rest.endsWith("/") ? undefined : this.#file(path)) ?? this.#folder(path);
      if (found) return found;
    }
    return undefined;
  }

  /** @type {(root: string, subpath: string, way: Way) => string | undefined} */
  #exported(root, subpath, way) {
    let targets;
    try {
      targets = exportsOf({ name: "", ...this.manifestOf(root) }, subpath, { require: way === "require" });
    } catch {
      const message = `Package subpath '${subpath}' is not defined by "exports" in ${root}/package.json`;
      throw failure("ERR_PACKAGE_PATH_NOT_EXPORTED", message);
    }
    return (targets ?? []).map((target) => join(root, target)).find((path) => this.#files.kind(path) === "file");
  }

  /** @type {(specifier: string, folder: string, way: Way) => string | undefined} */
  #private(specifier, folder, way) {
    const scope = this.#scopeOf(folder) ?? "/";
    let target;
    try {
      target = importsOf({ name: "", ...this.manifestOf(scope) }, specifier, { require: way === "require" })?.[0];
    } catch {
      const message = `Package import specifier "${specifier}" is not defined in ${scope}/package.json`;
      throw failure("ERR_PACKAGE_IMPORT_NOT_DEFINED", message);
    }
    return target && target[0] !== "#" ? this.resolve(target, scope, way) : undefined;
  }

  /**
   * TypeScript names a module by the file that its compiler would write.
   *
   * @param {string} path
   */
  #file(path) {
    if (this.#files.kind(path) === "file") return path;

    const sources = /\.[cm]?js$/.test(path) ? [path.replace(/js$/, "ts"), path.replace(/js$/, "tsx")] : [];
    return [...EXTENSIONS.map((end) => path + end), ...sources].find((it) => this.#files.kind(it) === "file");
  }

  /** @param {string} path */
  #folder(path) {
    if (this.#files.kind(path) !== "directory") return undefined;

    const main = this.manifestOf(path)?.main;
    const named = typeof main === "string" && main ? join(path, main) : undefined;
    return (named && (this.#file(named) ?? this.#file(`${named}/index`))) ?? this.#file(join(path, "index"));
  }

  /**
   * The nearest folder with a package.json.
   *
   * @param {string} folder
   */
  #scopeOf(folder) {
    for (; !folder.endsWith("/node_modules"); folder = dirname(folder)) {
      if (this.manifestOf(folder)) return folder;
      if (folder === "/") break;
    }
    return undefined;
  }
}

/**
 * The folders in which a module finds packages.
 *
 * @param {string} folder
 */
export function searchPath(folder) {
  const folders = [];
  for (; folder !== "/"; folder = dirname(folder)) {
    if (!folder.endsWith("/node_modules")) folders.push(`${folder}/node_modules`);
  }
  return [...folders, "/node_modules"];
}

/**
 * Returns an absolute path without `.` and `..`.
 *
 * @param {string} folder
 * @param {string} path
 */
export function join(folder, path) {
  const whole = path[0] === "/" ? path : `${folder}/${path}`;
  if (!/\/\/|\/\.\.?(\/|$)|.\/$/.test(whole)) return whole;

  const names = [];
  for (const name of whole.split("/")) {
    if (name === "..") names.pop();
    else if (name && name !== ".") names.push(name);
  }
  return `/${names.join("/")}`;
}

/** @param {string} path */
export function dirname(path) {
  return path.slice(0, Math.max(path.lastIndexOf("/"), 0)) || "/";
}

/** @type {(code: string, message: string) => Error} */
function failure(code, message) {
  return Object.assign(new Error(message), { code });
}
