// Tells the engine which ECMAScript module a name means. A module of another kind gets a small one around it.
//
// The name of a module is `node:` with that of a script of the runtime, or an absolute path with its query.

import { dirname } from "../resolver.mjs";
import { builtin, builtinName } from "./builtins.ts";
import { kindOfBytecode, takeBytecode } from "./bytecode.ts";
import { compile, Module, notFound, replacementOf } from "./commonjs.ts";
import { engine } from "./engine.ts";
import { coded } from "./errors.ts";
import { manifest, resolver, unalias, working } from "./files.ts";
import { throwIfRejected } from "./loop.ts";
import { process } from "./process.ts";
import { sourceOf } from "./sources.ts";

/** Through this global, a module that `require` has made returns what it has imported. */
const RECEIVE = Symbol.for("minicloud.receive");

let requireCount = 0;

/** The engine loads the imports of a module that it only compiles. They are empty then. */
export const linking = { isOff: false };

export function resolve(specifier: string, importer: string): string {
  if (linking.isOff) return "node:internal/empty";

  const name = builtinName(specifier) ?? replacementOf(specifier);
  if (name) return `node:${name}`;

  const [, path, query] = /^(.[^?]*)(.*)$/s.exec(unalias(specifier, importer)) ?? ["", "", ""];
  const wanted = path.startsWith("file:") ? decodeURIComponent(path.replace(/^file:(\/\/)?/, "")) : path;
  const found = resolver.resolve(wanted, importer[0] === "/" ? dirname(pathOf(importer)) : working.folder, "import");
  if (!found) throw notFound("ERR_MODULE_NOT_FOUND", specifier, importer);
  return found + query;
}

export function load(name: string): string | Uint8Array {
  if (linking.isOff) return "";
  if (kindOfBytecode(name) === "module") return takeBytecode(name);
  if (name.startsWith("node:")) return wrapper(Object.keys(builtin(name)));

  const path = pathOf(name);
  if (resolver.formatOf(path) === "json") return wrapper([]);
  if (isModule(path)) return sourceOf(path);

  // The build knows the names of each module that it has seen imported. Any other one must run early to show them.
  return wrapper(manifest.exports[path] ?? Object.keys(Module._load(path) ?? {}));
}

export function describe(name: string, meta: object): void {
  const path = pathOf(name);
  Object.assign(meta, {
    url: urlOf(path) + name.slice(path.length),
    filename: path,
    dirname: dirname(path),
    main: path === process.argv[1],
    resolve: (specifier: string): string => urlOf(resolve(specifier, name)),
  });
  Object.defineProperty(meta, "load", { value: () => (name[0] === "/" ? Module._load(path) : builtin(name)) });
}

export function isModule(path: string): boolean {
  const format = resolver.formatOf(path) ?? kindOfBytecode(path);
  if (format) return format === "module";

  const source = sourceOf(path);
  return /^\s*(import|export)\b|\bawait\b|\bimport\.meta\b/m.test(source) && !compile(source, path);
}

export function importModule(specifier: string): Promise<unknown> {
  return engine.evaluateModule(`import ${JSON.stringify(specifier)};`, `node:internal/import-${++requireCount}`);
}

export function requireModule(path: string): unknown {
  let imported: Loose;
  const before = Reflect.get(globalThis, RECEIVE);
  Reflect.set(globalThis, RECEIVE, (namespace: unknown) => (imported = namespace));
  try {
    const source = `import * as all from ${JSON.stringify(path)}; globalThis[Symbol.for("${RECEIVE.description}")]?.(all);`;
    const evaluation = engine.evaluateModule(source, `node:internal/require-${++requireCount}`);
    throwIfRejected(evaluation);
  } finally {
    Reflect.set(globalThis, RECEIVE, before);
  }

  if (!imported) throw coded("ERR_REQUIRE_ASYNC_MODULE", `${path} has a top-level await: load it with import()`);
  if ("module.exports" in imported) return imported["module.exports"];
  if (!("default" in imported) || "__esModule" in imported) return imported;

  const members = Object.keys(imported).map((key) => [key, { get: () => imported[key], enumerable: true }]);
  return Object.create(null, { ...Object.fromEntries(members), __esModule: { value: true } });
}

function wrapper(names: string[]): string {
  const named = names
    .filter((name) => name !== "default" && name.isWellFormed())
    .map(
      (name, index) =>
        `const _${index} = all?.[${JSON.stringify(name)}]; export { _${index} as ${JSON.stringify(name)} };`,
    );
  return `const all = import.meta.load(); export default all; ${named.join("")}`;
}

function pathOf(name: string): string {
  return name.split("?")[0];
}

function urlOf(name: string): string {
  return name[0] === "/" ? `file://${encodeURI(name).replaceAll("#", "%23")}` : name;
}
