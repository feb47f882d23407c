// The functions of guests/node/src/wasm. The code of an error is `WASM_` and the name of its class.
//
// A type is a letter: i, I, f and F for i32, i64, f32 and f64, r for a function, and x for a value of JavaScript.
// A signature has the letters of the parameters, a colon, and those of the results.

type WasmKind = "function" | "global" | "memory" | "table";
/** A reference is its number, or undefined for null. */
type WasmValue = number | bigint | undefined;
/** Runs the import with this number, and returns its results. The number -1 reports that a memory has grown. */
type WasmDispatcher = (number: number, values: WasmValue[]) => WasmValue[];

interface Engine {
  compileWasm(bytes: Uint8Array): EngineModule;
  validateWasm(bytes: Uint8Array): boolean;
  wasmSections(module: number, name: string): Uint8Array[];
  newWasmStore(): EngineStore;
}

interface EngineModule {
  id: number;
  imports: [module: string, name: string, kind: WasmKind, types: string][];
  exports: [name: string, kind: WasmKind][];
}

/** Each function, memory, table and global has an id. */
interface EngineStore {
  newFunction(signature: string, number: number): number;
  newMemory(pages: number, pagesMax: number | undefined): number;
  newTable(type: string, size: number, sizeMax: number | undefined): number;
  newGlobal(type: string, isMutable: boolean, value: WasmValue): number;
  instantiate(module: number, imports: number[], dispatcher: WasmDispatcher): [name: string, id: number][];
  call(id: number, values: WasmValue[], dispatcher: WasmDispatcher): WasmValue[];
  describe(id: number): [kind: WasmKind, types: string];
  size(id: number): number;
  grow(id: number, count: number, value: WasmValue): number;
  /** A global ignores the index. */
  get(id: number, index: number): WasmValue;
  set(id: number, index: number, value: WasmValue): void;
  /** The buffer must be detached as soon as its memory has grown. */
  view(id: number): ArrayBuffer;
  detach(id: number, buffer: ArrayBuffer): void;
  /** The numbers of the values of JavaScript in tables and globals, unless a module has some that it does not export. */
  keptReferences(): number[] | undefined;
}
