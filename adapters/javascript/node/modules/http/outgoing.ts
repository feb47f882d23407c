// The class OutgoingMessage: writes a head and a body to a socket, or keeps them until it has one.

import { Buffer, callable, coded, EventEmitter, INIT, invalidType, nextTick } from "../../core/index.ts";
import { checked, validateHeaderName, WithHeaders } from "./headers.ts";

type Data = string | Uint8Array;
type Done = (error?: Error | null) => void;

const HIGH_WATER_MARK_BYTES = 64 << 10;

export class OutgoingBase extends WithHeaders {
  declare socket: Loose;
  declare writable: boolean;
  declare finished: boolean;
  declare writableFinished: boolean;
  declare writableNeedDrain: boolean;
  declare destroyed: boolean;
  declare errored: Error | null;
  declare chunkedEncoding: boolean;
  declare useChunkedEncodingByDefault: boolean;
  declare shouldKeepAlive: boolean;
  declare _hasBody: boolean;
  declare _contentLength: number | null;
  declare _headerSent: boolean;
  declare _trailer: string;
  declare _waiting: [Data, string | undefined, Done | undefined][];
  // The functions of node:stream recognize the class by these.
  declare _closed: boolean;
  declare _defaultKeepAlive: boolean;
  declare _removedConnection: boolean;
  declare _removedContLen: boolean;

  [INIT](..._values: Loose[]): void {
    (EventEmitter as Loose).call(this);
    this.socket = this.errored = this._header = this._contentLength = null;
    this.writable = this.useChunkedEncodingByDefault = this.shouldKeepAlive = this._hasBody = true;
    this.finished = this.writableFinished = this.writableNeedDrain = this.destroyed = this.chunkedEncoding = false;
    this._headerSent = this._closed = this._defaultKeepAlive = this._removedConnection = this._removedContLen = false;
    this._fields = Object.create(null);
    this._removed = this._trailer = "";
    this._waiting = [];
  }

  /** Makes the head final. A subclass does this with its first line. */
  _implicitHeader(): void {
    throw coded("ERR_METHOD_NOT_IMPLEMENTED", "The _implicitHeader() method is not implemented");
  }

  /** Adds the headers that say where the body ends, and whether the connection stays open. */
  _storeHeader(start: string, ifKeptAlive = ""): void {
    const fields = this._fields;
    let automatic = "";

    if (fields["transfer-encoding"]) {
      this.chunkedEncoding = this._hasBody && /\bchunked\b/i.test(fields["transfer-encoding"][1]);
    } else if (!fields["content-length"] && this._hasBody) {
      const hasLength = this._contentLength !== null && !fields.trailer && !this._removed.includes(" content-length ");
      this.chunkedEncoding = !hasLength && this.useChunkedEncodingByDefault;
      if (hasLength) automatic = `Content-Length: ${this._contentLength}\r\n`;
      else if (this.chunkedEncoding) automatic = "Transfer-Encoding: chunked\r\n";
      else this.shouldKeepAlive = false;
    }

    if (fields.connection) this.shouldKeepAlive &&= !/\bclose\b/i.test(fields.connection[1]);
    else
      automatic =
        (this.shouldKeepAlive ? `Connection: keep-alive\r\n${ifKeptAlive}` : "Connection: close\r\n") + automatic;
    this._header = `${start}${automatic}\r\n`;
  }

  write(chunk: Data, encoding?: Loose, done?: Done): boolean {
    if (typeof encoding === "function") [done, encoding] = [encoding, undefined];
    if (!this._accepts(chunk, done)) return false;
    if (!this._header) this._implicitHeader();

    // All writes of one turn leave together.
    const { socket } = this;
    if (socket?.cork && !socket.writableCorked) {
      socket.cork();
      nextTick(() => socket.uncork());
    }
    const hasRoom = this._sendBody(chunk, encoding, done);
    this.writableNeedDrain ||= !hasRoom;
    return hasRoom;
  }

  end(chunk?: Loose, encoding?: Loose, done?: Done): this {
    if (typeof chunk === "function") [done, chunk] = [chunk, undefined];
    if (typeof encoding === "function") [done, encoding] = [encoding, undefined];
    if (chunk && this.finished) return (this._accepts(chunk, done), this);
    if (chunk && typeof chunk !== "string") checkChunk(chunk);
    if (done && this.writableFinished)
      done(coded("ERR_STREAM_ALREADY_FINISHED", "Cannot call end after a stream was finished"));
    else if (done) this.once("finish", done);
    if (this.finished) return this;

    if (!this._header) {
      this._contentLength = chunk ? Buffer.byteLength(chunk, encoding) : 0;
      this._implicitHeader();
    }
    this.finished = true;

    const { socket } = this;
    const finish = (error?: Error | null): void => {
      this.writableFinished = !error;
      if (!error) this.emit("finish");
    };
    socket?.cork?.();
    if (chunk && this._hasBody && !this.chunkedEncoding) {
      this._send(chunk, encoding, finish);
    } else {
      if (chunk) this._sendBody(chunk, encoding);
      this._send(this.chunkedEncoding ? `0\r\n${this._trailer}\r\n` : "", "latin1", finish);
    }
    do socket?.uncork?.();
    while (socket?.writableCorked > 0);
    return this;
  }

