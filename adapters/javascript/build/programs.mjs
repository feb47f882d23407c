// Bundles the programs of an image.
//
// The snapshot has only the packages of the main program, so that a script does not make a server larger. Another
// program evaluates its own bundle of packages if it needs further ones, or if those of the snapshot do not report
// rejections. One that cannot be bundled is no error until a command names it.

import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundleApplication } from "./application.mjs";
import { withoutAwait } from "./awaits.mjs";
import { WATCHED_CLASS, bundleDependencies, isBuiltinKey, usesAsyncHooks } from "./dependencies.mjs";
import { kindOf } from "./entry.mjs";
import { Failure } from "./failure.mjs";
import { positionsOf } from "./positions.mjs";
import { readRecord, stampOf } from "./stamp.mjs";

/**
 * @typedef {Awaited<ReturnType<typeof bundleApplication>>} Application
 * @typedef {Awaited<ReturnType<typeof bundleDependencies>> & { name: string }} Packages
 *
 * @typedef {object} Bundled
 * @property {string} path
 * @property {Application} application
 * @property {Packages} [packages]
 * @property {import("../layout.mjs").Program["kind"]} kind
 * @property {boolean} callsServe
 */

/**
 * @param {import("./project.mjs").Project} project
 * @param {Application} main
 * @param {import("./dependencies.mjs").Promises} promises Those of the snapshot.
 * @param {string[]} paths
 * @param {string} work
 */
export async function bundleOthers(project, main, promises, paths, work) {
  /** @type {Bundled[]} */
  const bundled = [];
  /** @type {Map<string, string>} */
  const problems = new Map();

  for (const path of paths) {
    try {
      const application = await bundleApplication(project, path);
      const isExtra = (/** @type {string} */ key) =>
        isBuiltinKey(key)
          ? !main.imports.includes(key) && usesAsyncHooks([key])
          : !main.imports.includes(key) || promises === "plain";
      const packages = application.imports.some(isExtra)
        ? await ensurePackages(project.root, application.imports, work)
        : undefined;
      bundled.push({ path, application, packages, ...kindOf(join(project.root, path), "other") });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      problems.set(path, error.message.split("\n")[0]);
    }
  }

  const builtins = bundled.flatMap(({ application, packages }) => packages?.builtins ?? application.imports);
  return { bundled, problems, builtins: [...new Set(builtins.filter(isBuiltinKey))].sort() };
}

/**
 * Returns the generated files of a program by their names.
 *
 * @param {Bundled} program
 * @param {string} name
 * @param {{ hasAsyncHooks: boolean }} snapshot
 */
export async function filesOf({ application, packages, kind }, name, snapshot) {
  const isWatched = kind !== "server";
  const needsThen = isWatched || (packages ?? snapshot).hasAsyncHooks;
  const { code, sourceMap } = needsThen ? await withoutAwait(application) : application;
  const head = isWatched ? `"use strict"; const Promise = ${WATCHED_CLASS}; ` : "";
  return {
    [`${name}.js`]: head + code,
    [`${name}.positions`]: positionsOf(sourceMap, "columns"),
    ...(packages && { [`${packages.name}.js`]: packages.code, [`${packages.name}.positions`]: packages.positions }),
  };
}

/**
 * @param {string} root
 * @param {string[]} imports
 * @param {string} work
 * @returns {Promise<Packages>}
 */
async function ensurePackages(root, imports, work) {
  const name = `packages_${createHash("sha256").update(JSON.stringify(imports)).digest("hex").slice(0, 16)}`;
  const record = join(work, "packages", `${name}.json`);
  const previous = readRecord(record);
  if (previous && previous.stamp === stampOf(root, previous.files)) return previous;

  const packages = { ...(await bundleDependencies(root, imports, "", "watched")), name };
  mkdirSync(join(work, "packages"), { recursive: true });
  writeFileSync(record, JSON.stringify({ ...packages, stamp: stampOf(root, packages.files) }));
  return packages;
}
