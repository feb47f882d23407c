// Chooses the files of the project that go into the image, and copies them.

import {
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { Failure } from "./failure.mjs";
import { isFolder } from "./project.mjs";

const USUAL_FOLDERS = ["public", "static", "templates", "views"];
const MIGRATION_FOLDERS = ["drizzle", "migrations"];
/** Where projects keep their entry scripts. */
const SCRIPT_FOLDERS = [".", "bin", "docker", "scripts"];

/**
 * Returns the source of each copy by its path in the image, the files and folders that only commands need, and the
 * folder of assets if it has files.
 *
 * @param {import("./project.mjs").Project} project
 */
export function planFiles({ root, manifest, wrangler }) {
  const listed = manifest.minicloud?.files ?? [];
  if (!Array.isArray(listed) || listed.some((path) => typeof path !== "string")) {
    throw new Failure('"minicloud.files" in package.json must be a list of paths, such as ["data"]');
  }

  const missing = listed.find((path) => !existsSync(resolve(root, path)));
  if (missing) throw new Failure(`"minicloud.files" in package.json names a path that does not exist: ${missing}`);

  const assets = inside(root, String(wrangler.assets?.directory ?? "public"));
  /** @type {Map<string, string>} */
  const copies = new Map();
  for (const path of new Set([assets, ...USUAL_FOLDERS, ...listed])) collect(root, inside(root, path), copies, []);

  const scripts = SCRIPT_FOLDERS.filter((folder) => isFolder(join(root, folder))).flatMap((folder) =>
    readdirSync(join(root, folder))
      .filter((name) => name.endsWith(".sh") && !isHidden(name))
      .map((name) => join(folder, name)),
  );
  const forCommands = [];
  for (const path of [...MIGRATION_FOLDERS, ...scripts]) {
    const before = copies.size;
    collect(root, path, copies, []);
    if (copies.size > before) forCommands.push(path);
  }

  const hasAssets = [...copies.keys()].some((path) => path.startsWith(assets + sep));
  return { copies, forCommands, assets: hasAssets ? assets : undefined };
}

/**
 * @param {string} folder
 * @param {Map<string, string>} copies
 * @param {Record<string, string>} generated The text of further files.
 */
export function writeFiles(folder, copies, generated) {
  rmSync(folder, { recursive: true, force: true });

  const prepared = (/** @type {string} */ path) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    return join(folder, path);
  };
  for (const [path, source] of copies) copyFileSync(source, prepared(path));
  for (const [path, text] of Object.entries(generated)) writeFileSync(prepared(path), text);
}

/**
 * @param {string} root
 * @param {string} path
 * @param {Map<string, string>} copies
 * @param {string[]} parents The real paths of the folders above, to notice a link that leads back to one.
 */
function collect(root, path, copies, parents) {
  if (!existsSync(join(root, path))) return;

  const source = realpathSync(join(root, path));
  if (lstatSync(join(root, path)).isSymbolicLink()) {
    const leaves = !source.startsWith(root + sep) || relative(root, source).split(sep).some(isHidden);
    if (leaves)
      console.error(`warning: ${path} is left out, because it is a link to a hidden file or out of the project`);
    if (leaves || parents.includes(source)) return;
  }

  if (statSync(source).isFile()) copies.set(path, source);
  if (!isFolder(source)) return;

  for (const name of readdirSync(source)) {
    if (!isHidden(name) && name !== "node_modules") collect(root, join(path, name), copies, [...parents, source]);
  }
}

/** @param {string} name */
function isHidden(name) {
  return name.startsWith(".") && name !== ".well-known";
}

/**
 * @param {string} root
 * @param {string} path
 */
function inside(root, path) {
  const inner = relative(root, resolve(root, path));
  if (inner === "" || inner.split(sep)[0] === "..")
    throw new Failure(`cannot add '${path}' to the image: name a path inside the project`);
  return inner;
}
