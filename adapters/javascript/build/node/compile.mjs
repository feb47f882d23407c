// Changes the modules that the engine cannot run as they are: TypeScript, and each `await` for AsyncLocalStorage.

import { decode } from "@jridgewell/sourcemap-codec";
import { parse } from "acorn";
import { simple } from "acorn-walk";
import * as esbuild from "esbuild";
import { parse as parseWithComments } from "jsonc-parser";
import { CARRY, CARRY_EACH } from "../../node/manifest.mjs";
import { dirname, join } from "../../node/resolver.mjs";

/**
 * Returns the code, and the line in the source of each of its lines.
 *
 * @param {import("./root.mjs").Root} root
 * @param {string} path
 */
export async function compileTypeScript(root, path) {
  const isModule = root.resolver.formatOf(path) === "module";
  const [source, compilerOptions] = [root.text(path), compilerOptionsFor(root, dirname(path))];
  if (compilerOptions.emitDecoratorMetadata && /^\s*@\w/m.test(source)) {
    throw new Error("emitDecoratorMetadata needs the compiler of TypeScript: build with tsc, and run its output");
  }

  const { code, map } = await esbuild.transform(source, {
    loader: path.endsWith(".jsx") ? "jsx" : path.endsWith("x") ? "tsx" : "ts",
    format: isModule ? "esm" : "cjs",
    platform: "node",
    target: "es2024",
    tsconfigRaw: { compilerOptions },
    sourcefile: path,
    sourcemap: "external",
    sourcesContent: false,
    logLevel: "silent",
  });

  const lines = decode(JSON.parse(map).mappings).map(([first]) => (first?.[2] === undefined ? "" : first[2] + 1));
  return { code, lines: lines.join(",") };
}

/**
 * Returns nothing if the code needs no change. All lines keep their numbers.
 *
 * @param {string} code
 */
export function carryContext(code) {
  const program = /\bawait\b/.test(code) && (parseAs(code, "module") ?? parseAs(code, "script"));
  if (!program) return undefined;

  /** @type {[number, string][]} */
  const insertions = [];
  /** @type {(name: string, start: number, end: number) => void} */
  const wrap = (name, start, end) => void insertions.push([start, ` ${name}((`], [end, "))"]);
  simple(program, {
    AwaitExpression: ({ start, end }) => wrap(CARRY, start + "await".length, end),
    ForOfStatement: (loop) => loop.await && wrap(CARRY_EACH, loop.right.start, loop.right.end),
  });

  let [changed, done] = ["", 0];
  for (const [position, text] of insertions.sort((a, b) => a[0] - b[0])) {
    [changed, done] = [changed + code.slice(done, position) + text, position];
  }
  return insertions.length > 0 ? changed + code.slice(done) : undefined;
}

/** @type {(code: string, sourceType: "module" | "script") => import("acorn").Program | undefined} */
function parseAs(code, sourceType) {
  try {
    return parse(code, { ecmaVersion: "latest", sourceType, allowReturnOutsideFunction: true });
  } catch {
    return undefined;
  }
}

/** @type {(root: import("./root.mjs").Root, folder: string) => Record<string, any>} */
function compilerOptionsFor(root, folder) {
  const path = join(folder, "tsconfig.json");
  if (root.kind(path) === "file") return parseWithComments(root.text(path))?.compilerOptions ?? {};
  return folder === "/" ? {} : compilerOptionsFor(root, dirname(folder));
}
