// The class ClientRequest.

import { abortError, Buffer, builtin, callable, coded, INIT, nextTick } from "../../core/index.ts";
import { Exchange } from "./exchange.ts";
import { isToken } from "./headers.ts";
import type { IncomingBase } from "./incoming.ts";
import { OutgoingBase } from "./outgoing.ts";

const METHODS_WITHOUT_BODY = new Set(["GET", "HEAD", "DELETE", "OPTIONS", "TRACE", "CONNECT"]);

export class RequestBase extends OutgoingBase {
  declare agent: Loose;
  declare method: string;
  declare path: string;
  declare host: string;
  declare protocol: string;
  declare timeout: number | undefined;
  declare maxHeaderSize: number | undefined;
  declare maxHeadersCount: number | undefined;
  declare aborted: boolean;
  declare reusedSocket: boolean;
  declare res: IncomingBase | null;

  override [INIT](...values: Loose[]): void {
    super[INIT]();
    const [options, onResponse] = requestOptions(values);
    const usual = options._defaultAgent ?? builtin("http").globalAgent;
    const agent =
      options.agent === false
        ? new usual.constructor()
        : (options.agent ?? (options.createConnection ? undefined : usual));
    const defaultPort = options.defaultPort || (agent ?? usual).defaultPort;
    const [host, port] = [options.hostname || options.host || "localhost", options.port || defaultPort];

    const { timeout, maxHeaderSize } = options;
    Object.assign(this, { agent, host, timeout, maxHeaderSize, aborted: false, reusedSocket: false, res: null });
    this.method = `${options.method || "GET"}`.toUpperCase();
    this.path = options.path || "/";
    this.protocol = options.protocol || usual.protocol;
    this.shouldKeepAlive = Boolean(agent?.keepAlive || agent?.maxSockets < Infinity);
    this._check(agent?.protocol ?? usual.protocol);

    if (options.headers) this._setAll(options.headers);
    if (options.setHost !== false && !this.hasHeader("host")) {
      const name = host.includes(":") && host[0] !== "[" ? `[${host}]` : host;
      this.setHeader("Host", Number(port) === defaultPort ? name : `${name}:${port}`);
    }
    if (options.auth && !this.hasHeader("authorization")) {
      this.setHeader("Authorization", `Basic ${Buffer.from(options.auth).toString("base64")}`);
    }
    if (this.hasHeader("expect")) this.flushHeaders();

    if (onResponse) this.once("response", onResponse);
    this._listenTo(options.signal);
    this._connect({ ...options, host, port, signal: undefined });
  }

  _check(protocol: string): void {
    if (!isToken(this.method))
      throw coded("ERR_INVALID_HTTP_TOKEN", `Method must be a valid HTTP token ["${this.method}"]`, TypeError);
    if (/[^\x21-\xff]/.test(this.path))
      throw coded("ERR_UNESCAPED_CHARACTERS", "Request path contains unescaped characters", TypeError);
    if (this.protocol !== protocol) {
      throw coded(
        "ERR_INVALID_PROTOCOL",
        `Protocol "${this.protocol}" not supported. Expected "${protocol}"`,
        TypeError,
      );
    }
  }

  _listenTo(signal?: AbortSignal): void {
    const abort = (): unknown => this.destroy(abortError(signal?.reason));
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    this.once("close", () => signal?.removeEventListener("abort", abort));
  }

  _connect(options: Loose): void {
    if (this.agent) return this.agent.addRequest(this, options);

    let isTaken = false;
    const take = (error: Error | null, socket: Loose): void => {
      if (!isTaken) this.onSocket(socket, error);
      isTaken = true;
    };
    const socket = options.createConnection({ ...options, path: options.socketPath }, take);
    if (socket) take(null, socket);
  }

  onSocket(socket: Loose, failure?: Error | null): void {
    nextTick(() => {
      if (!failure && !this.destroyed) return new Exchange(this, socket);

      socket?.on("error", () => {}).destroy();
      const error = failure ?? this.errored ?? (this.aborted ? undefined : coded("ECONNRESET", "socket hang up"));
      if (error) this.emit("error", error);
      return this._close();
    });
  }

  override _implicitHeader(): void {
    // Such a request has no body unless the application sends one.
    const isEmpty = METHODS_WITHOUT_BODY.has(this.method) && (this._contentLength === 0 || this.hasHeader("upgrade"));
    this._hasBody = !isEmpty;
    this._storeHeader(`${this.method} ${this.path} HTTP/1.1\r\n${this._lines()}`);
    this._hasBody = true;
    this.chunkedEncoding ||= /\bchunked\b/i.test(this.getHeader("transfer-encoding"));
  }

  override destroy(error?: Error): this {
    if (!this.destroyed) this.res?._dump();
    return super.destroy(error);
  }

  abort(): void {
    if (!this.aborted) nextTick(() => this.emit("abort"));
    this.aborted = true;
    this.destroy();
  }

  override setTimeout(ms: number, onTimeout?: Callback): this {
    this.timeout = ms;
    this.socket?.setTimeout(ms);
    return onTimeout ? this.once("timeout", onTimeout) : this;
  }

  setNoDelay(): void {}

  setSocketKeepAlive(): void {}
}

export const ClientRequest = callable(RequestBase, "ClientRequest");

/** Takes a URL, options or both, and a callback. */
export function requestOptions(values: Loose[]): [Loose, Callback | undefined] {
  const [first] = values;
  const url = typeof first === "string" ? new URL(first) : first?.searchParams && first.href ? first : undefined;
  const options = values.slice(url ? 1 : 0).filter((value) => typeof value === "object");

  const ofUrl = url && {
    protocol: url.protocol,
    hostname: url.hostname.replace(/^\[|\]$/g, ""),
    port: url.port ? Number(url.port) : undefined,
    path: url.pathname + url.search,
    auth:
      url.username || url.password
        ? `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`
        : undefined,
  };
  return [Object.assign({}, ofUrl, ...options), values.find((value) => typeof value === "function")];
}
