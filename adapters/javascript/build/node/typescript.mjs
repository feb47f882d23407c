// Compiles the TypeScript of a project, with the settings of its tsconfig.json.

import { createRequire } from "node:module";
import { dirname as dirnameOnDisk } from "node:path";
import { decode } from "@jridgewell/sourcemap-codec";
import * as esbuild from "esbuild";
import { createPathsMatcher, parseTsconfig } from "get-tsconfig";
import { LOADERS } from "../../node/manifest.mjs";
import { dirname, join } from "../../node/resolver.mjs";

/**
 * @typedef {import("./root.mjs").Root} Root
 * @typedef {import("get-tsconfig").TsConfigResult} Settings
 * @typedef {{ code: string, map: string }} Output
 */

const DECORATOR = /^\s*@\w/m;
/** The options that only choose the format of modules, or where types are. */
const HARMLESS_OPTION = /^(module(Resolution)?|target|lib|types|typeRoots|esModuleInterop)$/;

export class Compiler {
  /** The code of each module, and the line in the source of each of its lines. @type {Map<string, [string, string]>} */
  outputs = new Map();
  /** @type {Map<string, string>} */
  errors = new Map();
  /** For each module, the file that `paths` or `baseUrl` gives a specifier. @type {Record<string, Record<string, string>>} */
  aliases = {};
  #root;
  #sources;
  /** By folder. @type {Map<string, Settings | undefined>} */
  #settings = new Map();
  /** @type {Map<Settings, any>} */
  #programs = new Map();

  /** @param {Root} root @param {string[]} sources */
  constructor(root, sources) {
    this.#root = root;
    this.#sources = sources;
  }

  async compile() {
    await Promise.all(this.#sources.map((path) => this.#compile(path)));
  }

  /**
   * Returns the specifier itself if it is no alias.
   *
   * @param {string} specifier
   * @param {string} importer
   */
  unalias(specifier, importer) {
    const settings = this.outputs.has(importer) && !/^[./]/.test(specifier) && this.#settingsFor(dirname(importer));
    const candidates = (settings && createPathsMatcher(settings)?.(specifier)) || [];
    const [file] = candidates.flatMap((it) => this.#root.tryResolve(this.#root.inTask(it), "/", "require") ?? []);
    if (file) (this.aliases[importer] ??= {})[specifier] = file;
    return file ?? specifier;
  }

  /** Names the settings for ts-node that would change what runs. */
  notes() {
    return [...new Set(this.#settings.values())].flatMap((settings) => {
      if (!settings) return [];

      const { require: modules = [], compilerOptions = {} } = /** @type {any} */ (settings.config)["ts-node"] ?? {};
      const ignored = [
        ...[modules].flat().flatMap((name) => (LOADERS.test(name) ? [] : `require ${name}`)),
        ...Object.keys(compilerOptions ?? {}).filter((name) => !HARMLESS_OPTION.test(name)),
      ];
      const file = this.#root.inTask(settings.path);
      return ignored.length > 0 ? `the section ts-node of ${file} has no effect: ${ignored.join(", ")}` : [];
    });
  }

  /** @param {string} path */
  async #compile(path) {
    try {
      const [source, settings] = [this.#root.text(path), this.#settingsFor(dirname(path))];
      const needsTypes = settings?.config.compilerOptions?.emitDecoratorMetadata && DECORATOR.test(source);
      const { code, map } = needsTypes ? this.#emit(path, settings) : await this.#strip(path, source, settings);

      const lines = decode(JSON.parse(map).mappings).map(([first]) => (first?.[2] === undefined ? "" : first[2] + 1));
      this.outputs.set(path, [code, lines.join(",")]);
    } catch (error) {
      const { errors, message } = /** @type {any} */ (error);
      const [{ text, location }] = errors ?? [{ text: message.replaceAll(this.#root.onDisk(""), "") }];
      this.errors.set(path, `${path}:${location?.line ?? 1}: ${text}`);
    }
  }

  /** @type {(path: string, source: string, settings?: Settings) => Promise<Output>} */
  #strip(path, source, settings) {
    return esbuild.transform(source, {
      loader: path.endsWith(".jsx") ? "jsx" : path.endsWith("x") ? "tsx" : "ts",
      format: this.#isModule(path) ? "esm" : "cjs",
      platform: "node",
      target: "es2024",
      tsconfigRaw: JSON.stringify({ compilerOptions: settings?.config.compilerOptions }),
      sourcefile: path,
      sourcemap: "external",
      sourcesContent: false,
      logLevel: "silent",
    });
  }

  /**
   * The metadata of decorators has types, which only the project's own compiler knows.
   *
   * @type {(path: string, settings: Settings) => Output}
   */
  #emit(path, settings) {
    if (!this.#programs.has(settings)) this.#programs.set(settings, this.#programOf(path, settings));
    const program = this.#programs.get(settings);

    const output = { code: "", map: "" };
    const write = (/** @type {string} */ name, /** @type {string} */ text) =>
      (output[name.endsWith(".map") ? "map" : "code"] = text);
    const file = program.getSourceFile(this.#root.onDisk(path));
    const [mistake] = program.getSyntacticDiagnostics(file);
    if (mistake) {
      const line = file.getLineAndCharacterOfPosition(mistake.start).line + 1;
      throw { errors: [{ text: mistake.messageText, location: { line } }] };
    }
    program.emit(file, write);
    return output;
  }

  /** @type {(path: string, settings: Settings) => unknown} */
  #programOf(path, settings) {
    const entry = this.#root.tryResolve("typescript", dirname(path), "require");
    const ts = entry && createRequire(import.meta.url)(this.#root.onDisk(entry));
    if (!ts?.createProgram) {
      throw new Error(
        "emitDecoratorMetadata needs TypeScript 6 or older: install it, or build with tsc, and run its output",
      );
    }

    const { module = "", outFile: _, ...others } = settings.config.compilerOptions ?? {};
    const overrides = {
      module: /^node/i.test(module) ? module : this.#isModule(path) ? "esnext" : "commonjs",
      sourceMap: true,
      inlineSourceMap: false,
      noEmit: false,
      noEmitOnError: false,
      declaration: false,
      declarationMap: false,
      emitDeclarationOnly: false,
      composite: false,
    };
    const { options } = ts.convertCompilerOptionsFromJson({ ...others, ...overrides }, dirnameOnDisk(settings.path));
    return ts.createProgram(
      this.#sources.map((it) => this.#root.onDisk(it)),
      options,
    );
  }

  /** @param {string} path */
  #isModule(path) {
    return this.#root.resolver.formatOf(path) === "module";
  }

  /** @type {(folder: string) => Settings | undefined} */
  #settingsFor(folder) {
    if (this.#settings.has(folder)) return this.#settings.get(folder);

    const file = join(folder, "tsconfig.json");
    const path = this.#root.onDisk(file);
    const outer = () => (folder === "/" ? undefined : this.#settingsFor(dirname(folder)));
    const settings = this.#root.kind(file) === "file" ? { path, config: parseTsconfig(path) } : outer();
    this.#settings.set(folder, settings);
    return settings;
  }
}
