// Follows the imports of the programs of an application, as far as their text shows them.

import { extname } from "node:path";
import { init, parse } from "cjs-module-lexer";
import * as esbuild from "esbuild";
import { READS_LAST_MATCH } from "../../layout.mjs";
import { ADDONS, DISPENSABLE, LOADERS, PORTABLE, REPLACED, UNAVAILABLE } from "../../node/manifest.mjs";
import { dirname } from "../../node/resolver.mjs";
import { packageOf } from "../bundler.mjs";
import { USES_INTL } from "./intl.mjs";
import { UNNEEDED_OF_NEXT } from "./next.mjs";
import { hasPrebuiltAddon } from "./packages.mjs";
import { BUILTIN_NAMES } from "./runtime.mjs";

/** @typedef {import("./root.mjs").Root} Root */

export const CODE_FILE = /\.[cm]?[jt]sx?$/;

/** The packages through which others load their native addon. */
const ADDON_LOADERS =
  /^(bindings|node-gyp-build(-optional-packages)?|(@mapbox\/)?node-pre-gyp|@neon-rs\/load)$|\.node$/;

/**
 * @param {Root} root
 * @param {import("./typescript.mjs").Compiler} compiler
 * @param {string[]} programs
 * @param {(path: string) => boolean} [isIncluded]
 */
export async function trace(root, compiler, programs, isIncluded = () => true) {
  const found = {
    /** @type {Set<string>} */
    files: new Set(),
    /** The files that an ECMAScript module imports. @type {Set<string>} */
    imported: new Set(),
    /** What a task lacks, by the package or the file of the project that needs it. @type {Map<string, Set<string>>} */
    needs: new Map(),
    /** @type {Set<string>} */
    replaced: new Set(),
    /** What differs without a package. @type {Set<string>} */
    effects: new Set(),
    usesContext: false,
    usesIntl: false,
    readsLastMatch: false,
  };
  const need = (/** @type {string} */ importer, /** @type {string} */ thing) => {
    const user = packageOf(importer) ?? importer;
    found.needs.set(user, (found.needs.get(user) ?? new Set()).add(thing));
  };

  /** @type {esbuild.Plugin} */
  const follow = {
    name: "follow",
    setup(build) {
      build.onResolve({ filter: /./ }, ({ path, importer, kind }) => {
        const name = path.replace(/^node:/, "");
        if (Object.hasOwn(UNAVAILABLE, name) && (name !== path || name !== "test")) need(importer, name);
        if (REPLACED.includes(path) || PORTABLE.has(path)) found.replaced.add(path);
        if (BUILTIN_NAMES.includes(name) && path !== "sqlite") return { external: true };
        if (REPLACED.includes(path) || LOADERS.test(path)) return { external: true };
        if (ADDONS.get(packageOf(importer) ?? "")?.includes(path)) {
          found.replaced.add(`the addon of ${packageOf(importer)}`);
          return { external: true };
        }
        const dispensable = DISPENSABLE.get(packageOf(importer) ?? "");
        if (dispensable?.name === path) {
          found.effects.add(`${path} needs a native addon, so ${dispensable.effect}`);
          return { external: true };
        }
        if (ADDON_LOADERS.test(path)) need(importer, "addon");

        const way = kind.startsWith("require") ? "require" : "import";
        const file = root.tryResolve(compiler.unalias(path, importer), dirname(importer), way);
        if (!file || !isIncluded(file) || UNNEEDED_OF_NEXT.test(file)) return { external: true };

        // An application that imports a package on demand may run without it.
        const isEntered = kind !== "dynamic-import" && packageOf(file) !== packageOf(importer);
        if (isEntered && hasPrebuiltAddon(root, file)) need(file, "addon");

        if (kind === "import-statement" || kind === "dynamic-import") found.imported.add(file);
        found.files.add(file);
        return CODE_FILE.test(file) || !extname(file) ? { path: file, namespace: "task" } : { external: true };
      });

      build.onLoad({ filter: /./, namespace: "task" }, ({ path }) => {
        const contents = compiler.outputs.get(path)?.[0] ?? root.text(path);
        found.usesContext ||= contents.includes("AsyncLocalStorage");
        found.usesIntl ||= USES_INTL.test(contents);
        found.readsLastMatch ||= READS_LAST_MATCH.test(contents);
        return { contents: compiler.errors.has(path) ? "" : contents, loader: "jsx" };
      });
    },
  };

  // The output does not matter, and the task reports a file that has an error if it loads that file.
  const options = {
    stdin: { contents: programs.map((path) => `require(${JSON.stringify(path)});`).join("") },
    plugins: [follow],
    bundle: true,
    write: false,
  };
  await esbuild.build({ ...options, format: "esm", platform: "node", logLevel: "silent" }).catch((error) => {
    if (!error.errors) throw error;
  });
  return found;
}

/**
 * Returns the names that Node.js lets a module import from each CommonJS file.
 *
 * @param {Root} root
 * @param {Iterable<string>} files
 * @param {(path: string) => string} codeOf
 */
export async function exportsOf(root, files, codeOf) {
  await init();

  /** @type {(path: string, seen: Set<string>) => string[]} */
  const namesOf = (path, seen) => {
    if (seen.has(path) || !CODE_FILE.test(path)) return [];
    seen.add(path);

    const { exports, reexports } = parse(codeOf(path));
    const others = reexports.flatMap((specifier) => root.tryResolve(specifier, dirname(path), "require") ?? []);
    return [...exports, ...others.flatMap((other) => namesOf(other, seen))];
  };

  /** @type {Record<string, string[]>} */
  const names = {};
  for (const path of files) {
    try {
      if (root.resolver.formatOf(path) !== "module") names[path] = [...new Set(namesOf(path, new Set()))];
    } catch {
      // The lexer refuses an ECMAScript module.
    }
  }
  return names;
}
