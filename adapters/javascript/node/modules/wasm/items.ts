// The classes Memory, Table and Global of WebAssembly.

import { checked } from "./errors.ts";
import { type Item, items, prototypes, Store } from "./store.ts";

interface Limits {
  initial: number;
  maximum?: number;
}

const LETTERS: Record<string, string> = { i32: "i", i64: "I", f32: "f", f64: "F", anyfunc: "r", externref: "x" };
const DEFAULTS: Record<string, unknown> = { i: 0, I: 0n, f: 0, F: 0, r: null, x: undefined };

/** An instance can import several items only from one store, so all that scripts create are in this one. */
const shared = new Store();

export class Memory {
  constructor(limits: Limits & { shared?: boolean }) {
    if (limits.shared) throw new TypeError("a shared WebAssembly.Memory is not available in a task: it has one thread");
    shared.objectOf(
      checked(() => shared.own.newMemory(...sizesOf(limits))),
      this,
    );
  }

  get buffer(): ArrayBuffer {
    const { store, id } = itemOf(this, "memory");
    return store.bufferOf(id);
  }

  grow(pages: number): number {
    const { store, id } = itemOf(this, "memory");
    const before = checked(() => store.own.grow(id, count(pages), undefined));
    store.detach(id);
    return before;
  }
}

export class Table {
  constructor(description: Limits & { element: string }, value?: unknown) {
    const type = LETTERS[description.element];
    if (type !== "r" && type !== "x") throw new TypeError("the element must be 'anyfunc' or 'externref'");

    const [size, sizeMax] = sizesOf(description);
    shared.objectOf(shared.own.newTable(type, 0, sizeMax), this);
    Table.prototype.grow.call(this, size, value);
  }

  get length(): number {
    const { store, id } = itemOf(this, "table");
    return store.own.size(id);
  }

  get(index: number): unknown {
    return read(itemOf(this, "table"), count(index));
  }

  set(index: number, value?: unknown): void {
    write(itemOf(this, "table"), count(index), value);
  }

  grow(elements: number, value?: unknown): number {
    const item = itemOf(this, "table");
    return checked(() => item.store.own.grow(item.id, count(elements), converted(item, value)));
  }
}

export class Global {
  constructor({ value: name, mutable }: { value: string; mutable?: boolean }, value?: unknown) {
    const types = LETTERS[name];
    if (!types) throw new TypeError(`invalid type of a global: ${name}`);
    shared.objectOf(shared.own.newGlobal(types, !!mutable, converted({ store: shared, types }, value)), this);
  }

  get value(): unknown {
    return read(itemOf(this, "global"), 0);
  }

  set value(value: unknown) {
    write(itemOf(this, "global"), 0, value);
  }

  valueOf(): unknown {
    return this.value;
  }
}

Object.assign(prototypes, { memory: Memory.prototype, table: Table.prototype, global: Global.prototype });

function itemOf(object: object, kind: WasmKind): Item {
  const item = items.get(object);
  if (item?.kind !== kind) throw new TypeError(`the receiver is not a ${kind} of WebAssembly`);
  return item;
}

function read({ store, id, types }: Item, index: number): unknown {
  return checked(() => store.fromWasm(types, store.own.get(id, index)));
}

function write(item: Item, index: number, value: unknown): void {
  checked(() => item.store.own.set(item.id, index, converted(item, value)));
}

function converted({ store, types }: Pick<Item, "store" | "types">, value: unknown): WasmValue {
  return store.toWasm(types, value === undefined ? DEFAULTS[types] : value);
}

function sizesOf({ initial, maximum }: Limits): [number, number | undefined] {
  return [count(initial), maximum === undefined ? undefined : count(maximum)];
}

function count(value: number): number {
  const number = Math.trunc(value);
  if (!(number >= 0 && number < 2 ** 32)) throw new TypeError(`${value} is not a valid size or index`);
  return number;
}
