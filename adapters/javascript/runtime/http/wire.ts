// Moves headers and bodies between the web platform and wasi:http, for the server and for `fetch`.
//
// The engine never frees a handle of the host by itself. Each one that is made here has an owner that drops it.

import { Fields } from "wasi:http/types@0.3.2";
import { fromBinary, toBinary } from "../bytes.ts";
import { Gate } from "../gate.ts";
import { hold, release } from "../lifetime.ts";
import { CHUNK_BYTES } from "../limits.ts";
import { memo } from "../memo.ts";
import { Source } from "../web/body.ts";
import { appendReceived, Headers, visitHeaders } from "../web/headers.ts";

export type FieldList = [string, Uint8Array][];

/** The headers that describe one connection. The host sets them, and refuses them from a component. */
const CONNECTION_HEADERS = new Set([
  "connection",
  "host",
  "http2-settings",
  "keep-alive",
  "proxy-authenticate",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "transfer-encoding",
  "upgrade",
]);

const COMPLETE: Outcome<null> = { tag: "ok", val: null };

const bytesOf = memo(fromBinary);

/** `length` replaces the header Content-Length. */
export function toFields(headers: Headers, length?: number): Fields {
  const entries: FieldList = length === undefined ? [] : [["content-length", fromBinary(`${length}`)]];

  visitHeaders(headers, (value, name) => {
    const isReplaced = length !== undefined && name === "content-length";
    if (!isReplaced && !CONNECTION_HEADERS.has(name)) entries.push([name, bytesOf(value)]);
  });
  return Fields.fromList(entries);
}

/** Copies the fields, and frees their handle. */
export function listOf(fields: Fields): FieldList {
  const entries = fields.copyAll();
  fields[Symbol.dispose]();
  return entries;
}

export function headersFrom(entries: FieldList): Headers {
  const headers = new Headers();
  entries.forEach((entry) => appendReceived(headers, entry[0], toBinary(entry[1])));
  return headers;
}

/** Describes an error code of wasi:http, such as `connection refused`. */
export function describe(code: Variant): string {
  return code.tag.replaceAll("-", " ") + (typeof code.val === "string" ? `: ${code.val}` : "");
}

/** A body on its way to the host. After the message is made from `stream` and `trailers`, call `send`. */
export class OutgoingBody {
  readonly stream: HostReader | null = null;
  readonly trailers: FutureReader;
  readonly #content: Bytes | Source | null;
  readonly #writer: HostWriter | undefined;
  readonly #outcome: FutureWriter;

  constructor(content: Bytes | Source | null) {
    const trailers = wit.Future(wit.Future.RESULT_OPTION_OTHER_ERROR_CODE);
    this.trailers = trailers.readable;
    this.#outcome = trailers.writable;
    this.#content = content;

    if (content) {
      const { readable, writable } = wit.Stream(wit.Stream.U8);
      this.stream = readable;
      this.#writer = writable;
    }
  }

  /** Returns whether the receiver took the whole body. If the content fails, the receiver sees a broken message. */
  send(): Promise<boolean> {
    const content = this.#content;
    if (content instanceof Source) return this.#sendChunks(content);

    settle(this.#outcome, COMPLETE);
    if (!content) return Promise.resolve(true);

    return this.#write(content).then((isComplete) => {
      this.#writer?.drop();
      return isComplete;
    });
  }

  async #sendChunks(source: Source): Promise<boolean> {
    let outcome = COMPLETE;

    try {
      for (let chunk; (chunk = await source.read());) {
        if (await this.#write(chunk)) continue;
        source.cancel(new DOMException("The connection was closed", "AbortError"));
        return false;
      }
      return true;
    } catch (error) {
      outcome = { tag: "err", val: { tag: "internal-error", val: "the stream of the body failed" } };
      source.cancel(error);
      throw error;
    } finally {
      this.#writer?.drop();
      settle(this.#outcome, outcome);
    }
  }

  async #write(bytes: Uint8Array): Promise<boolean> {
    const { length } = bytes;
    for (let offset = 0; offset < length;) {
      const piece = offset === 0 && length <= CHUNK_BYTES ? bytes : bytes.subarray(offset, offset + CHUNK_BYTES);
      const count = await (this.#writer as HostWriter).write(piece);
      if (count === 0) return false;
      offset += count;
    }
    return true;
  }
}

