// AES in the modes CBC, CTR and GCM. The engine encrypts and multiplies; this file pads, and follows NIST SP 800-38D.

import { StringDecoder } from "node:string_decoder";
import { Buffer, bytesOf, callable, coded, engine, INIT, toBuffer } from "../../core/index.ts";
import { LazyTransform } from "./hashes.ts";
import { keyBytes } from "./keys.ts";

export const CIPHERS = [128, 192, 256].flatMap((bits) => ["cbc", "ctr", "gcm"].map((mode) => `aes-${bits}-${mode}`));

const BLOCK_BYTES = 16;
const ZEROS = new Uint8Array(BLOCK_BYTES);
const TAG_LENGTHS = [4, 8, 12, 13, 14, 15, 16];

class CipherBase extends LazyTransform {
  declare _isDecrypting: boolean;
  declare _mode: string;
  declare _apply: ((bytes: Uint8Array) => Uint8Array) | undefined;
  declare _decoder: StringDecoder | undefined;
  declare _pads: boolean;
  /** In CBC, the input that is no whole block yet, or may be the last one. */
  declare _rest: Buffer;
  declare _gcm: { key: Uint8Array; mask: Uint8Array; data: Uint8Array[]; text: Uint8Array[]; tagBytes?: number };
  declare _tag: Uint8Array | undefined;

  [INIT](direction: "encrypt" | "decrypt", given: string, secret: unknown, vector: unknown, options?: Loose): void {
    const name = given.toLowerCase().replace(/^aes(\d+)$/, "aes-$1-cbc");
    if (!CIPHERS.includes(name))
      throw coded("ERR_CRYPTO_UNKNOWN_CIPHER", `Unknown cipher: a task has ${CIPHERS.join(", ")}`);

    const [[, bits, mode], key, iv] = [name.split("-"), keyBytes(secret), bytesOf(vector ?? "")];
    if (key.length * 8 !== Number(bits)) throw coded("ERR_CRYPTO_INVALID_KEYLEN", "Invalid key length", RangeError);
    if (mode === "gcm" ? iv.length === 0 : iv.length !== BLOCK_BYTES) {
      throw coded("ERR_CRYPTO_INVALID_IV", "Invalid initialization vector", TypeError);
    }

    Object.assign(this, { _isDecrypting: direction === "decrypt", _mode: mode, _pads: true, _rest: Buffer.alloc(0) });
    if (mode === "gcm") this._beginGcm(key, iv, options?.authTagLength);
    else this._apply = engine.aes(mode === "cbc" ? `cbc-${direction}` : mode, key, iv);
  }

  _beginGcm(key: Uint8Array, iv: Uint8Array, tagBytes?: number): void {
    const hashKey = engine.aes("ctr", key, ZEROS)?.(ZEROS) as Uint8Array;
    const counter =
      iv.length === 12 ? Uint8Array.of(...iv, 0, 0, 0, 1) : engine.ghash(hashKey, [iv, bitLengths(0, iv.length)]);
    this._apply = engine.aes("ctr32", key, counter);
    this._gcm = { key: hashKey, mask: this._run(ZEROS), data: [], text: [], tagBytes };
  }

  update(data: unknown, inputEncoding?: string, outputEncoding?: string): string | Buffer {
    let input = bytesOf(data, inputEncoding);
    if (this._mode === "cbc") {
      const all = Buffer.concat([this._rest, input]);
      const kept = all.length % BLOCK_BYTES || (this._isDecrypting && this._pads && all.length > 0 ? BLOCK_BYTES : 0);
      [input, this._rest] = [all.subarray(0, all.length - kept), all.subarray(all.length - kept)];
    }

    const output = this._run(input);
    this._gcm?.text.push(new Uint8Array(this._isDecrypting ? input : output));
    return this._encoded(output, outputEncoding);
  }

