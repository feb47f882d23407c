// Bundles the packages that the application imports. Each one is evaluated only when the application loads it.

import { isBuiltin } from "node:module";
import { join } from "node:path";
import { READS_LAST_MATCH, WATCHED_PROMISE } from "../layout.mjs";
import { withoutAwait } from "./awaits.mjs";
import { BUILTINS, canonical } from "./builtins.mjs";
import { bundle, packageOf } from "./bundler.mjs";
import { keyOf, linked, parseKey, toFunction } from "./link.mjs";
import { positionsOf } from "./positions.mjs";

/** @type {import("esbuild").Plugin} */
const linkBuiltins = {
  name: "link-builtins",
  setup(build) {
    build.onResolve({ filter: /^[^.]/ }, ({ path, kind }) => {
      const module = canonical(path);
      if (BUILTINS.has(module)) return linked(keyOf(kind, module));

      // A package that imports a module on demand usually works without it.
      const isOptional = kind === "dynamic-import" && (isBuiltin(path) || /^(bun:|cloudflare:workers$)/.test(path));
      return isOptional ? { path: module, namespace: "unavailable" } : undefined;
    });

    build.onLoad({ filter: /./, namespace: "unavailable" }, ({ path }) => ({
      contents: `throw new Error(${JSON.stringify(`${path} is not available in a task`)});`,
    }));
  },
};

/** @typedef {"plain" | "watched"} Promises Whether code gets the class of runtime/rejections.ts. */

export const WATCHED_CLASS = `globalThis[Symbol.for("${WATCHED_PROMISE}")]`;

/** @type {(kind: import("../layout.mjs").Program["kind"]) => Promises} */
export function promisesOf(kind) {
  return kind === "server" ? "plain" : "watched";
}

/** @param {string} key */
export function isBuiltinKey(key) {
  return BUILTINS.has(parseKey(key).module);
}

/** @param {string[]} keys */
export function usesAsyncHooks(keys) {
  return keys.some((key) => key.endsWith(":node:async_hooks"));
}

/**
 * @param {string} root
 * @param {string[]} imported The keys of all modules that a program imports, as link.mjs makes them.
 * @param {string} head What stands before the function, for a module or for `eval`.
 * @param {Promises} promises
 */
export async function bundleDependencies(root, imported, head, promises) {
  const keys = imported.filter((key) => !isBuiltinKey(key));
  const bundled = await bundle(root, optionsFor(root, keys)).catch(async (error) => {
    // esbuild does not report how it reached a file. To name the user's own dependency, try each one alone.
    for (const key of keys) await bundle(root, optionsFor(root, [key]), packageOf(key));
    throw error;
  });

  const { code, imports } = toFunction(bundled.code, "unchecked");
  const builtins = [...new Set([...imported.filter(isBuiltinKey), ...imports.keys()])].sort();
  const hasAsyncHooks = usesAsyncHooks(builtins);

  // A snapshot evaluates this module before the runtime, so the class is looked up when the function is called.
  const isWatched = promises === "watched";
  const callable = isWatched ? `(linker) => (Promise = ${WATCHED_CLASS}, ${code}(linker))` : code;
  const plain = { code: `${head} ${callable};`, sourceMap: bundled.sourceMap };
  const result = hasAsyncHooks || isWatched ? await withoutAwait(plain) : plain;

  return {
    code: isWatched ? `"use strict"; let Promise; ${result.code}` : result.code,
    positions: positionsOf(result.sourceMap, "lines"),
    notices: bundled.notices,
    builtins,
    hasAsyncHooks,
    readsLastMatch: READS_LAST_MATCH.test(code),
    files: Object.keys(bundled.inputs).map((file) => join(root, file)),
  };
}

/**
 * @param {string} root
 * @param {string[]} keys
 */
function optionsFor(root, keys) {
  const loaders = keys.map((key) => {
    const { kind, module } = parseKey(key);
    return `${JSON.stringify(key)}: () => ${kind}(${JSON.stringify(`./${module}`)}),`;
  });

  const contents = `__linker.provide({\n${loaders.join("\n")}\n});`;
  return { stdin: { contents, resolveDir: root, sourcefile: "<dependencies>" }, plugins: [linkBuiltins] };
}
