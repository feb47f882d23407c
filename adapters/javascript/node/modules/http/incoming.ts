// The class IncomingMessage: the request that a server gets, or the response that a client gets.

import { Readable } from "node:stream";
import { callable, coded, INIT, nextTick } from "../../core/index.ts";

type Headers = Record<string, Loose>;

/** Only the first of these counts. Two lengths are joined, which makes them invalid. */
const SINGLE = new Set(
  (
    "age authorization content-type etag expires from host if-modified-since if-unmodified-since last-modified " +
    "location max-forwards proxy-authorization referer retry-after server user-agent"
  ).split(" "),
);

export class IncomingBase extends Readable {
  declare socket: Loose;
  declare httpVersion: string;
  declare httpVersionMajor: number;
  declare httpVersionMinor: number;
  declare method: string | null;
  declare url: string;
  declare statusCode: number | null;
  declare statusMessage: string | null;
  declare headers: Headers;
  declare rawHeaders: string[];
  declare trailers: Headers;
  declare rawTrailers: string[];
  declare complete: boolean;
  declare aborted: boolean;
  declare upgrade: boolean;
  declare req: Loose;
  // The functions of node:stream recognize the class by these.
  declare _consuming: boolean;
  declare _dumped: boolean;

  [INIT](socket?: Loose): void {
    (Readable as Loose).call(this);
    this.socket = socket;
    this.url = "";
    this.method = this.statusCode = this.statusMessage = null;
    this.headers = {};
    this.trailers = {};
    this.rawHeaders = [];
    this.rawTrailers = [];
    this.complete = this.aborted = this.upgrade = this._consuming = this._dumped = false;
  }

  _begin(minorVersion: number, rawHeaders: string[], countMax?: number): void {
    this.httpVersion = minorVersion === 0 ? "1.0" : "1.1";
    this.httpVersionMajor = 1;
    this.httpVersionMinor = minorVersion;
    this.rawHeaders = rawHeaders;
    collect(rawHeaders, this.headers);

    // The headers that say where the body ends always count.
    for (const name of countMax ? Object.keys(this.headers).slice(countMax) : []) {
      if (name !== "content-length" && name !== "transfer-encoding") delete this.headers[name];
    }
  }

  _receive(chunk: Buffer): void {
    if (!this._dumped && !this.push(chunk)) this.socket.pause();
  }

  _end(rawTrailers: string[]): void {
    this.complete = true;
    this.rawTrailers = rawTrailers;
    collect(rawTrailers, this.trailers);
    this.push(null);
  }

  _abort(): void {
    this.destroy(coded("ECONNRESET", "aborted"));
  }

  /** Discards the body. */
  _dump(): void {
    if (this._dumped) return;

    this._dumped = true;
    this.removeAllListeners("data");
    this.resume();
    if (!this.complete) this.socket.resume();
  }

  override _read(): void {
    this._consuming = true;
    if (!this.complete) this.socket?.resume?.();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (!this.readableEnded || !this.complete) {
      this.aborted = true;
      this.emit("aborted");
      this.socket?.destroy?.(error);
    }
    nextTick(done, this.listenerCount("error") > 0 ? error : null);
  }

  setTimeout(ms: number, onTimeout?: Callback): this {
    if (onTimeout) this.on("timeout", onTimeout);
    this.socket.setTimeout(ms);
    return this;
  }

  get connection(): Loose {
    return this.socket;
  }

  set connection(socket: Loose) {
    this.socket = socket;
  }

  get headersDistinct(): Record<string, string[]> {
    const headers = Object.create(null);
    for (let index = 0; index < this.rawHeaders.length; index += 2) {
      (headers[this.rawHeaders[index].toLowerCase()] ??= []).push(this.rawHeaders[index + 1]);
    }
    return headers;
  }
}

export const IncomingMessage = callable(IncomingBase, "IncomingMessage");

function collect(raw: string[], headers: Headers): void {
  for (let index = 0; index < raw.length; index += 2) {
    const name = raw[index].toLowerCase();
    const value = raw[index + 1];
    if (name === "set-cookie") (headers[name] ??= []).push(value);
    else if (typeof headers[name] !== "string") headers[name] = value;
    else if (!SINGLE.has(name)) headers[name] += (name === "cookie" ? "; " : ", ") + value;
  }
}
