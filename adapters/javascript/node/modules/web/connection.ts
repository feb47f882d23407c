// A connection of `fetch`. It serves one call at a time, and waits for the next one to the same origin.

import { builtin, coded, engine } from "../../core/index.ts";
import { type Framing, parseError, Parser, type Receiver } from "../http/parser.ts";

/** Servers of Node.js close an idle connection after 5 seconds. */
const IDLE_MS_MAX = 4000;
/** If a server names its timeout, the connection closes so much earlier. */
const IDLE_MARGIN_MS = 1000;
const IDLE_PER_ORIGIN_MAX = 256;

export interface Call {
  /** Returns nothing if the length of the body is invalid. */
  onHead(head: Head<number>): Framing | undefined;
  onBody(chunk: Uint8Array): void;
  onEnd(): void;
  /** The connection has closed before the end of the response. */
  onError(cause: unknown): void;
}

/** The idle connections to each origin. */
const idle = new Map<string, Connection[]>();

export class Connection implements Receiver<number> {
  readonly #origin: string;
  readonly #socket: Loose;
  readonly #parser = new Parser(engine.parseResponse, this);
  #call: Call | undefined;
  /** Whether the last head had a status such as 100, which another head follows. */
  #isInterim = false;

  static take(url: URL, call: Call): Connection {
    const connection = idle.get(url.origin)?.at(-1) ?? new Connection(url);
    connection.#leaveIdle();
    connection.#call = call;
    connection.#socket.ref();
    return connection;
  }

  constructor(url: URL) {
    const isSecure = url.protocol === "https:";
    const [host, port] = [url.hostname.replace(/^\[|\]$/g, ""), Number(url.port || (isSecure ? 443 : 80))];
    const hangUp = (): void => this.onError(coded("ECONNRESET", "socket hang up"));

    this.#origin = url.origin;
    this.#socket = builtin(isSecure ? "tls" : "net").connect({ host, port });
    this.#socket
      .on("data", (bytes: Buffer) => (this.#call ? this.#parser.push(bytes) : this.close()))
      .on("end", () => (this.#parser.finish(), hangUp()))
      .on("close", hangUp)
      .on("error", (error: Error) => this.onError(error))
      .on("timeout", () => this.#call ?? this.close());
  }

  serves(call: Call): boolean {
    return this.#call === call;
  }

  /** Sends the three parts at once. Also calls `done` if the connection has closed. */
  write(before: string, bytes: Uint8Array | null, after: string, done: () => void): void {
    if (!this.#call) return done();

    const socket = this.#socket;
    socket.cork();
    if (before) socket.write(before, "latin1");
    if (bytes) socket.write(bytes);
    socket.write(after, "latin1", () => done());
    socket.uncork();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    if (this.#socket.isPaused()) this.#socket.resume();
  }

  /** The request and its response must be complete. `keepAlive` is the header of that name. */
  release(keepAlive: string | undefined): void {
    const seconds = keepAlive && /\btimeout=(\d+)/i.exec(keepAlive)?.[1];
    const idleMs = seconds ? Math.min(IDLE_MS_MAX, Number(seconds) * 1000 - IDLE_MARGIN_MS) : IDLE_MS_MAX;
    const others = idle.get(this.#origin) ?? [];
    const isClean = this.#parser.unread.length === 0 && this.#socket.writable;
    if (!isClean || idleMs <= 0 || others.length >= IDLE_PER_ORIGIN_MAX) return this.close();

    this.#call = undefined;
    this.#parser.next();
    this.#socket.setTimeout(idleMs).unref();
    others.push(this);
    idle.set(this.#origin, others);
  }

  fail(call: Call, cause: unknown): void {
    if (this.serves(call)) this.onError(cause);
  }

  close(): void {
    this.#call = undefined;
    this.#leaveIdle();
    this.#socket.destroy();
  }

  #leaveIdle(): void {
    const others = idle.get(this.#origin) ?? [];
    const index = others.lastIndexOf(this);
    if (index >= 0) others.splice(index, 1);
    if (others.length === 0) idle.delete(this.#origin);
  }

  onHead(head: Head<number>): Framing {
    const status = head[2];
    this.#isInterim = status < 200 && status !== 101;
    if (this.#isInterim) return 0;

    const framing = status === 101 ? undefined : this.#call?.onHead(head);
    if (framing !== undefined) return framing;
    this.onError(parseError(status === 101 ? "HPE_INVALID_STATUS" : "HPE_INVALID_CONTENT_LENGTH"));
    return "upgrade";
  }

  onBody(chunk: Buffer): void {
    this.#call?.onBody(chunk);
  }

  onEnd(): void {
    if (this.#isInterim) return this.#parser.next();
    this.resume();
    this.#call?.onEnd();
  }

  onError(cause: unknown): void {
    const call = this.#call;
    this.close();
    call?.onError(cause);
  }
}