type Consume<T> = (message: T, outcome: FutureReader) => [HostReader, FutureReader];

/** The handles of a body from the host. They are apart from its source, so that a finalizer can free them. */
class Handles<T extends Disposable> {
  message: T | undefined;
  stream: HostReader | undefined;
  trailers: FutureReader | undefined;

  constructor(message: T) {
    this.message = message;
  }

  free(): void {
    this.message?.[Symbol.dispose]();
    this.stream?.drop();
    this.trailers?.drop();
    this.message = this.stream = this.trailers = undefined;
  }
}

/** An application need not read a body to its end. */
const abandoned = new FinalizationRegistry<Handles<Disposable>>((handles) => handles.free());

/** A body from the host. It owns its message. */
export class IncomingBody<T extends Disposable> extends Source {
  readonly #handles: Handles<T>;
  readonly #consume: Consume<T>;
  #isReading = false;
  #failure: { reason: unknown } | undefined;
  /** Present during a read that `cancel` can interrupt. */
  #interruption: Gate | undefined;

  /** Whether `cancel` must also end a read that waits. That costs a gate for each read. */
  isInterruptible = false;
  /** Called when the body has ended, has failed or was cancelled. */
  onEnd: (() => void) | undefined;

  constructor(message: T, consume: Consume<T>) {
    super();
    this.#handles = new Handles(message);
    this.#consume = consume;
    abandoned.register(this, this.#handles);
  }

  async read(): Promise<Bytes | null> {
    const handles = this.#handles;
    if (handles.message) {
      const { readable, writable } = wit.Future(wit.Future.RESULT_VOID_ERROR_CODE);
      [handles.stream, handles.trailers] = this.#consume(handles.message, readable);
      handles.message = undefined;
      settle(writable, { tag: "ok" });
    }

    this.#isReading = true;
    hold();
    let chunk = null;
    if (handles.stream) chunk = await this.#next(handles.stream);
    if (!chunk && handles.trailers && !this.#failure) await this.#readOutcome(handles.trailers);
    release();
    this.#isReading = false;

    if (!chunk || this.#failure) this.#end();
    if (this.#failure) throw this.#failure.reason;
    return chunk;
  }

  cancel(reason?: unknown): void {
    this.#failure ??= { reason: reason ?? new DOMException("The body was cancelled", "AbortError") };
    this.#interruption?.open();
    if (!this.#isReading) this.#end();
  }

  /** Frees the handles without waiting for the garbage collector, unless the application has begun to read. */
  discardIfUnread(): void {
    if (this.#handles.message) this.cancel(new TypeError("the body of a request cannot be read after its response"));
  }

  async #next(stream: HostReader): Promise<Bytes | null> {
    const gate = (this.#interruption = this.isInterruptible ? new Gate() : undefined);
    let isWaiting = true;
    gate?.opened.then(() => isWaiting && stream.cancelRead());

    let result;
    do result = await stream.next();
    while (!result.done && result.value.length === 0 && !this.#failure);

    isWaiting = false;
    gate?.open();

    // Each chunk keeps a whole read buffer alive, which the garbage collector does not count. Its copy does not.
    return result.done ? null : result.value.slice();
  }

  /** A stream also ends if its connection breaks. Only the trailers tell the difference. */
  async #readOutcome(trailers: FutureReader): Promise<void> {
    const outcome = await trailers.read();
    if (outcome.tag === "ok") outcome.val?.[Symbol.dispose]();
    else this.#failure ??= { reason: new TypeError(`the body is incomplete: ${describe(outcome.val)}`) };
  }

  #end(): void {
    this.#handles.free();
    this.onEnd?.();
  }
}

function settle(writer: FutureWriter, outcome: Outcome<null>): void {
  writer.write(outcome).then(() => writer.drop());
}
