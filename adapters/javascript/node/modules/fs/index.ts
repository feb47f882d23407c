// The module node:fs: that of jco-std, on `calls.ts`.

import ofLibrary from "@bytecodealliance/jco-std/wasi/0.2.x/node/24.x.x/fs";
import { nextTick, unavailable } from "../../core/index.ts";
import { ReadStream, WriteStream } from "./streams.ts";
import { unwatchFile, watch, watchEvents, watchFile } from "./watch.ts";

const PROMISIFIED = Symbol.for("nodejs.util.promisify.custom");

const library: Loose = ofLibrary;
const fs = { ...library, ...library.constants };

// The library refuses what Node.js has deprecated, but many packages still use it.
fs.exists = (path: unknown, callback: Callback): void => nextTick(callback, fs.existsSync(path));
fs.exists[PROMISIFIED] = async (path: unknown): Promise<boolean> => fs.existsSync(path);
fs.rmdirSync = (path: unknown, options?: Loose): void =>
  options?.recursive ? fs.rmSync(path, options) : library.rmdirSync(path);

// WASI does not report when a file was created. An assignment is that of the constructor.
for (const name of ["birthtime", "birthtimeMs", "birthtimeNs"]) {
  const get = unavailable(`the ${name} of a file`, "use mtime, or store the time yourself");
  Object.defineProperty(library.Stats.prototype, name, { get, set() {} });
}

fs.openAsBlob = async (path: unknown, options?: object): Promise<Blob> => new Blob([fs.readFileSync(path)], options);

for (const [name, count] of [
  ["read", "bytesRead"],
  ["write", "bytesWritten"],
]) {
  fs[name][PROMISIFIED] = (...values: unknown[]): Promise<object> =>
    new Promise((resolve, reject) => {
      fs[name](...values, (error: Error, number: number, buffer: unknown) =>
        error ? reject(error) : resolve({ [count]: number, buffer }),
      );
    });
}

Object.assign(fs, {
  ReadStream,
  WriteStream,
  watch,
  watchFile,
  unwatchFile,
  promises: { ...library.promises, watch: watchEvents },
  createReadStream: (path: unknown, options?: unknown): object => new ReadStream(path, options),
  createWriteStream: (path: unknown, options?: unknown): object => new WriteStream(path, options),
});

export default fs;
