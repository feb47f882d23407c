// The global `fetch`. As in Node.js, it has connections of its own, and does not use node:http.

import { builtin, coded, lifecycle } from "../../core/index.ts";
import { type Framing, framingOf, keepsAlive } from "../http/parser.ts";
import { type Call, Connection } from "./connection.ts";

const { appendReceived, failure, fetchWith, Headers, lengthOf, Source, visitHeaders } = builtin("internal/web");

/** A connection pauses while so much of a body is unread. */
const UNREAD_BYTES_MAX = 64 << 10;

export function fetch(input: unknown, init?: RequestInit): Promise<Response> {
  return fetchWith(exchange, input, init);
}

function exchange(hop: Loose, signal?: AbortSignal): Promise<object> {
  // An application can fetch its settings before it creates its server.
  lifecycle.mayServe = true;

  const declared = hop.content instanceof Source ? hop.headers.get("content-length") : null;
  if (declared !== null && !/^\d{1,15}$/.test(declared)) throw failure(hop, "invalid Content-Length: use a number");
  const length = declared === null ? lengthOf(hop) : Number(declared);
  return new Promise((resolve, reject) => new Transfer(hop, signal, resolve, reject).send(length));
}

/** One request, and the body of its response. */
class Transfer extends Source implements Call {
  readonly #hop: Loose;
  readonly #signal: AbortSignal | undefined;
  readonly #resolve: (answer: object) => void;
  readonly #reject: (error: unknown) => void;
  readonly #connection: Connection;
  readonly #abort = (): void => this.#connection.fail(this, this.#signal?.reason);
  #chunks: Uint8Array[] = [];
  #unreadBytes = 0;
  #wake: (() => void) | undefined;
  #error: Error | undefined;
  #isSent = false;
  #isReceived = false;
  #isDiscarded = false;
  #canReuse = true;
  #keepAlive: string | undefined;

  constructor(hop: Loose, signal: AbortSignal | undefined, resolve: Callback, reject: Callback) {
    super();
    this.#hop = hop;
    this.#signal = signal;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#connection = Connection.take(hop.url, this);
    signal?.addEventListener("abort", this.#abort);
  }

  /** Without a length, a stream is sent in chunks. */
  send(length: number | undefined): void {
    const { url, method, headers, content } = this.#hop;
    const isStream = content instanceof Source;

    let head = `${method} ${url.pathname}${url.search} HTTP/1.1\r\nhost: ${url.host}\r\n`;
    visitHeaders(headers, (value: string, name: string) => {
      if (name === "connection") this.#canReuse = keepsAlive(1, value);
      else if (name !== "host" && name !== "content-length" && name !== "transfer-encoding")
        head += `${name}: ${value}\r\n`;
    });
    head += this.#canReuse ? "connection: keep-alive\r\n" : "connection: close\r\n";
    if (length !== undefined) head += `content-length: ${length}\r\n`;
    else if (isStream) head += "transfer-encoding: chunked\r\n";

    this.#connection.write(`${head}\r\n`, isStream ? null : content, "", () => (this.#isSent ||= !isStream));
    if (isStream) this.#upload(content, length).catch((error) => this.#connection.fail(this, error));
  }

  async #upload(content: Loose, length: number | undefined): Promise<void> {
    const write = (before: string, bytes: Uint8Array | null, after: string): Promise<void> =>
      new Promise((resolve) => this.#connection.write(before, bytes, after, resolve));

    let sent = 0;
    for (let chunk; (chunk = await content.read());) {
      sent += chunk.length;
      if (!this.#connection.serves(this) || sent > (length ?? Infinity)) break;

      if (length !== undefined) await write("", chunk, "");
      else if (chunk.length > 0) await write(`${chunk.length.toString(16)}\r\n`, chunk, "\r\n");
    }

    if (length === undefined) await write("0\r\n\r\n", null, "");
    else if (sent !== length)
      throw coded("UND_ERR_REQ_CONTENT_LENGTH_MISMATCH", "the length of the body differs from its Content-Length");
    this.#isSent = true;
  }

  /** The call has no further use for its connection. */
  #finish(): void {
    const { content } = this.#hop;
    if (!this.#isSent && content instanceof Source) content.cancel();
    this.#signal?.removeEventListener("abort", this.#abort);
    this.#wake?.();
  }

  onHead([, minorVersion, status, statusText, raw]: Head<number>): Framing | undefined {
    const headers = new Headers();
    for (let index = 0; index < raw.length; index += 2) appendReceived(headers, raw[index], raw[index + 1]);

    const field = (name: string): string | undefined => headers.get(name) ?? undefined;
    const lengths = { "content-length": field("content-length"), "transfer-encoding": field("transfer-encoding") };
    const isEmpty = this.#hop.method === "HEAD" || status === 204 || status === 304;
    const framing = isEmpty ? 0 : framingOf(lengths, "until close");
    if (framing === undefined) return undefined;

    this.#canReuse &&= framing !== "until close" && keepsAlive(minorVersion, field("connection"));
    this.#keepAlive = field("keep-alive");
    this.#resolve({ status, statusText, headers, body: () => this, discard: () => this.#discard() });
    return framing;
  }

  onBody(chunk: Uint8Array): void {
    if (this.#isDiscarded) return;

    // The application may detach the buffer of a chunk, so each has its own.
    this.#chunks.push(new Uint8Array(chunk));
    this.#unreadBytes += chunk.length;
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.#connection.pause();
    this.#wake?.();
  }

  /** A response that ends before its request also ends the upload. */
  onEnd(): void {
    this.#isReceived = true;
    if (this.#canReuse && this.#isSent) this.#connection.release(this.#keepAlive);
    else this.#connection.close();
    this.#finish();
  }

  onError(cause: unknown): void {
    const reason = cause instanceof Error ? cause.message : "the body of the request has failed";
    this.#reject(this.#signal?.aborted ? this.#signal.reason : Object.assign(failure(this.#hop, reason), { cause }));
    this.#error = new TypeError("terminated", { cause });
    this.#finish();
  }

  async read(): Promise<Uint8Array | null> {
    while (this.#chunks.length === 0 && !this.#isReceived && !this.#error) {
      this.#connection.resume();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }

    this.#signal?.throwIfAborted();
    const chunk = this.#chunks.shift() ?? null;
    if (!chunk && this.#error) throw this.#error;
    this.#unreadBytes -= chunk?.length ?? 0;
    return chunk;
  }

  cancel(): void {
    this.#chunks = [];
    this.#connection.fail(this, new Error("the body was cancelled"));
  }

  #discard(): void {
    this.#isDiscarded = true;
    this.#chunks = [];
    if (this.#connection.serves(this)) this.#connection.resume();
  }
}
