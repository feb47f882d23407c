// Reads a module of ruby.wasm, and changes one number in it.
import { readFileSync } from "node:fs";

// Ruby asks for 2^24 nodes of 16 bytes, as a cache for the lookup of instance variables. In WebAssembly, these 256 MiB would
// be real memory. With 0 nodes, its request fails, and Ruby is made to work without that cache.
const CACHE_SIZE = Buffer.from("41808080084110200010", "hex");
const HIGHEST_DIGIT = 4;

/**
 * @param {string} name
 * @returns {Buffer<ArrayBuffer>}
 */
export function readModule(name) {
  const module = readFileSync(new URL(`../node_modules/@ruby/4.0-wasm-wasi/dist/${name}`, import.meta.url));
  const offset = module.indexOf(CACHE_SIZE);
  if (offset < 0 || module.includes(CACHE_SIZE, offset + 1)) throw new Error(`${name} is not the expected release`);

  module[offset + HIGHEST_DIGIT] = 0;
  return module;
}
