// Provides the component: a snapshot of the engine with the runtime and the bytecode of the project's dependencies.
//
// There are two caches. WORK/snapshot.json lists the files from which the component was made; if none has changed,
// nothing is bundled. The shared folder keeps components by the hash of their source, for all projects.

import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { DEPENDENCY_MODULE } from "../layout.mjs";
import { ADAPTER } from "./builtins.mjs";
import { bundleDependencies } from "./dependencies.mjs";
import { Failure } from "./failure.mjs";
import { isFile } from "./project.mjs";
import { bundleRuntime } from "./runtime.mjs";
import { TOOL_VERSIONS, readRecord, stampOf } from "./stamp.mjs";

/**
 * @typedef {object} Snapshot
 * @property {boolean} hasAsyncHooks
 * @property {boolean} readsLastMatch
 * @property {string} positions The table for the stack traces of the dependencies.
 * @property {string} notices
 * @property {string[]} files
 * @property {string} stamp
 * @property {string} digest
 *
 * @typedef {{ main: string, dependencies: string }} Source The modules of a snapshot.
 */

const SHARED_COMPONENTS_MAX = 16;

const WORLD = join(ADAPTER, "world.wit");

/**
 * @param {import("./project.mjs").Project} project
 * @param {string[]} imports The keys of all modules that the main program imports.
 * @param {import("./dependencies.mjs").Promises} promises
 * @param {string[]} further The keys of the built-in modules of the other programs.
 * @param {string} work
 * @returns {Promise<Snapshot>}
 */
export async function ensureSnapshot({ root }, imports, promises, further, work) {
  const [component, record] = [join(work, "component.wasm"), join(work, "snapshot.json")];
  /** @type {Snapshot | undefined} */
  const previous = isFile(component) ? readRecord(record) : undefined;
  if (previous && previous.stamp === stampOf([root, imports, promises, further], previous.files)) return previous;

  const { source, ...parts } = await composeSource(root, imports, promises, further);
  const digest = createHash("sha256")
    .update(JSON.stringify(source))
    .update(fs.readFileSync(WORLD))
    .update(fs.readFileSync(TOOL_VERSIONS))
    .digest("hex");

  if (digest !== previous?.digest) {
    const shared = await sharedComponent(join(work, "..", "shared", "javascript"), digest, source);
    fs.rmSync(record, { force: true });
    fs.copyFileSync(shared, component);
  }

  const snapshot = { ...parts, digest, stamp: stampOf([root, imports, promises, further], parts.files) };
  fs.writeFileSync(record, JSON.stringify(snapshot));
  return snapshot;
}

/**
 * @param {string} root
 * @param {string[]} imports
 * @param {import("./dependencies.mjs").Promises} promises
 * @param {string[]} further
 */
async function composeSource(root, imports, promises, further) {
  const { code, positions, builtins, hasAsyncHooks, ...dependencies } = await bundleDependencies(
    root,
    imports,
    "export default",
    promises,
  );
  const runtime = await bundleRuntime([...new Set([...builtins, ...further])].sort());

  return {
    source: { main: runtime.code, dependencies: code },
    hasAsyncHooks,
    readsLastMatch: dependencies.readsLastMatch,
    positions,
    notices: dependencies.notices + runtime.notices,
    files: [...runtime.files, ...dependencies.files, WORLD],
  };
}

/**
 * @param {string} folder
 * @param {string} digest
 * @param {Source} source
 */
async function sharedComponent(folder, digest, source) {
  const path = join(folder, `${digest}.wasm`);
  if (isFile(path)) {
    fs.utimesSync(path, new Date(), new Date());
    return path;
  }

  // Another build can use the folder at the same time, so a component appears there only when it is complete.
  fs.mkdirSync(folder, { recursive: true });
  const scratch = fs.mkdtempSync(join(folder, "making-"));
  try {
    fs.writeFileSync(join(scratch, "component.wasm"), await componentOf(source, scratch));
    fs.renameSync(join(scratch, "component.wasm"), path);
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }

  const usedMs = (/** @type {string} */ name) =>
    fs.statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  for (const name of fs
    .readdirSync(folder)
    .sort((a, b) => usedMs(b) - usedMs(a))
    .slice(SHARED_COMPONENTS_MAX)) {
    fs.rmSync(join(folder, name), { recursive: true, force: true });
  }
  return path;
}

/**
 * @param {Source} source
 * @param {string} scratch
 */
async function componentOf(source, scratch) {
  const definitions = process.env.MINICLOUD_WIT;
  if (!definitions) throw new Failure("MINICLOUD_WIT is not set: run this script through minicloud build");

  const witPath = join(scratch, "wit");
  fs.cpSync(join(definitions, "deps"), join(witPath, "deps"), { recursive: true });
  fs.copyFileSync(WORLD, join(witPath, "world.wit"));

  const jsPath = join(scratch, "runtime.js");
  fs.writeFileSync(jsPath, source.main);
  fs.writeFileSync(join(scratch, DEPENDENCY_MODULE), source.dependencies);

  console.error("Making a snapshot of the JavaScript engine with the dependencies");
  const { componentize } = await import("componentize-qjs");
  try {
    return (await componentize({ witPath, world: "application", jsSource: source.main, jsPath, moduleRoot: scratch }))
      .component;
  } catch (error) {
    throw new Failure(`cannot make the snapshot: ${/** @type {Error} */ (error).message.replace(/\s+/g, " ")}`);
  }
}
