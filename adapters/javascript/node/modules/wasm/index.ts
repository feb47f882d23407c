// The global WebAssembly, on the interpreter of the engine.

import { engine } from "../../core/index.ts";
import { checked, CompileError, LinkError, RuntimeError } from "./errors.ts";
import { Global, Memory, Table } from "./items.ts";
import { items, Store } from "./store.ts";

type Source = ArrayBuffer | ArrayBufferView;
type Imports = Record<string, Record<string, Loose>>;

const compiled = new WeakMap<object, EngineModule>();

class Module {
  constructor(source: Source) {
    const bytes = bytesOf(source);
    compiled.set(
      this,
      checked(() => engine.compileWasm(bytes)),
    );
  }

  get [Symbol.toStringTag](): string {
    return "WebAssembly.Module";
  }

  static imports(of: Module): object[] {
    return compiledOf(of).imports.map(([module, name, kind]) => ({ module, name, kind }));
  }

  static exports(of: Module): object[] {
    return compiledOf(of).exports.map(([name, kind]) => ({ name, kind }));
  }

  static customSections(of: Module, name: string): ArrayBufferLike[] {
    return engine.wasmSections(compiledOf(of).id, `${name}`).map((bytes) => bytes.buffer);
  }
}

class Instance {
  #exports: object;

  constructor(module: Module, given?: Imports) {
    const { id, imports } = compiledOf(module);
    const values = imports.map(([from, name]) => {
      const all = given?.[from];
      if (Object(all) !== all) throw new TypeError(`the imports have no module "${from}"`);
      return all![name];
    });

    // An instance with a store of its own is freed with its last export.
    const stores = values.map((value) => (typeof value === "function" ? undefined : items.get(value)?.store));
    const store = stores.find((it) => it) ?? new Store();
    const ids = imports.map((wanted, index) => link(store, wanted, values[index]));
    const exports = store.instantiate(id, ids).map(([name, item]) => [name, store.objectOf(item)]);
    this.#exports = Object.freeze(Object.setPrototypeOf(Object.fromEntries(exports), null));
  }

  get exports(): object {
    return this.#exports;
  }
}

export const WebAssembly = {
  CompileError,
  Global,
  Instance,
  LinkError,
  Memory,
  Module,
  RuntimeError,
  Table,
  compile,
  instantiate,
  validate: (source: Source): boolean => engine.validateWasm(bytesOf(source)),
  compileStreaming: async (response: Loose): Promise<Module> => compile(await (await response).arrayBuffer()),
  instantiateStreaming: async (response: Loose, imports?: Imports): Promise<object> =>
    instantiate(await (await response).arrayBuffer(), imports),
};

async function compile(source: Source): Promise<Module> {
  return new Module(source);
}

async function instantiate(source: Source | Module, imports?: Imports): Promise<object> {
  if (source instanceof Module) return new Instance(source, imports);

  const module = await compile(source);
  return { module, instance: new Instance(module, imports) };
}

function link(store: Store, [from, name, kind, types]: EngineModule["imports"][number], value: Loose): number {
  if (kind === "function" && typeof value === "function") return store.importFunction(value, types);

  const item = items.get(value);
  if (item?.kind === kind) {
    if (item.store === store) return item.id;
    throw new LinkError(`cannot import "${from}" "${name}" in a task: another import belongs to another instance`);
  }

  const isPlain = "rx".includes(types) || typeof value === (types === "I" ? "bigint" : "number");
  if (kind === "global" && isPlain) return store.own.newGlobal(types, false, store.toWasm(types, value));
  throw new LinkError(`the import "${from}" "${name}" must be a ${kind}`);
}

function compiledOf(module: Module): EngineModule {
  const found = compiled.get(module);
  if (!found) throw new TypeError("the argument must be a WebAssembly.Module");
  return found;
}

function bytesOf(source: Source): Uint8Array {
  if (ArrayBuffer.isView(source)) return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
  if (source instanceof ArrayBuffer) return new Uint8Array(source);
  throw new TypeError("the argument must be a buffer");
}
