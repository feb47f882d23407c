// Runs esbuild on the code of a project, and turns its errors into messages for the user.

import * as esbuild from "esbuild";
import { adviceFor, canonical } from "./builtins.mjs";
import { Failure, Unsupported } from "./failure.mjs";

const ERRORS_SHOWN_MAX = 5;

/** The packages through which others load their native addon. */
const ADDON_LOADERS =
  /^(bindings|node-gyp-build(-optional-packages)?|(@mapbox\/)?node-pre-gyp|@neon-rs\/load)$|\.node$/;

/** @type {esbuild.Plugin} */
const refuseImpossible = {
  name: "refuse-impossible",
  setup(build) {
    const refuse = (/** @type {RegExp} */ filter, /** @type {string} */ detail) =>
      build.onResolve({ filter }, () => ({ errors: [{ text: "impossible", detail }] }));

    refuse(ADDON_LOADERS, "a native addon");
    refuse(/\.wasm(\?\w+)?$/, "a WebAssembly module");
    // Drivers import this module on demand, but cannot work without it.
    refuse(/^cloudflare:sockets$/, "cloudflare:sockets");
  },
};

/**
 * @param {string} root
 * @param {esbuild.BuildOptions & { plugins: esbuild.Plugin[] }} options
 * @param {string} [owner] The package that the user has imported, if the bundle has only one.
 */
export async function bundle(root, options, owner) {
  try {
    const { outputFiles, metafile } = await esbuild.build({
      // A task is most like an edge runtime: it has fetch, but no sockets and no DOM.
      platform: "browser",
      conditions: ["workerd", "worker", "module"],
      format: "esm",
      target: "es2024",
      loader: { ".html": "text", ".css": "text", ".svg": "text", ".sql": "text", ".md": "text", ".bin": "binary" },
      // For a browser, esbuild would replace NODE_ENV with a constant.
      define: {
        "process.env.NODE_ENV": "process.env.NODE_ENV",
        "import.meta": "__meta",
        "require.main": "__main",
        __dirname: "__meta.dirname",
        __filename: "__meta.filename",
      },

      absWorkingDir: root,
      outfile: "bundle.js",
      sourcemap: "external",
      sourcesContent: false,
      legalComments: "external",
      logLevel: "silent",
      bundle: true,
      ...options,
      plugins: [...options.plugins, refuseImpossible],
      metafile: true,
      write: false,
    });

    return { ...outputsOf(outputFiles), inputs: metafile.inputs };
  } catch (error) {
    const { errors } = /** @type {Partial<esbuild.BuildFailure>} */ (error);
    throw errors ? failureOf(errors, owner) : error;
  }
}

/**
 * The notices are the comments that name a copyright or a licence.
 *
 * @param {esbuild.OutputFile[]} files
 */
export function outputsOf(files) {
  const text = (/** @type {string} */ end) => files.find((file) => file.path.endsWith(end))?.text ?? "";
  return { code: text(".js"), sourceMap: text(".map"), notices: text(".LEGAL.txt") };
}

/** @param {string} path */
export function packageOf(path) {
  return /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1];
}

/**
 * @param {esbuild.Message[]} errors
 * @param {string} [owner]
 */
function failureOf(errors, owner) {
  const impossible = errors.map((error) => describeImpossible(error, owner)).filter((line) => line !== undefined);
  if (impossible.length > 0) return new Unsupported(impossible.find((line) => line.includes("addon")) ?? impossible[0]);

  const described = errors.slice(0, ERRORS_SHOWN_MAX).map(({ text, location }) => {
    const message = text.replace(
      /^Could not resolve (".*")$/,
      "cannot find $1: check the path, or add the package to package.json",
    );
    if (!location || location.namespace || location.file.startsWith("<")) return message;

    const { file, line, column, lineText } = location;
    return `${file}:${line}:${column + 1}: ${message}\n    ${lineText.trim().slice(0, 200)}`;
  });
  return new Failure(described.join("\nerror: "));
}

/**
 * Describes an import that can never work.
 *
 * @param {esbuild.Message} message
 * @param {string} [owner]
 */
function describeImpossible({ text, detail, location }, owner) {
  const module = canonical(/^Could not resolve "(.*)"$/.exec(text)?.[1] ?? "");
  const needed = text === "impossible" ? detail : /^(node|bun|cloudflare):|^bun$/.test(module) && module;
  if (!needed || !location) return undefined;

  const name = packageOf(location.file);
  const importer = name ? `the package ${owner ?? name}` : `${location.file}:${location.line}`;
  const through = name && owner && name !== owner ? ` (through ${name})` : "";
  return `${importer} needs ${needed}${through}, which is not available in a task: ${adviceFor(needed, owner ?? name)}`;
}
