// Serves the requests of one connection, one after the other.

import { engine, nextTick, state } from "../../core/index.ts";
import type { IncomingBase } from "./incoming.ts";
import { type Framing, framingOf, keepsAlive, parseError, Parser, type Receiver } from "./parser.ts";
import type { ResponseBase } from "./response.ts";
import type { HttpServerBase } from "./server.ts";
import { METHODS, STATUS_CODES } from "./statuses.ts";

/** So much of the next requests is read while one is answered. Reading shows whether the client has left. */
const READ_AHEAD_BYTES_MAX = 64 << 10;
const STATUS_OF_ERROR: Record<string, number> = { HPE_HEADER_OVERFLOW: 431, ERR_HTTP_REQUEST_TIMEOUT: 408 };
const KNOWN_METHODS = new Set(METHODS);

export class Connection implements Receiver<string> {
  readonly socket: Loose;
  /** When it began to wait for the next request, or for the rest of this one. */
  sinceMs = engine.now();
  hasServed = false;
  request: IncomingBase | undefined;
  response: ResponseBase | undefined;
  readonly #server: HttpServerBase;
  readonly #parser: Parser<string>;
  readonly #listeners: Record<string, Callback>;

  constructor(server: HttpServerBase, socket: Loose) {
    this.#server = server;
    this.socket = socket;
    this.#parser = new Parser(engine.parseRequest, this, server.maxHeaderSize);
    this.#listeners = {
      data: (bytes: Buffer) => this.#onData(bytes),
      end: () => this.#onClientEnd(),
      close: () => this.#onClose(),
      error: (error: Error) => this.onError(error),
      drain: () => this.response?._drain(),
      timeout: () => this.#onTimeout(),
    };

    for (const event in this.#listeners) socket.on(event, this.#listeners[event]);
    if (server.timeout) socket.setTimeout?.(server.timeout);
    server._open.add(this);
  }

  get isIdle(): boolean {
    return !this.request && this.#parser.unread.length === 0;
  }

  onHead([, minorVersion, method, target, rawHeaders]: Head<string>): Framing {
    const server = this.#server;
    const request = new server._classes.IncomingMessage(this.socket);
    request._begin(minorVersion, rawHeaders, server.maxHeadersCount);
    request.method = method;
    request.url = target;

    const { headers } = request;
    const framing = framingOf(headers, 0);
    const lacksHost = headers.host === undefined && minorVersion > 0 && server.requireHostHeader;
    if (framing === undefined || lacksHost || !KNOWN_METHODS.has(method)) {
      this.onError(parseError(framing === undefined ? "HPE_INVALID_CONTENT_LENGTH" : "HPE_INVALID_METHOD_OR_HOST"));
      return "upgrade";
    }

    const wantsUpgrade = headers.upgrade !== undefined && /\bupgrade\b/i.test(headers.connection);
    if (method === "CONNECT" || (wantsUpgrade && server.listenerCount("upgrade") > 0)) return this.#upgrade(request);

    const response = new server._classes.ServerResponse(request);
    response.shouldKeepAlive = keepsAlive(minorVersion, headers.connection) && !server._isClosing;
    response._keepAliveTimeout = server.keepAliveTimeout;
    response._attach(this.socket);
    response.on("finish", () => this.#onFinish(request, response));
    this.request = request;
    this.response = response;

    // A store that one request has entered must not reach the next one.
    const { context } = state;
    this.#announce(request, response);
    state.context = context;
    return framing;
  }

  onBody(chunk: Buffer): void {
    this.request?._receive(chunk);
  }

  onEnd(trailers: string[]): void {
    this.request?._end(trailers);
    if (this.response) this.socket.resume();
    else this.#next();
  }

  onError(error: Loose): void {
    const { socket } = this;
    socket.removeListener("error", this.#listeners.error).on("error", () => {});
    if (this.#server.emit("clientError", error, socket)) return;

    const status = STATUS_OF_ERROR[error.code] ?? 400;
    if (!socket.writable || this.response?._headerSent) return void socket.destroy();
    socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`, () => socket.destroy());
  }

  #announce(request: IncomingBase, response: ResponseBase): void {
    const [server, { expect }] = [this.#server, request.headers];
    if (expect === undefined || request.httpVersionMinor === 0) return void server.emit("request", request, response);

    if (!/\b100-continue\b/i.test(expect)) {
      if (!server.emit("checkExpectation", request, response)) response.writeHead(417).end();
    } else if (!server.emit("checkContinue", request, response)) {
      response.writeContinue();
      server.emit("request", request, response);
    }
  }

  #upgrade(request: IncomingBase): Framing {
    const { socket } = this;
    for (const event in this.#listeners) socket.removeListener(event, this.#listeners[event]);
    socket.readableFlowing = null;
    this.#server._open.delete(this);

    request.upgrade = true;
    request._end([]);
    const event = request.method === "CONNECT" ? "connect" : "upgrade";
    if (!this.#server.emit(event, request, socket, this.#parser.unread)) socket.destroy();
    return "upgrade";
  }

  #onData(bytes: Buffer): void {
    if (this.isIdle) this.sinceMs = engine.now();
    this.#parser.push(bytes);
    if (this.#parser.state === "waiting" && this.#parser.unread.length > READ_AHEAD_BYTES_MAX) this.socket.pause();
  }

  #onFinish(request: IncomingBase, response: ResponseBase): void {
    if (!request._consuming || !request.complete) request._dump();
    this.socket._httpMessage = response.socket = null;
    this.response = undefined;
    nextTick(() => response._close());

    if (!response.shouldKeepAlive) this.socket.end(() => request.complete && this.socket.destroy());
    else if (request.complete) this.#next();
  }

  #next(): void {
    if (this.socket.writableEnded) return;

    this.request = undefined;
    this.hasServed = true;
    this.sinceMs = engine.now();
    if (!this.#server.listening && this.#server._isClosing && this.isIdle) return void this.socket.destroy();
    if (this.socket.isPaused()) this.socket.resume();
    this.#parser.next();
  }

  #onClientEnd(): void {
    if (!this.#parser.finish()) this.onError(parseError("HPE_INVALID_EOF_STATE"));
    else this.socket.end();
  }

  #onTimeout(): void {
    const { request, response, socket } = this;
    const listened = [request?.complete ? undefined : request, response, this.#server].map((it) =>
      it?.emit("timeout", socket),
    );
    if (!listened.includes(true)) socket.destroy();
  }

  #onClose(): void {
    this.#server._open.delete(this);
    if (this.response || !this.request?.complete) this.request?._abort();
    this.response?._close();
  }
}