  final(outputEncoding?: string): string | Buffer {
    const output = this._mode === "cbc" ? this._lastBlock() : this._run(ZEROS.subarray(0, 0));
    this._apply = undefined;
    if (this._gcm) this._authenticate();

    const encoded = this._encoded(output, outputEncoding);
    return typeof encoded === "string" ? encoded + this._decoder?.end() : encoded;
  }

  _lastBlock(): Uint8Array {
    const rest = this._rest;
    if (this._pads && !this._isDecrypting) {
      return this._run(Buffer.concat([rest, Buffer.alloc(BLOCK_BYTES - rest.length, BLOCK_BYTES - rest.length)]));
    }
    if (rest.length !== (this._pads ? BLOCK_BYTES : 0))
      throw coded("ERR_OSSL_WRONG_FINAL_BLOCK_LENGTH", "wrong final block length");
    if (!this._pads) return rest;

    const block = this._run(rest);
    const count = block[BLOCK_BYTES - 1];
    if (count < 1 || count > BLOCK_BYTES || !engine.areEqual(block.subarray(-count), Buffer.alloc(count, count))) {
      throw coded("ERR_OSSL_BAD_DECRYPT", "bad decrypt");
    }
    return block.slice(0, -count);
  }

  _authenticate(): void {
    const { key, mask, tagBytes } = this._gcm;
    const [data, text] = [Buffer.concat(this._gcm.data), Buffer.concat(this._gcm.text)];
    const tag = engine
      .ghash(key, [data, text, bitLengths(data.length, text.length)])
      .map((byte, index) => byte ^ mask[index]);

    if (!this._isDecrypting) this._tag = tag.slice(0, tagBytes);
    else if (!this._tag || !engine.areEqual(this._tag, tag.subarray(0, this._tag.length))) {
      throw new Error("Unsupported state or unable to authenticate data");
    }
  }

  setAAD(data: unknown): this {
    if (!this._gcm || this._gcm.text.length > 0) throw invalidState("setAAD");
    this._gcm.data.push(Buffer.from(bytesOf(data)));
    return this;
  }

  getAuthTag(): Buffer {
    if (this._isDecrypting || !this._tag) throw invalidState("getAuthTag");
    return Buffer.from(this._tag);
  }

  setAuthTag(given: unknown, encoding?: string): this {
    if (!this._gcm || !this._isDecrypting || this._tag) throw invalidState("setAuthTag");

    const tag = bytesOf(given, encoding);
    if (!TAG_LENGTHS.includes(tag.length) || tag.length !== (this._gcm.tagBytes ?? tag.length)) {
      throw coded("ERR_CRYPTO_INVALID_AUTH_TAG", `Invalid authentication tag length: ${tag.length}`, TypeError);
    }
    this._tag = Buffer.from(tag);
    return this;
  }

  setAutoPadding(pads = true): this {
    this._pads = Boolean(pads);
    return this;
  }

  _run(bytes: Uint8Array): Uint8Array {
    if (!this._apply) throw invalidState("update or final");
    return this._apply(bytes);
  }

  /** A character, or a group of Base64, can span two calls. */
  _encoded(bytes: Uint8Array, encoding?: string): string | Buffer {
    if (!encoding || encoding === "buffer") return toBuffer(bytes);
    return (this._decoder ??= new StringDecoder(encoding as BufferEncoding)).write(toBuffer(bytes));
  }

  override _transform(chunk: Buffer, _: string, done: Callback): void {
    done(null, this.update(chunk));
  }

  override _flush(done: Callback): void {
    let last;
    try {
      last = this.final();
    } catch (error) {
      return void done(error);
    }
    done(null, last);
  }
}

export const Cipher = callable(CipherBase, "Cipheriv");

function bitLengths(first: number, second: number): Uint8Array {
  const block = Buffer.alloc(BLOCK_BYTES);
  block.writeBigUInt64BE(BigInt(first) * 8n, 0);
  block.writeBigUInt64BE(BigInt(second) * 8n, 8);
  return block;
}

function invalidState(operation: string): Error {
  return coded("ERR_CRYPTO_INVALID_STATE", `Invalid state for operation ${operation}`);
}
