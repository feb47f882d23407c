// Reads the response to one request of a client, and then frees or closes its socket.

import { coded, engine, nextTick } from "../../core/index.ts";
import { IncomingMessage } from "./incoming.ts";
import { type Framing, framingOf, keepsAlive, parseError, Parser, type Receiver } from "./parser.ts";
import type { RequestBase } from "./request.ts";

export class Exchange implements Receiver<number> {
  readonly #request: RequestBase;
  readonly #socket: Loose;
  readonly #parser: Parser<number>;
  readonly #listeners: Record<string, Callback>;
  #hasFailed = false;

  constructor(request: RequestBase, socket: Loose) {
    [this.#request, this.#socket] = [request, socket];
    this.#parser = new Parser(engine.parseResponse, this, request.maxHeaderSize);
    this.#listeners = {
      data: (bytes: Buffer) => this.#parser.push(bytes),
      end: () => (this.#parser.finish(), socket.destroy()),
      close: () => this.#onClose(),
      error: (error: Error) => this.#fail(error),
      drain: () => request._drain(),
      timeout: () => (request.res?.emit("timeout"), request.emit("timeout")),
    };

    for (const event in this.#listeners) socket.on(event, this.#listeners[event]);
    socket.setTimeout?.(request.timeout ?? 0);
    request._attach(socket);
    if (socket.destroyed) nextTick(() => this.#onClose());
  }

  onHead([, minorVersion, status, reason, rawHeaders]: Head<number>): Framing {
    const request = this.#request;
    const response = new IncomingMessage(this.#socket);
    response._begin(minorVersion, rawHeaders, request.maxHeadersCount);
    Object.assign(response, { statusCode: status, statusMessage: reason, req: request });

    const { headers } = response;
    if (request.method === "CONNECT" || (status === 101 && rawHeaders.some((name) => /^upgrade$/i.test(name))))
      return this.#upgrade(response);
    if (status < 200 && status !== 101) {
      if (status === 100) request.emit("continue");
      request.emit("information", response);
      return 0;
    }

    const framing =
      request.method === "HEAD" || status === 204 || status === 304 ? 0 : framingOf(headers, "until close");
    if (framing === undefined) return (this.onError(parseError("HPE_INVALID_CONTENT_LENGTH")), "upgrade");

    request.shouldKeepAlive &&= framing !== "until close" && keepsAlive(minorVersion, headers.connection);
    request.res = response;
    response.once("end", () =>
      request.writableFinished ? this.#release() : request.once("finish", () => this.#release()),
    );
    if (!request.emit("response", response)) response._dump();
    return framing;
  }

  onBody(chunk: Buffer): void {
    this.#request.res?._receive(chunk);
  }

  onEnd(trailers: string[]): void {
    if (!this.#request.res) return this.#parser.next();
    this.#request.res._end(trailers);
    this.#socket.resume();
  }

  onError(error: Error): void {
    this.#socket.destroy();
    this.#fail(error);
  }

  #fail(error: Error): void {
    if (this.#hasFailed || this.#request.res?.complete) return;
    this.#hasFailed = true;
    this.#request.emit("error", error);
  }

  #upgrade(response: Loose): Framing {
    const [request, socket] = [this.#request, this.#socket];
    this.#detach();
    socket.readableFlowing = null;
    socket.emit("agentRemove");

    request.res = Object.assign(response, { upgrade: true, complete: true });
    const event = request.method === "CONNECT" ? "connect" : "upgrade";
    if (!request.emit(event, response, socket, this.#parser.unread)) socket.destroy();
    request._close();
    return "upgrade";
  }

  #release(): void {
    const [request, socket] = [this.#request, this.#socket];
    if (!request.shouldKeepAlive || socket.destroyed || this.#parser.unread.length > 0) return void socket.destroy();

    this.#detach();
    request.destroyed = true;
    socket.emit("free");
    nextTick(() => request._close());
  }

  #detach(): void {
    for (const event in this.#listeners) this.#socket.removeListener(event, this.#listeners[event]);
    this.#socket._httpMessage = null;
  }

  #onClose(): void {
    const { res } = this.#request;
    if (!res) this.#fail(coded("ECONNRESET", "socket hang up"));
    else if (!res.complete) res._abort();
    this.#request._close();
  }
}
