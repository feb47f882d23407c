// The class Buffer of a library, with the conversions and comparisons of the engine.

import { Buffer as OfLibrary } from "unenv/node/internal/buffer/buffer";
import { engine } from "./engine.ts";
import { coded, invalidType, outOfRange } from "./errors.ts";

interface Encoding {
  encode(text: string): Uint8Array;
  decode(bytes: Uint8Array): string;
}

const Library: Loose = OfLibrary;
export const Buffer: typeof globalThis.Buffer = Library;

const utf8: Encoding = { encode: engine.encodeUtf8, decode: engine.decodeUtf8 };
const latin1: Encoding = { encode: engine.encodeLatin1, decode: engine.decodeLatin1 };
const utf16le: Encoding = { encode: encodeUtf16, decode: decodeUtf16 };
const ENCODINGS: Record<string, Encoding> = Object.setPrototypeOf(
  {
    utf8,
    "utf-8": utf8,
    latin1,
    binary: latin1,
    ascii: { encode: latin1.encode, decode: (bytes) => latin1.decode(Uint8Array.from(bytes, (byte) => byte & 0x7f)) },
    hex: { encode: (text) => Uint8Array.fromHex(/^([\da-f]{2})*/i.exec(text)?.[0] ?? ""), decode: (it) => it.toHex() },
    base64: { encode: encodeBase64, decode: (bytes) => bytes.toBase64() },
    base64url: { encode: encodeBase64, decode: (it) => it.toBase64({ alphabet: "base64url", omitPadding: true }) },
    utf16le,
    "utf-16le": utf16le,
    ucs2: utf16le,
    "ucs-2": utf16le,
  } satisfies Record<string, Encoding>,
  null,
);

const { from, byteLength, prototype } = Library;
const { subarray, set } = Uint8Array.prototype;
const searchSlowly = prototype.indexOf;

/** Makes the views of a buffer, for `subarray` and its relatives. */
function View(buffer: Loose, offset?: number, length?: number): Buffer {
  return toBuffer(new Uint8Array(buffer, offset, length));
}
View.prototype = prototype;
Object.defineProperty(Library, Symbol.species, { value: View, configurable: true });

/** Turns an array that nobody else has into a buffer. */
export function toBuffer(bytes: Uint8Array): Buffer {
  return Object.setPrototypeOf(bytes, prototype);
}

/** Accepts what most functions of Node.js take as data. */
export function bytesOf(data: unknown, encoding?: string): Uint8Array {
  if (typeof data === "string") return encodingOf(encoding === "buffer" ? "utf8" : encoding).encode(data);
  if (data instanceof Uint8Array) return data;
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (data instanceof ArrayBuffer) return new Uint8Array(data);
  throw invalidType("data", "of type string or an instance of Buffer, TypedArray, or DataView", data);
}

Object.assign(Library, {
  from(value: unknown, second?: Loose, length?: number): Buffer {
    if (typeof value === "string") return toBuffer(encodingOf(typeof second === "string" ? second : "").encode(value));
    return value instanceof Uint8Array ? toBuffer(new Uint8Array(value)) : from(value, second, length);
  },
  byteLength(value: unknown, encoding?: string): number {
    if (typeof value !== "string") return byteLength(value);
    const { encode } = (encoding && ENCODINGS[`${encoding}`.toLowerCase()]) || utf8;
    return encode === utf8.encode ? engine.utf8Length(value) : encode(value).length;
  },
  isBuffer: (value: unknown): boolean => value instanceof Library,
  isEncoding: (name: unknown): boolean => typeof name === "string" && name.toLowerCase() in ENCODINGS,
  compare: (a: Uint8Array, b: Uint8Array): number => engine.compare(a, b),
  concat(list: Uint8Array[], wanted?: number): Buffer {
    if (!Array.isArray(list)) throw invalidType("list", "an instance of Array", list);

    const bytes = new Uint8Array(wanted ?? list.reduce((sum, part) => sum + (part?.length ?? 0), 0));
    let offset = 0;
    for (const part of list) {
      if (!(part instanceof Uint8Array)) throw invalidType("list", "a list of Buffer or Uint8Array", part);
      const room = bytes.length - offset;
      bytes.set(part.length > room ? subarray.call(part, 0, room) : part, offset);
      offset += Math.min(part.length, room);
    }
    return toBuffer(bytes);
  },
});

