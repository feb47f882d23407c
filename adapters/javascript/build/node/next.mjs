// What the server of Next.js needs of the installed packages.

import { dirname, join } from "../../node/resolver.mjs";

/** The parts of Next.js for builds and development. Its standalone server lacks them too. */
export const UNNEEDED_OF_NEXT =
  /\/node_modules\/next\/dist\/(docs\/|esm\/|bundle-analyzer\/|compiled\/(webpack\/|.*\.(dev|development|profiling)\.js$))/;

/**
 * Returns the files of packages that the build of Next.js has left outside of its bundles, or nothing for another project.
 *
 * @param {import("./root.mjs").Root} root
 * @param {string[]} files
 */
export function externalsOfNext(root, files) {
  const lists = files.filter((path) => /\/\.next\/server\/.*\.nft\.json$/.test(path));
  if (lists.length === 0) return undefined;

  const paths = lists.flatMap((list) =>
    JSON.parse(root.text(list)).files.map((/** @type {string} */ path) => join(dirname(list), path)),
  );
  const real = [...new Set(paths)].filter((path) => root.kind(path)).map((path) => root.real(path));
  return real.flatMap((path) => (root.kind(path) === "file" ? path : `${path}/package.json`));
}
