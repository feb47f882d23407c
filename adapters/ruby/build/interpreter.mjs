// The thread in which Ruby runs. Its files are in memory, and its only way out is a download.
import { mkdirSync, readFileSync, readdirSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { receiveMessageOnPort, workerData } from "node:worker_threads";

import { ConsoleStdout, Directory, File, OpenFile, PreopenDirectory, WASI } from "@bjorn3/browser_wasi_shim";

import { readModule } from "./module.mjs";

/** @type {{ task: import("./ruby.mjs").Task, port: import("node:worker_threads").MessagePort, signal: Int32Array }} */
const { task, port, signal } = workerData;
const near = (/** @type {string} */ path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const module = new WebAssembly.Module(readModule("ruby+stdlib.wasm"));

const output = new Directory([]);
const inputs = Object.entries({ ...task.inputs, installer: near("installer") });
const root = new Map([...inputs.map(([name, path]) => /** @type {const} */ ([name, load(path)])), ["out", output]]);
const errors = new ConsoleStdout((bytes) => void writeSync(2, bytes));
const variables = Object.entries({ HOME: "/root", ...task.variables }).map((pair) => pair.join("="));
const files = [new OpenFile(new File([])), errors, errors, new PreopenDirectory("/", root)];
const wasi = new WASI([], variables, files, { debug: false });

const { exports } = new WebAssembly.Instance(module, imports());
const memory = /** @type {WebAssembly.Memory} */ (exports.memory);
/** The result of the last download, as an address and a length. */
let downloaded = [0, 0];

wasi.initialize({ exports: { memory, _initialize: () => call("_initialize") } });
const options = ["ruby", "-EUTF-8", "-e", "nil"].flatMap((option) => store(Buffer.from(`${option}\0`)));
call("ruby-init", store(new Uint8Array(Uint32Array.from(options).buffer))[0], options.length / 2);

const script = `begin; load '/installer/${task.script}'; rescue Exception; warn $!.full_message(highlight: false); raise; end\0`;
const result = call("rb-eval-string-protect", ...store(Buffer.from(script)));
if (new DataView(memory.buffer).getInt32(result + 4, true) !== 0) process.exit(1);
save(output, task.output);

/**
 * As in `glue.wat`, `JS.eval` takes a request, and `to_s` returns its result.
 * @returns {WebAssembly.Imports}
 */
function imports() {
  /** @type {Record<string, (...args: number[]) => void>} */
  const own = {
    "eval-js": (address, length, result) => {
      Atomics.store(signal, 0, 0);
      port.postMessage(Buffer.from(memory.buffer, address, length).toString());
      Atomics.wait(signal, 0, 0);
      downloaded = store(receiveMessageOnPort(port)?.message);
      new Uint32Array(memory.buffer, result, 2).fill(0);
    },
    "js-value-to-string": (_, result) => new Uint32Array(memory.buffer, result, 2).set(downloaded),
  };

  /** @type {WebAssembly.Imports} */
  const all = { wasi_snapshot_preview1: { ...wasi.wasiImport } };
  for (const { module: origin, name } of WebAssembly.Module.imports(module)) {
    (all[origin] ??= {})[name] ??= own[name.split(":")[0]] ?? ((/** @type {number} */ value) => value);
  }
  return all;
}

/**
 * @param {string} name The name of an export, without its signature.
 * @param {number[]} args
 * @returns {number}
 */
function call(name, ...args) {
  const found = Object.keys(exports).find((key) => key.split(":")[0] === name);
  return /** @type {Function} */ (exports[found ?? name])(...args);
}

/**
 * @param {Uint8Array} bytes
 * @returns {number[]} Their address in the memory of Ruby, and their length.
 */
function store(bytes) {
  const address = call("cabi_realloc", 0, 0, 4, bytes.length) >>> 0;
  new Uint8Array(memory.buffer).set(bytes, address);
  return [address, bytes.length];
}

/**
 * @param {string} path
 * @returns {File | Directory}
 */
function load(path) {
  if (!statSync(path).isDirectory()) return new File(readFileSync(path));
  return new Directory(new Map(readdirSync(path).map((name) => [name, load(join(path, name))])));
}

/**
 * @param {Directory} folder
 * @param {string} path
 * @returns {void}
 */
function save(folder, path) {
  mkdirSync(path, { recursive: true });
  for (const [name, entry] of folder.contents) {
    if (/^\.{0,2}$|[/\\]/.test(name)) throw new Error(`invalid name of a file: ${name}`);
    if (entry instanceof Directory) save(entry, join(path, name));
    if (entry instanceof File) writeFileSync(join(path, name), entry.data);
  }
}
