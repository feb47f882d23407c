// Splits the bytes of a connection into messages of HTTP/1. The engine parses their heads.

import { Buffer, coded, engine, valuesOf } from "../../core/index.ts";

export const HEAD_BYTES_MAX = Number(valuesOf("--max-http-header-size").at(-1) ?? 16 << 10);

/** The length of a body, or how its end is found. After `upgrade`, the bytes belong to another protocol. */
export type Framing = number | "chunked" | "until close" | "upgrade";

export interface Receiver<T> {
  onHead(head: Head<T>): Framing;
  onBody(chunk: Buffer): void;
  /** The parser then waits for `next`. */
  onEnd(trailers: string[]): void;
  onError(error: Error): void;
}

type State = "head" | "body" | "size" | "chunk" | "after chunk" | "trailers" | "waiting";

const EMPTY = Buffer.alloc(0);
const LINE_END = Buffer.from("\r\n");
const CHUNK_SIZE = /^([\da-f]{1,12})(;[^\r\n]*)?$/i;

export class Parser<T> {
  /** What has arrived, and is not parsed yet. */
  unread: Buffer = EMPTY;
  state: State = "head";
  #remaining = 0;
  #trailers: string[] = [];
  #trailerBytes = 0;
  #isRunning = false;
  readonly #parseHead: (bytes: Uint8Array) => Head<T> | undefined;
  readonly #receiver: Receiver<T>;
  readonly #headBytesMax: number;

  constructor(parseHead: (bytes: Uint8Array) => Head<T> | undefined, receiver: Receiver<T>, headBytesMax?: number) {
    this.#parseHead = parseHead;
    this.#receiver = receiver;
    this.#headBytesMax = headBytesMax ?? HEAD_BYTES_MAX;
  }

  push(bytes: Buffer): void {
    this.unread = this.unread.length === 0 ? bytes : Buffer.concat([this.unread, bytes]);
    this.#run();
  }

  next(): void {
    this.state = "head";
    this.#run();
  }

  /** Returns whether the end of the connection is also that of a message. */
  finish(): boolean {
    if (this.state === "body" && this.#remaining === Infinity) this.#end();
    return this.state === "waiting" || (this.state === "head" && this.unread.length === 0);
  }

  #run(): void {
    if (this.#isRunning) return;

    this.#isRunning = true;
    try {
      while (this.unread.length > 0 && this.state !== "waiting" && this.#step());
    } finally {
      this.#isRunning = false;
    }
  }

  /** Returns whether it has made progress. */
  #step(): boolean {
    if (this.state === "head") return this.#head();
    if (this.state === "body" || this.state === "chunk") return this.#data();

    const length = engine.find(this.unread, LINE_END);
    if ((length ?? this.unread.length) + this.#trailerBytes > this.#headBytesMax)
      return this.#fail("HPE_HEADER_OVERFLOW");
    if (length === undefined) return false;

    const line = this.#take(length + 2).toString("latin1", 0, length);
    if (this.state === "trailers") return this.#trailer(line);
    if (this.state === "after chunk") return line ? this.#fail("HPE_STRICT") : Boolean((this.state = "size"));

    this.#remaining = Number.parseInt(CHUNK_SIZE.exec(line)?.[1] ?? "", 16);
    this.state = this.#remaining === 0 ? "trailers" : "chunk";
    return !Number.isNaN(this.#remaining) || this.#fail("HPE_INVALID_CHUNK_SIZE");
  }

  #head(): boolean {
    let head;
    try {
      head = this.#parseHead(this.unread);
    } catch (error) {
      return this.#fail((error as Loose).code);
    }
    if ((head?.[0] ?? this.unread.length) > this.#headBytesMax) return this.#fail("HPE_HEADER_OVERFLOW");
    if (!head) return false;

    this.unread = head[0] === this.unread.length ? EMPTY : this.unread.subarray(head[0]);
    this.state = "waiting";
    const framing = this.#receiver.onHead(head);
    if (framing === "chunked") this.state = "size";
    else if (framing === 0) this.#end();
    else if (framing !== "upgrade")
      [this.state, this.#remaining] = ["body", framing === "until close" ? Infinity : framing];
    return true;
  }

  #data(): boolean {
    const chunk = this.#take(this.#remaining);
    this.#remaining -= chunk.length;
    this.#receiver.onBody(chunk);

    if (this.#remaining > 0) return true;
    if (this.state === "chunk") this.state = "after chunk";
    else this.#end();
    return true;
  }

  #trailer(line: string): boolean {
    const [, name, value] = /^([\w!#$%&'*+.^`|~-]+):[ \t]*([^\r\n]*)$/.exec(line) ?? [];
    if (line && !name) return this.#fail("HPE_INVALID_HEADER_TOKEN");

    this.#trailerBytes += line.length;
    if (line) this.#trailers.push(name, value);
    else this.#end();
    return true;
  }

  #take(length: number): Buffer {
    const bytes = this.unread;
    this.unread = length < bytes.length ? bytes.subarray(length) : EMPTY;
    return length < bytes.length ? bytes.subarray(0, length) : bytes;
  }

  #end(): void {
    const trailers = this.#trailers;
    this.state = "waiting";
    this.#trailers = [];
    this.#trailerBytes = 0;
    this.#receiver.onEnd(trailers);
  }

  #fail(code: string): false {
    this.state = "waiting";
    this.#receiver.onError(parseError(code));
    return false;
  }
}

export function parseError(code: string): Error {
  return coded(code, `Parse Error: ${code.slice("HPE_".length).toLowerCase().replaceAll("_", " ")}`);
}

/** Returns nothing if two readers could disagree about the end of the body. */
export function framingOf(headers: Record<string, Loose>, otherwise: Framing): Framing | undefined {
  const [coding, length] = [headers["transfer-encoding"], headers["content-length"]];
  if (coding === undefined)
    return length === undefined ? otherwise : /^\d{1,15}$/.test(length) ? Number(length) : undefined;
  if (length !== undefined) return undefined;
  return /(^|,\s*)chunked$/i.test(coding) ? "chunked" : otherwise === "until close" ? otherwise : undefined;
}

export function keepsAlive(minorVersion: number, connection: string | undefined): boolean {
  if (connection === undefined) return minorVersion > 0;
  return minorVersion > 0 ? !/\bclose\b/i.test(connection) : /\bkeep-alive\b/i.test(connection);
}
