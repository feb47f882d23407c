// The module node:zlib.

import { Transform } from "node:stream";
import {
  Buffer,
  bytesOf,
  callable,
  coded,
  engine,
  INIT,
  invalidType,
  nextTick,
  toBuffer,
  unavailable,
} from "../core/index.ts";

type Done = (error?: Error | null) => void;

declare const __ZLIB_CONSTANTS: Record<string, number>;

const constants = __ZLIB_CONSTANTS;
const { Z_NO_FLUSH, Z_SYNC_FLUSH, Z_FULL_FLUSH, Z_FINISH } = constants;
const NAMES = [
  "Deflate",
  "Inflate",
  "Gzip",
  "Gunzip",
  "DeflateRaw",
  "InflateRaw",
  "Unzip",
  "BrotliCompress",
  "BrotliDecompress",
];
const GZIP_FIRST_BYTE = 0x1f;
/** The engine makes at most so much output in one call. */
const OUTPUT_BYTES_MAX = 16 << 10;
const EMPTY = Buffer.alloc(0);

/** The kind of flushing for each empty chunk that `flush` has written. */
const flushes = new WeakMap<object, number>();

/** One stream of data, without Node's streams around it. */
class Coder {
  hasEnded = false;
  bytesRead = 0;
  #name: string;
  #codec: Codec | undefined;
  readonly #options: Loose;

  constructor(name: string, options: Loose) {
    if (options.dictionary) unavailable("a dictionary for compression")();
    [this.#name, this.#options] = [name, options];
  }

  /** Yields the output in pieces, so that the caller can stop. */
  *run(input: Uint8Array, flush: number): Generator<Buffer> {
    for (let isFull = true; input.length > 0 || isFull;) {
      // A file of gzip can have several members.
      if (this.hasEnded && this.#name === "Gunzip" && input[0] === GZIP_FIRST_BYTE)
        [this.hasEnded, this.#codec] = [false, undefined];
      if (this.hasEnded || (this.#name === "Unzip" && input.length === 0)) break;

      const [read, output, hasEnded] = this.#step(input, flush);
      [input, isFull, this.hasEnded] = [input.subarray(read), output.length === OUTPUT_BYTES_MAX, hasEnded];
      this.bytesRead += read;
      if (output.length > 0) yield toBuffer(output);
      else if (read === 0) break;
    }

    if (flush === Z_FINISH && !this.hasEnded)
      throw Object.assign(coded("Z_BUF_ERROR", "unexpected end of file"), { errno: constants.Z_BUF_ERROR });
  }

  #step(input: Uint8Array, flush: number): ReturnType<Codec> {
    try {
      return (this.#codec ??= this.#open(input))(input, flush);
    } catch (error) {
      throw Object.assign(error as Error, { errno: constants.Z_DATA_ERROR });
    }
  }

  #open(input: Uint8Array): Codec {
    if (this.#name === "Unzip") this.#name = input[0] === GZIP_FIRST_BYTE ? "Gunzip" : "Inflate";

    const { level = -1, windowBits, params } = this.#options;
    const effort =
      this.#name === "BrotliCompress" ? (params?.[constants.BROTLI_PARAM_QUALITY] ?? 11) : level < 0 ? 6 : level;
    return engine.codec(this.#name, effort, windowBits || 15);
  }
}

class ZlibBase extends Transform {
  declare _name: string;
  declare _options: Loose;
  declare _coder: Coder;
  /** Continues the output when the reader wants more. */
  declare _resume: (() => void) | undefined;

  [INIT](options?: Loose): void {
    (Transform as Loose).call(this, { highWaterMark: options?.highWaterMark });
    this._options = options ?? {};
    this.reset();
  }

  get bytesWritten(): number {
    return this._coder.bytesRead;
  }

  reset(): void {
    this._coder = new Coder(this._name, this._options);
  }

  override _transform(chunk: Buffer, _: string, done: Done): void {
    // As in Node.js, other work gets its turn between two chunks.
    const flush = flushes.get(chunk) ?? this._flushOf(this._options.flush ?? Z_NO_FLUSH);
    setImmediate(() => this._pour(this._coder.run(chunk, flush), done));
  }

  override _flush(done: Done): void {
    this._pour(this._coder.run(EMPTY, finishOf(this._name, this._options)), done);
  }

  _pour(output: Generator<Buffer>, done: Done): void {
    while (!this.destroyed) {
      let next;
      try {
        next = output.next();
      } catch (error) {
        return void this.destroy(error as Error);
      }
      if (next.done) break;
      if (!this.push(next.value)) return void (this._resume = () => this._pour(output, done));
    }

    if (this._coder.hasEnded && this._name.startsWith("Inflate")) this.push(null);
    nextTick(done);
  }

  override _read(size: number): void {
    const resume = this._resume;
    this._resume = undefined;
    if (resume) nextTick(resume);
    else super._read(size);
  }

  /** Brotli has its own numbers. */
  _flushOf(kind: number): number {
    return this._name.startsWith("Brotli") ? [Z_NO_FLUSH, Z_SYNC_FLUSH, Z_FINISH, Z_SYNC_FLUSH][kind] : kind;
  }

  flush(kind?: Loose, done?: () => void): void {
    if (typeof kind === "function") [done, kind] = [kind, undefined];
    if (this.writableFinished) return done && nextTick(done);
    if (this.writableEnded) return done && void this.once("end", done);

    const marker = Buffer.alloc(0);
    flushes.set(marker, this._flushOf(kind ?? Z_FULL_FLUSH));
    this.write(marker, done);
  }

  close(done?: () => void): void {
    if (done && this.closed) nextTick(done);
    else if (done) this.once("close", done);
    this.destroy();
  }
}

function finishOf(name: string, { finishFlush = Z_FINISH }: Loose): number {
  return name.startsWith("Brotli")
    ? finishFlush === constants.BROTLI_OPERATION_FLUSH
      ? Z_SYNC_FLUSH
      : Z_FINISH
    : finishFlush;
}

function convert(name: string, data: unknown, options: Loose = {}): Buffer {
  const [chunks, limit] = [[] as Buffer[], options?.maxOutputLength ?? Infinity];
  let length = 0;
  for (const chunk of new Coder(name, options ?? {}).run(bytesOf(data), finishOf(name, options ?? {}))) {
    if ((length += chunk.length) > limit)
      throw coded("ERR_BUFFER_TOO_LARGE", `Cannot create a Buffer larger than ${limit} bytes`, RangeError);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function membersOf(name: string): object {
  class Named extends ZlibBase {}
  Named.prototype._name = name;
  const [type, lower] = [callable(Named, name), name[0].toLowerCase() + name.slice(1)];

  return {
    [name]: type,
    [`create${name}`]: (options?: object): object => new type(options),
    [`${lower}Sync`]: (data: unknown, options?: object): Buffer => convert(name, data, options),
    [lower]: (data: unknown, second: Loose, third?: Callback): void => {
      const [options, callback] = typeof second === "function" ? [{}, second] : [second, third];
      if (typeof callback !== "function") throw invalidType("callback", "of type function", callback);
      try {
        nextTick(callback, null, convert(name, data, options));
      } catch (error) {
        nextTick(callback, error);
      }
    },
  };
}

const crc32 = (data: unknown, before = 0): number => engine.crc32(bytesOf(data), before) >>> 0;

export default Object.assign({ ...constants, constants, crc32 }, ...NAMES.map(membersOf));