  _accepts(chunk: unknown, done?: Done): boolean {
    checkChunk(chunk);
    if (!this.finished && !this.destroyed) return true;

    const error = this.finished
      ? coded("ERR_STREAM_WRITE_AFTER_END", "write after end")
      : coded("ERR_STREAM_DESTROYED", "Cannot call write after a stream was destroyed");
    nextTick(() => {
      done?.(error);
      if (!this.destroyed) this.emit("error", error);
    });
    return false;
  }

  _sendBody(chunk: Data, encoding?: BufferEncoding, done?: Done): boolean {
    if (!this._hasBody || chunk.length === 0) return this._send("", "latin1", done);
    if (!this.chunkedEncoding) return this._send(chunk, encoding, done);

    this._send(`${Buffer.byteLength(chunk, encoding).toString(16)}\r\n`, "latin1");
    this._send(chunk, encoding);
    return this._send("\r\n", "latin1", done);
  }

  _send(data: Data, encoding?: string, done?: Done): boolean {
    if (!this._headerSent) {
      this._headerSent = true;
      if (encoding === "latin1" && typeof data === "string") data = this._header + data;
      else this._writeRaw(this._header as string, "latin1");
    }
    return this._writeRaw(data, encoding, done);
  }

  _writeRaw(data: Data, encoding?: string, done?: Done): boolean {
    const { socket } = this;
    if (socket && (socket.destroyed || socket.writableEnded)) {
      if (done) nextTick(done, coded("ERR_STREAM_DESTROYED", "Cannot call write after a stream was destroyed"));
      return false;
    }
    if (socket) return socket.write(data, encoding, done);

    this._waiting.push([data, encoding, done]);
    return this.writableLength < HIGH_WATER_MARK_BYTES;
  }

  _attach(socket: Loose): void {
    this.socket = socket;
    socket._httpMessage = this;
    this.emit("socket", socket);
    if (this._waiting.length === 0) return;

    socket.cork?.();
    for (const [data, encoding, done] of this._waiting.splice(0)) this._writeRaw(data, encoding, done);
    socket.uncork?.();
    if (!socket.writableNeedDrain) nextTick(() => this._drain());
  }

  _drain(): void {
    if (!this.writableNeedDrain || this.finished) return;
    this.writableNeedDrain = false;
    this.emit("drain");
  }

  _close(): void {
    if (this._closed) return;
    this.destroyed = this._closed = true;
    this.emit("close");
  }

  flushHeaders(): void {
    if (!this._header) this._implicitHeader();
    this._send("", "latin1");
  }

  addTrailers(trailers: Loose): void {
    const entries: [string, unknown][] = Array.isArray(trailers) ? trailers : Object.entries(trailers);
    this._trailer = entries
      .map(([name, value]) => (validateHeaderName(name), `${name}: ${checked(name, value)}\r\n`))
      .join("");
  }

  destroy(error?: Error): this {
    if (this.destroyed) return this;

    this.destroyed = true;
    this.errored = error ?? null;
    this.socket?.destroy(error);
    return this;
  }

  setTimeout(ms: number, onTimeout?: Callback): this {
    if (onTimeout) this.on("timeout", onTimeout);
    if (this.socket) this.socket.setTimeout(ms);
    else this.once("socket", (socket) => socket.setTimeout(ms));
    return this;
  }

  cork(): void {
    this.socket?.cork();
  }

  uncork(): void {
    this.socket?.uncork();
  }

  get connection(): Loose {
    return this.socket;
  }

  set connection(socket: Loose) {
    this.socket = socket;
  }

  get closed(): boolean {
    return this._closed;
  }

  get writableEnded(): boolean {
    return this.finished;
  }

  get writableHighWaterMark(): number {
    return HIGH_WATER_MARK_BYTES;
  }

  get writableLength(): number {
    return this._waiting.reduce((sum, [data]) => sum + data.length, this.socket?.writableLength ?? 0);
  }
}

export const OutgoingMessage = callable(OutgoingBase, "OutgoingMessage");

function checkChunk(chunk: unknown): void {
  if (typeof chunk === "string" || chunk instanceof Uint8Array) return;
  throw invalidType("chunk", "of type string or an instance of Buffer or Uint8Array", chunk);
}
