// Bundles the user's own modules for one program. Each edit repeats only this step.

import { readFileSync, realpathSync } from "node:fs";
import { extname, isAbsolute, posix, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import * as esbuild from "esbuild";
import { PROJECT_FOLDER } from "../layout.mjs";
import { ADAPTER, BUILTINS, canonical } from "./builtins.mjs";
import { bundle } from "./bundler.mjs";
import { Unsupported } from "./failure.mjs";
import { keyOf, linked, parseKey, toFunction } from "./link.mjs";
import { withTracing } from "./tracing.mjs";

const CODE_FILE = /\.[cm]?[jt]sx?$/;

/**
 * @param {import("./project.mjs").Project} project
 * @param {string} entry
 */
export async function bundleApplication({ root, dependencies }, entry) {
  const contents = `import * as entry from ${JSON.stringify(`./${entry}`)}; __linker.finish(entry);`;
  const bundled = await bundle(root, {
    stdin: { contents, resolveDir: root, sourcefile: "<entry>" },
    plugins: [linkDependencies(root), locateModules(root, entry)],
    // The settings in a tsconfig.json take precedence.
    jsx: "automatic",
    jsxImportSource: dependencies.hono && !dependencies.react ? "hono/jsx" : undefined,
  });

  const traced = withTracing(bundled);
  const { code, imports } = toFunction(traced.code, "checked");
  await checkBuiltinNames(imports);

  return {
    code: `"use strict"; ${code}`,
    sourceMap: traced.sourceMap,
    notices: bundled.notices,
    imports: [...imports.keys()].sort(),
    servesFiles: [...imports.values()].some((names) => names.includes("serveStatic")),
    files: Object.keys(bundled.inputs).map((input) => resolve(root, input.replace(/\?\w+$/, ""))),
  };
}

/**
 * Leaves the built-in modules and all code in node_modules to the snapshot.
 *
 * @param {string} root
 * @returns {esbuild.Plugin}
 */
function linkDependencies(root) {
  return {
    name: "link-dependencies",
    setup(build) {
      build.onResolve({ filter: /^[^.]|node_modules/ }, async ({ path, kind, importer, resolveDir, pluginData }) => {
        if (pluginData === "inner") return undefined;
        if (BUILTINS.has(canonical(path))) return linked(keyOf(kind, canonical(path)));

        const found = await build.resolve(path, { kind, importer, resolveDir, pluginData: "inner" });
        const file = isAbsolute(found.path) ? relative(root, found.path) : "";
        const isDependency = file.split("/").includes("node_modules") && CODE_FILE.test(file);
        return isDependency ? linked(keyOf(kind, file)) : undefined;
      });
    },
  };
}

/**
 * Gives each module that asks for it the path that it would have in /app, and says whether it is the main one.
 *
 * @param {string} root
 * @param {string} entry
 * @returns {esbuild.Plugin}
 */
function locateModules(root, entry) {
  const main = realpathSync(resolve(root, entry));
  return {
    name: "locate-modules",
    setup(build) {
      build.onLoad({ filter: CODE_FILE, namespace: "file" }, ({ path, suffix }) => {
        const text = readFileSync(path, "utf8").replace(/^\uFEFF/, "");
        if (suffix === "?raw") return { contents: text, loader: "text" };

        const loader = /** @type {esbuild.Loader} */ (extname(path).replace(/^\.[cm]?/, ""));
        const isMain = path === main;
        let head = "";
        if (/import\.meta|__dirname|__filename/.test(text)) {
          const filename = posix.join(PROJECT_FOLDER, isMain ? entry : relative(root, path));
          const meta = { url: pathToFileURL(filename), filename, dirname: posix.dirname(filename), main: isMain };
          head += `var __meta = { ...${JSON.stringify(meta)}, env: process.env }; `;
        }
        if (/\b(require\.main|module\.parent)\b/.test(text)) {
          // TypeScript can use `module` beside `import`.
          if (!/\bmodule\.exports\b/.test(text)) head += "var module = {}; ";
          head += isMain ? "var __main = module; " : "module.parent = {}; ";
        }
        return { contents: head + text.replace(/^#!/, "//"), loader };
      });
    },
  };
}

/**
 * Refuses the functions that a module of the runtime lacks, such as those of node:fs that write.
 *
 * @param {Map<string, string[]>} imports
 */
async function checkBuiltinNames(imports) {
  for (const [key, names] of imports) {
    const { module } = parseKey(key);
    const source = BUILTINS.get(module);
    if (!source?.startsWith("./") || module === "node:util") continue;

    const { metafile } = await esbuild.build({
      absWorkingDir: ADAPTER,
      entryPoints: [source],
      format: "esm",
      metafile: true,
      write: false,
    });
    const { exports } = Object.values(metafile.outputs)[0];
    const missing = names.find((name) => !exports.includes(name));
    if (missing) {
      const offered = exports.filter((name) => name !== "default").join(", ");
      throw new Unsupported(`'${missing}' of ${module} is not available in a task: the module offers ${offered}`);
    }
  }
}