Object.assign(prototype, {
  subarray,
  slice(this: Buffer, start?: number, end?: number): Uint8Array {
    return subarray.call(this, start, end);
  },
  toString(this: Buffer, encoding?: string, start?: number, end?: number): string {
    const isWhole = start === undefined && end === undefined;
    return encodingOf(encoding).decode(isWhole ? this : partOf(this, start, end));
  },
  write(this: Buffer, text: string, offset: Loose = 0, length?: Loose, name?: string): number {
    if (typeof text !== "string") throw invalidType("string", "of type string", text);
    if (typeof offset === "string") [name, offset, length] = [offset, 0, undefined];
    if (typeof length === "string") [name, length] = [length, undefined];
    if (!(offset >= 0 && offset <= this.length)) throw outOfRange("offset", `>= 0 && <= ${this.length}`, offset);

    const encoding = encodingOf(name);
    const bytes = encoding.encode(text);
    let count = Math.min(bytes.length, length ?? Infinity, this.length - offset);
    // A character is written completely or not at all.
    while (encoding === utf8 && count > 0 && count < bytes.length && (bytes[count] & 0xc0) === 0x80) count--;
    if (encoding === utf16le) count &= ~1;

    set.call(this, count < bytes.length ? bytes.subarray(0, count) : bytes, offset);
    return count;
  },
  equals(this: Buffer, other: Uint8Array): boolean {
    return engine.compare(this, other) === 0;
  },
  copy(this: Buffer, target: Uint8Array, offset = 0, start = 0, end = this.length): number {
    if (offset < 0 || start < 0 || end < 0) throw outOfRange("targetStart, sourceStart or sourceEnd", ">= 0", offset);

    const part = partOf(this, start, Math.min(end, start + target.length - offset));
    if (part.length > 0) set.call(target, part, offset);
    return part.length;
  },
  indexOf(this: Buffer, value: unknown, offset: Loose = 0, encoding?: string): number {
    const isPlain = typeof value !== "number" && Number.isInteger(offset) && offset >= 0 && offset <= this.length;
    if (!isPlain)
      return searchSlowly.call(this, value instanceof Uint8Array ? Buffer.from(value) : value, offset, encoding);

    const index = engine.find(partOf(this, offset), bytesOf(value, encoding));
    return index === undefined ? -1 : offset + index;
  },
});

// Drivers of databases call these internal methods.
for (const name of ["ascii", "base64", "base64url", "hex", "latin1", "ucs2", "utf8"]) {
  prototype[`${name}Slice`] = function (start?: number, end?: number): string {
    return prototype.toString.call(this, name, start, end);
  };
  prototype[`${name}Write`] = function (text: string, offset?: number, length?: number): number {
    return prototype.write.call(this, text, offset, length, name);
  };
}

function encodingOf(name?: string): Encoding {
  const encoding = name ? (ENCODINGS[name] ?? ENCODINGS[`${name}`.toLowerCase()]) : utf8;
  if (!encoding) throw coded("ERR_UNKNOWN_ENCODING", `Unknown encoding: ${name}`, TypeError);
  return encoding;
}

function partOf(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
  const first = Math.min(Math.max(Math.trunc(start) || 0, 0), bytes.length);
  const length = Math.max(Math.min(Math.trunc(end) || 0, bytes.length) - first, 0);
  return new Uint8Array(bytes.buffer, bytes.byteOffset + first, length);
}

/** Node.js accepts both alphabets, and skips all other characters. */
function encodeBase64(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text, { alphabet: /[-_]/.test(text) ? "base64url" : "base64" });
  } catch {
    const digits = text
      .split("=")[0]
      .replaceAll("+", "-")
      .replaceAll("/", "_")
      .replace(/[^\w-]/g, "");
    return Uint8Array.fromBase64(digits.length % 4 === 1 ? digits.slice(0, -1) : digits, { alphabet: "base64url" });
  }
}

function encodeUtf16(text: string): Uint8Array {
  const units = new Uint16Array(text.length);
  for (let index = 0; index < text.length; index++) units[index] = text.charCodeAt(index);
  return new Uint8Array(units.buffer);
}

function decodeUtf16(bytes: Uint8Array): string {
  const units = new Uint16Array(new Uint8Array(bytes).buffer, 0, bytes.length >> 1);
  let text = "";
  for (let start = 0; start < units.length; start += 1024)
    text += String.fromCharCode(...units.subarray(start, start + 1024));
  return text;
}
