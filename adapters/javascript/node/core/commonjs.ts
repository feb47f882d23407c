// `require`, and the class Module with the members that packages replace.

import { ADDONS, LOADERS, REPLACED } from "../manifest.mjs";
import { dirname, searchPath } from "../resolver.mjs";
import { builtin, builtinName } from "./builtins.ts";
import { kindOfBytecode, takeBytecode } from "./bytecode.ts";
import { engine } from "./engine.ts";
import { coded, invalidType } from "./errors.ts";
import { requireModule } from "./esm.ts";
import { absolute, hostPath, manifest, readText, resolver, unalias } from "./files.ts";
import { process } from "./process.ts";
import { sourceOf } from "./sources.ts";

type Options = { paths?: string[] };

/** The result of each specifier in each folder. */
const resolved = new Map<string, string>();
/** The packages whose absence the log has reported. */
const reported = new Set<string>();
/** The name of a package with compiled code for one kind of machine. */
const FOR_MACHINE = /\b(linux|linuxmusl|darwin)\b/;

export class Module {
  static _cache: Record<string, Module> = Object.create(null);
  static _extensions: Record<string, (module: Module, filename: string) => void> = {
    ".js": loadScript,
    ".json": (module, filename) => (module.exports = parseJson(filename)),
    ".node": (_, filename) => process.dlopen(undefined, filename),
  };
  static _nodeModulePaths = (folder: string): string[] => searchPath(absolute(folder));
  static wrap = (source: string): string =>
    `(function (exports, require, module, __filename, __dirname) {${source}\n})`;

  id: string;
  path: string;
  filename: string;
  parent: Module | null | undefined;
  exports: Loose = {};
  loaded = false;
  children: Module[] = [];
  paths: string[] = [];

  constructor(id = "", parent?: Module | null) {
    this.id = this.filename = id;
    this.path = dirname(id);
    Object.defineProperty(this, "parent", { value: parent, writable: true, enumerable: false });
    parent?.children?.push(this);
  }

  static _resolveFilename(request: string, parent?: Module | null, _isMain?: boolean, options?: Options): string {
    if (builtinName(request)) return request;
    if (parent) request = unalias(request, parent.filename);

    const own = parent?.filename ? dirname(parent.filename) : absolute(".");
    for (const folder of options?.paths?.map(absolute) ?? [own]) {
      const key = `${folder}\0${request}`;
      const found = resolved.get(key) ?? resolver.resolve(request, folder, "require");
      if (!found) continue;

      resolved.set(key, found);
      return found;
    }
    throw notFound("MODULE_NOT_FOUND", request, parent?.filename);
  }

  static _load(request: string, parent?: Module | null, isMain?: boolean): Loose {
    const name = builtinName(request) ?? replacementOf(request, parent?.filename);
    if (name) return builtin(name);

    const filename = Module._resolveFilename(request, parent, isMain);
    if (Module._cache[filename]) return Module._cache[filename].exports;

    const module = (Module._cache[filename] = new Module(filename, parent));
    if (isMain) [process.mainModule, module.id] = [module, "."];
    try {
      module.load(filename);
    } finally {
      if (!module.loaded) delete Module._cache[filename];
    }
    return module.exports;
  }

  load(filename: string): void {
    this.filename = filename;
    this.paths = searchPath(dirname(filename));
    const handler = Module._extensions[filename.slice(filename.lastIndexOf("."))] ?? Module._extensions[".js"];
    handler(this, filename);
    this.loaded = true;
  }

  require(request: string): Loose {
    if (typeof request !== "string") throw invalidType("id", "of type string", request);
    return Module._load(request, this, false);
  }

  _compile(source: string, filename: string): unknown {
    const script = compile(source, filename);
    if (!script) return (this.exports = requireModule(filename));
    return runScript(script, this, filename);
  }
}

const { wrap } = Module;
const { _compile } = Module.prototype;

/** A package that replaces these members wants the source. */
function loadScript(module: Module, filename: string): void {
  const kind = Module.wrap === wrap && module._compile === _compile && kindOfBytecode(filename);
  if (kind === "script") runScript(engine.runBytecode(takeBytecode(filename)), module, filename);
  else if (kind === "module") module.exports = requireModule(filename);
  else module._compile(sourceOf(filename), filename);
}

function runScript(script: Callback, module: Module, filename: string): unknown {
  return script.call(module.exports, module.exports, requireOf(module), module, filename, dirname(filename));
}

/** Returns nothing for an ECMAScript module. */
export function compile(source: string, filename: string): Callback | undefined {
  const format = resolver.formatOf(absolute(filename));
  if (format === "module") return undefined;

  try {
    return engine.evaluate(Module.wrap(source), filename);
  } catch (error) {
    if (!format && error instanceof SyntaxError && /\b(import|export|await)\b/.test(source)) return undefined;
    throw error;
  }
}

export function createRequire(file: string | URL): NodeJS.Require {
  const path = `${file}`.startsWith("file:") ? decodeURIComponent(`${file}`.slice("file://".length)) : `${file}`;
  return requireOf(new Module(path.endsWith("/") ? `${path}index.js` : path));
}

/** Returns the script of the runtime that takes the place of a package, or of its native addon. */
export function replacementOf(request: string, importer?: string): string | undefined {
  if (LOADERS.test(request)) return "internal/loader";
  if (REPLACED.includes(request)) return `internal/${request}`;
  for (const [name, loaders] of ADDONS) {
    if (loaders.includes(request) && importer?.includes(`/node_modules/${name}/`)) return `internal/${name}`;
  }
  return undefined;
}

export function notFound(code: string, request: string, importer?: string): Error {
  const name = /^(@[^/]*\/)?[^/]*/.exec(request)?.[0] ?? "";
  const reason = manifest.leftOut.includes(name)
    ? `: the image lacks it, because only development seemed to need it; move it to "dependencies" in package.json`
    : "";
  // The caller may catch the error, and continue without the package.
  if (reason && !reported.has(name) && !FOR_MACHINE.test(name)) {
    reported.add(name);
    console.error(`minicloud: ${importer ?? "the program"} asks for the package ${name}${reason}`);
  }

  const error = coded(
    code,
    `Cannot find module '${request}'${reason}${importer ? `\nRequire stack:\n- ${importer}` : ""}`,
  );
  return Object.assign(error, { requireStack: importer ? [importer] : [] });
}

function requireOf(module: Module): NodeJS.Require {
  const resolve = (request: string, options?: Options): string =>
    Module._resolveFilename(request, module, false, options);
  resolve.paths = (request: string): string[] | null => (builtinName(request) ? null : searchPath(module.path));

  const require = (request: string): unknown => module.require(request);
  const members = { resolve, main: process.mainModule, cache: Module._cache, extensions: Module._extensions };
  return Object.assign(require, members) as Loose;
}

function parseJson(filename: string): unknown {
  const text = readText(hostPath(filename));
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new SyntaxError(`${filename}: ${(error as Error).message}`);
  }
}
