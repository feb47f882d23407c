// Bundles the runtime: the web platform, the HTTP server, and the built-in modules that a project imports.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as esbuild from "esbuild";
import { DEPENDENCY_MODULE } from "../layout.mjs";
import { ADAPTER, BUILTINS, canonical } from "./builtins.mjs";
import { outputsOf } from "./bundler.mjs";
import { parseKey } from "./link.mjs";

/** What the libraries of the runtime get instead of the modules that they name. */
const REPLACEMENTS = new Map([
  ["process/", "./runtime/node/process.ts"],
  ["tr46", "./runtime/web/idna.ts"],
  // Without the tables of the legacy encodings of East Asia.
  ["@exodus/bytes/encoding.js", "@exodus/bytes/encoding-lite.js"],
]);

/** @type {esbuild.Plugin} */
const provideModules = {
  name: "provide-modules",
  setup(build) {
    build.onResolve({ filter: /^[^.]/ }, ({ path, kind }) => {
      const source = REPLACEMENTS.get(path) ?? BUILTINS.get(canonical(path));
      return source ? build.resolve(source, { kind, resolveDir: ADAPTER }) : undefined;
    });

    // A large table is much smaller as a text than as bytecode.
    build.onLoad({ filter: /\.json$/ }, ({ path }) => ({
      contents: `module.exports = JSON.parse(${JSON.stringify(readFileSync(path, "utf8"))});`,
    }));
  },
};

/**
 * Returns the main module of the snapshot.
 *
 * @param {string[]} keys The keys of the built-in modules, as link.mjs makes them.
 */
export async function bundleRuntime(keys) {
  const loaders = keys.map((key) => {
    const { kind, module } = parseKey(key);
    return `${JSON.stringify(key)}: () => as.${kind}(require(${JSON.stringify(BUILTINS.get(module))})),`;
  });

  // In Node.js, `require` returns what `import` calls the default export.
  const contents = `
    import dependencies from "./${DEPENDENCY_MODULE}";
    import { link } from "./runtime/main.ts";
    export { handler, prepare, start } from "./runtime/main.ts";
    const as = {
      import: (module) => (module.__esModule && "default" in module ? module : { ...module, default: module }),
      require: (module) => (module.__esModule && module.default) || module,
    };
    link({ ${loaders.join("\n")} }, dependencies);`;

  const { outputFiles, metafile } = await esbuild.build({
    stdin: { contents, resolveDir: ADAPTER },
    plugins: [provideModules],
    absWorkingDir: ADAPTER,
    external: ["wasi:*", "minicloud:*", `./${DEPENDENCY_MODULE}`],
    platform: "neutral",
    mainFields: ["module", "main"],
    format: "esm",
    target: "es2024",
    // The engine keeps the text of each function, so a shorter text saves memory.
    minifyWhitespace: true,
    minifySyntax: true,
    outfile: "runtime.js",
    legalComments: "external",
    logLevel: "silent",
    bundle: true,
    metafile: true,
    write: false,
  });

  const { code, notices } = outputsOf(outputFiles);
  return { code, notices, files: Object.keys(metafile.inputs).map((file) => join(ADAPTER, file)) };
}
