// The class Server of node:http: its settings, its timeouts, and its graceful end.

import { callable, clearTimeout, coded, engine, INIT, lifecycle, setInterval, type Timeout } from "../../core/index.ts";
import { ServerBase } from "../net/index.ts";
import { Connection } from "./connection.ts";
import { IncomingMessage } from "./incoming.ts";
import { ServerResponse } from "./response.ts";

const CHECK_INTERVAL_MS = 1000;
/** A connection stays open so much longer than the server says, because a request may be on its way. */
const KEEP_ALIVE_GRACE_MS = 1000;
/** A task that stops waits so long for the next request of an idle connection, whose response then closes it. */
const DRAIN_LINGER_MS = 200;

export class HttpServerBase extends ServerBase {
  declare timeout: number;
  declare keepAliveTimeout: number;
  declare headersTimeout: number;
  declare requestTimeout: number;
  declare requireHostHeader: boolean;
  declare maxHeaderSize: number | undefined;
  declare maxHeadersCount: number | undefined;
  declare _classes: { IncomingMessage: typeof IncomingMessage; ServerResponse: typeof ServerResponse };
  declare _open: Set<Connection>;
  declare _isClosing: boolean;

  override [INIT](first?: Loose, second?: Callback): void {
    const [options, onRequest] = typeof first === "function" ? [{}, first] : [first ?? {}, second];
    super[INIT]({ allowHalfOpen: true });
    this.timeout = 0;
    this.keepAliveTimeout = options.keepAliveTimeout ?? 5000;
    this.headersTimeout = options.headersTimeout ?? 60_000;
    this.requestTimeout = options.requestTimeout ?? 300_000;
    this.requireHostHeader = options.requireHostHeader ?? true;
    this.maxHeaderSize = options.maxHeaderSize;
    this._classes = {
      IncomingMessage: options.IncomingMessage ?? IncomingMessage,
      ServerResponse: options.ServerResponse ?? ServerResponse,
    };
    this._open = new Set();
    this._isClosing = false;

    if (onRequest) this.on("request", onRequest);
    this.on("connection", (socket) => new Connection(this, socket));
    this.on("listening", () => this._watch());
  }

  _watch(): void {
    const timer = setInterval(() => this._checkTimeouts(), CHECK_INTERVAL_MS).unref();
    const drain = (): Promise<void> => this._drain();
    this._isClosing = false;
    lifecycle.drains.add(drain);
    lifecycle.awaitStop();
    this.once("close", () => (clearTimeout(timer), lifecycle.drains.delete(drain)));
  }

  _checkTimeouts(): void {
    const nowMs = engine.now();
    for (const connection of this._open) {
      const { request, socket, sinceMs, isIdle, hasServed } = connection;
      if (request?.complete && !socket.writableEnded) continue;

      const isBetweenRequests = (isIdle && hasServed) || socket.writableEnded;
      const limitMs = isBetweenRequests ? this.keepAliveTimeout : request ? this.requestTimeout : this.headersTimeout;
      if (!limitMs || nowMs - sinceMs < limitMs + (isBetweenRequests ? KEEP_ALIVE_GRACE_MS : 0)) continue;

      if (isBetweenRequests) socket.destroy();
      else connection.onError(coded("ERR_HTTP_REQUEST_TIMEOUT", "Request timeout"));
    }
  }

  /** Runs if the application has no listener for SIGTERM. */
  _drain(): Promise<void> {
    this._isClosing = true;
    const isQuiet = (it: Connection): boolean => it.isIdle && engine.now() - it.sinceMs >= DRAIN_LINGER_MS;

    return new Promise((resolve) => {
      const timer: Timeout = setInterval(
        () => [...this._open].every(isQuiet) && (timer.close(), resolve()),
        DRAIN_LINGER_MS,
      );
    });
  }

  override close(onClose?: (error?: Error) => void): this {
    this._isClosing = true;
    this.closeIdleConnections();
    return super.close(onClose);
  }

  closeIdleConnections(): void {
    for (const { socket, isIdle } of this._open) if (isIdle) socket.destroy();
  }

  closeAllConnections(): void {
    for (const { socket } of this._open) socket.destroy();
  }

  setTimeout(ms: number, onTimeout?: Callback): this {
    this.timeout = ms;
    return onTimeout ? this.on("timeout", onTimeout) : this;
  }
}

export const Server = callable(HttpServerBase, "Server");
