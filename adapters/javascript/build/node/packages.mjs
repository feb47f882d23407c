// Chooses the installed packages that go into the image: those for production, and those that the programs import.

import { DISPENSABLE } from "../../node/manifest.mjs";
import { searchPath } from "../../node/resolver.mjs";
import { UNNEEDED_OF_NEXT } from "./next.mjs";

/** @typedef {import("./root.mjs").Root} Root */

/** Only tools read these. */
const UNNEEDED = /\.(d\.[cm]?ts|[cm]?[jt]s\.map|tsbuildinfo|flow)$|\/(readme|changelog|history|changes)(\.md)?$/i;

const NATIVE = /\.(node|(linux|darwin)-(x64|arm64)(-gnu|-musl)?)$/;

/**
 * @param {Root} root
 * @param {ReturnType<Root["walk"]>} own The files of the project.
 * @param {Iterable<string>} traced
 * @param {string[]} projects The folders whose packages for production count, even if nothing imports them.
 */
export function choosePackages(root, own, traced, projects) {
  /** The real folder of each package. @type {Set<string>} */
  const chosen = new Set();
  /** @type {Record<string, string>} */
  const links = {};

  /** @type {(folder: string, name: string) => void} */
  const add = (folder, name) => {
    const path = searchPath(folder)
      .map((packages) => `${packages}/${name}`)
      .find((it) => root.kind(it) === "directory");
    if (!path || isNative(manifestOf(root, path))) return;
    if (root.isLink(path)) links[path] = root.real(path);
    chosen.add(root.real(path));
  };

  /** @type {(folder: string) => void} */
  const addDependencies = (folder) => {
    const manifest = manifestOf(root, folder);
    const { dependencies, optionalDependencies, peerDependencies, peerDependenciesMeta } = manifest;
    const peers = Object.keys(peerDependencies ?? {}).filter((name) => !peerDependenciesMeta?.[name]?.optional);
    for (const name of [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers]) {
      if (!name.startsWith("@types/") && name !== DISPENSABLE.get(manifest.name)?.name) add(folder, name);
    }
  };

  projects.forEach(addDependencies);
  for (const path of traced) {
    const [folder] = /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(path) ?? [];
    if (folder && !isNative(manifestOf(root, folder))) chosen.add(folder);
  }
  for (const folder of chosen) addDependencies(folder);

  // pnpm has a link to each package that a module can import.
  const leftOut = [];
  const hidden = own.packageFolders.map((folder) => `${folder}/.pnpm/node_modules`).filter((it) => root.kind(it));
  for (const folder of [...own.packageFolders, ...hidden]) {
    for (const name of root.packagesIn(folder)) {
      const path = `${folder}/${name}`;
      if (!root.kind(path) || !chosen.has(root.real(path))) leftOut.push(name);
      else if (root.isLink(path)) links[path] = root.real(path);
    }
  }

  const installed = [...chosen].filter((folder) => folder.includes("/node_modules/"));
  const generated = [...traced].filter((path) => path.includes("/node_modules/") && !NATIVE.test(path));
  const files = installed
    .flatMap((folder) => root.walk(folder).files)
    .filter((path) => !UNNEEDED.test(path) && !NATIVE.test(path) && !UNNEEDED_OF_NEXT.test(path));
  const all = new Set([...files, ...generated]);

  for (const folder of own.packageFolders.map((it) => `${it}/.bin`).filter((it) => root.kind(it))) {
    for (const path of root.packagesIn(folder).map((name) => `${folder}/${name}`)) {
      if (root.kind(path) && root.isLink(path) && all.has(root.real(path))) links[path] = root.real(path);
    }
  }
  return { files: [...all].sort(), links, leftOut };
}

/**
 * Returns whether the package of a file gets an addon from a package for this machine, as sharp does. It computes the name
 * of that package, so no import shows it.
 *
 * @param {Root} root
 * @param {string} file
 */
export function hasPrebuiltAddon(root, file) {
  const [folder] = /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(file) ?? [];
  if (!folder) return false;

  const names = Object.keys(manifestOf(root, folder).optionalDependencies ?? {});
  return names
    .flatMap((name) => searchPath(folder).map((packages) => `${packages}/${name}`))
    .filter((path) => root.kind(path) === "directory" && isNative(manifestOf(root, path)))
    .some((path) => root.walk(root.real(path)).files.some((it) => it.endsWith(".node")));
}

/**
 * Such a package has the compiled code of another one, for one kind of machine.
 *
 * @param {Record<string, any>} manifest
 */
function isNative({ cpu, os }) {
  return Array.isArray(cpu) && Array.isArray(os) && cpu.length === 1;
}

/**
 * A project can have invalid files with this name, for example as templates.
 *
 * @type {(root: Root, folder: string) => Record<string, any>}
 */
export function manifestOf(root, folder) {
  try {
    return root.resolver.manifestOf(folder) ?? {};
  } catch {
    return {};
  }
}
