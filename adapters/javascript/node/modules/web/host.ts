// What the classes of `runtime/web` get in place of the files that depend on the engine of fetch handlers.

import { Buffer, bytesOf, engine } from "../../core/index.ts";

export { guard, setTimeout } from "../../core/index.ts";
export const { encodeUtf8, decodeUtf8, encodeLatin1: fromBinary, decodeLatin1: toBinary } = engine;
export const performance = { now: engine.now };

export const getRandomBytes = (length: bigint): Uint8Array => engine.random(Number(length));
export const getRandomU64 = (): bigint => new BigUint64Array(engine.random(8).buffer)[0];
export const isBufferSource = (value: unknown): boolean => value instanceof ArrayBuffer || ArrayBuffer.isView(value);
export const concat = (chunks: Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(chunks).buffer);
export const decodeDocument = (bytes: Uint8Array): string => decodeUtf8(bytes).replace(/^\uFEFF/, "");

export function viewOf(source: unknown): Uint8Array {
  if (!isBufferSource(source)) throw new TypeError("expected an ArrayBuffer or a view of one");
  const { buffer, byteOffset, length } = bytesOf(source);
  return new Uint8Array(buffer, byteOffset, length);
}
