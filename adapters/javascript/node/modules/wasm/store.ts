// The values of JavaScript that belong to a store of the engine: imports, exports, buffers and references.

import { engine } from "../../core/index.ts";
import { classified } from "./errors.ts";

export interface Item {
  store: Store;
  id: number;
  kind: WasmKind;
  types: string;
}

const PAGE_BYTES = 65536;
/** A store searches for unused references after it has handed out this many, and as many as were in use. */
const FRESH_REFERENCES_MAX = 1024;
const NEEDS_CONVERSION = /[Irx]/;

/** What each exported function, memory, table and global stands for. */
export const items = new WeakMap<object, Item>();
export const prototypes: Partial<Record<WasmKind, object>> = {};

export class Store {
  readonly own = engine.newWasmStore();
  #objects: object[] = [];
  #imports: ((values: Loose[]) => WasmValue[])[] = [];
  #buffers = new Map<number, ArrayBuffer>();
  #references: unknown[] = [];
  #unused: number[] = [];
  #referencesLeft = FRESH_REFERENCES_MAX;
  #depth = 0;

  #dispatch: WasmDispatcher = (number, values) => {
    if (number >= 0) return this.#imports[number](values);

    for (const [id, { byteLength }] of this.#buffers)
      if (byteLength !== this.own.size(id) * PAGE_BYTES) this.detach(id);
    return [];
  };

  /** Returns the one object that stands for an item. */
  objectOf(id: number, given?: object): Loose {
    if (!this.#objects[id]) {
      const [kind, types] = this.own.describe(id);
      const object = given ?? (kind === "function" ? this.#exported(id, types) : Object.create(prototypes[kind]!));
      items.set(object, { store: this, id, kind, types });
      this.#objects[id] = object;
    }
    return this.#objects[id];
  }

  importFunction(callback: Callback, signature: string): number {
    const item = items.get(callback);
    if (item?.store === this) return item.id;

    const [parameters, results] = signature.split(":");
    const run = (values: Loose[]): WasmValue[] => {
      const returned: Loose = callback(...this.#allFromWasm(parameters, values));
      return this.#allToWasm(results, results.length > 1 ? [...returned] : [returned]);
    };
    return this.own.newFunction(signature, this.#imports.push(run) - 1);
  }

  instantiate(module: number, imports: number[]): [string, number][] {
    this.#depth++;
    try {
      return this.own.instantiate(module, imports, this.#dispatch);
    } catch (error) {
      throw classified(error);
    } finally {
      this.#depth--;
    }
  }

  bufferOf(id: number): ArrayBuffer {
    if (!this.#buffers.has(id)) {
      // Another buffer with these bytes would not be detached.
      const refusing = { value: (): never => refuse("cannot transfer the buffer of a WebAssembly.Memory") };
      const methods = { transfer: refusing, transferToFixedLength: refusing, transferToImmutable: refusing };
      this.#buffers.set(id, Object.defineProperties(this.own.view(id), methods));
    }
    return this.#buffers.get(id)!;
  }

  detach(id: number): void {
    const buffer = this.#buffers.get(id);
    if (buffer) this.own.detach(id, buffer);
    this.#buffers.delete(id);
  }

  toWasm(type: string, value: Loose): WasmValue {
    if (type === "I") return BigInt.asIntN(64, value);
    if (type !== "r" && type !== "x") return value;
    if (value === null) return undefined;

    if (type === "x") {
      const number = this.#unused.pop() ?? this.#references.length;
      this.#references[number] = value;
      this.#referencesLeft--;
      return number;
    }

    const item = items.get(value);
    if (item?.kind !== "function") refuse("the value must be null or a function of WebAssembly");
    if (item.store === this) return item.id;

    const id = this.importFunction(value, item.types);
    this.#objects[id] = value;
    return id;
  }

  fromWasm(type: string, value: Loose): unknown {
    if (type !== "r" && type !== "x") return value;
    if (value === undefined) return null;
    return type === "x" ? this.#references[value] : this.objectOf(value);
  }

  #exported(id: number, signature: string): Callback {
    const [parameters, results] = signature.split(":");
    const call = (...values: unknown[]): unknown => {
      if (this.#depth === 0 && this.#referencesLeft < 0) this.#sweep();

      this.#depth++;
      try {
        const returned = this.own.call(id, this.#allToWasm(parameters, values), this.#dispatch);
        this.#allFromWasm(results, returned);
        return results.length > 1 ? returned : returned[0];
      } catch (error) {
        throw classified(error);
      } finally {
        this.#depth--;
      }
    };
    return Object.defineProperty(call, "length", { value: parameters.length });
  }

  #allToWasm(types: string, values: Loose[]): WasmValue[] {
    if (NEEDS_CONVERSION.test(types))
      for (let at = 0; at < types.length; at++) values[at] = this.toWasm(types[at], values[at]);
    return values;
  }

  #allFromWasm(types: string, values: Loose[]): unknown[] {
    if (NEEDS_CONVERSION.test(types))
      for (let at = 0; at < types.length; at++) values[at] = this.fromWasm(types[at], values[at]);
    return values;
  }

  /** While no module runs, only tables and globals can have a reference. */
  #sweep(): void {
    const numbers = this.own.keptReferences();
    this.#referencesLeft = numbers ? FRESH_REFERENCES_MAX + numbers.length : Infinity;
    if (!numbers) return;

    const kept = new Set(numbers);
    this.#unused = [...this.#references.keys()].filter((number) => !kept.has(number));
    for (const number of this.#unused) this.#references[number] = undefined;
  }
}

function refuse(message: string): never {
  throw new TypeError(message);
}
