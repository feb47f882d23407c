// The class Server of node:net.

import {
  begin,
  builtin,
  callable,
  cancel,
  coded,
  engine,
  EventEmitter,
  type Holder,
  INIT,
  lifecycle,
  nextTick,
  process,
  systemError,
  unavailable,
} from "../../core/index.ts";
import { checkPort, isIP, shown } from "./addresses.ts";
import { connectOptions, OPEN, Socket } from "./socket.ts";

const ALL_ADDRESSES = "0.0.0.0";

export class ServerBase extends EventEmitter {
  declare allowHalfOpen: boolean;
  declare pauseOnConnect: boolean;
  declare maxConnections: number | undefined;
  declare _handle: { id: number } | null;
  declare _holder: Holder;
  declare _accepting: number;
  declare _connections: number;

  [INIT](options?: Loose, onConnection?: Callback): void {
    (EventEmitter as Loose).call(this);
    this.allowHalfOpen = Boolean(options?.allowHalfOpen);
    this.pauseOnConnect = Boolean(options?.pauseOnConnect);
    this._handle = null;
    this._holder = { hasRef: true };
    this._accepting = this._connections = 0;
    lifecycle.mayServe = true;

    const listener = typeof options === "function" ? options : onConnection;
    if (listener) this.on("connection", listener);
  }

  listen(...values: Loose[]): this {
    const [options, onListening] = connectOptions(values);
    if (this._handle)
      throw coded("ERR_SERVER_ALREADY_LISTEN", "Listen method has been called more than once without closing.");
    if (options.path || options.fd !== undefined) unavailable("a Unix socket", "listen on a port")();
    const [host, port] = [hostOf(options), checkPort(options.port ?? 0)];
    if (onListening) this.once("listening", onListening);
    options.signal?.addEventListener("abort", () => this.close());

    if (isIP(host)) this._listenOn(host, port);
    else
      builtin("dns").lookup(host, (error: Error, ip: string) =>
        error ? this.emit("error", error) : this._listenOn(ip, port),
      );
    return this;
  }

  _listenOn(address: string, port: number): void {
    try {
      this._handle = { id: engine.listen(address, port) };
    } catch (cause) {
      const { code } = cause as Loose;
      const error = systemError(code, "listen", (text) => `listen ${code}: ${text} ${address}:${port}`, {
        address,
        port,
      });
      return nextTick(() => this.emit("error", error));
    }

    this._accept(this._handle.id);
    nextTick(() => {
      if (!this._handle) return;
      this.emit("listening");
      lifecycle.reportReady();
    });
  }

  _accept(listener: number): void {
    this._accepting = begin((code, id) => {
      if (code)
        return void this.emit(
          "error",
          systemError(code, "accept", () => `accept ${code}`),
        );

      this._accept(listener);
      if (this._connections >= (this.maxConnections ?? Infinity)) return engine.close(id);

      const socket = new Socket({ allowHalfOpen: this.allowHalfOpen });
      socket.server = this;
      if (this.pauseOnConnect) socket.pause();
      socket[OPEN](id);
      this._connections++;
      socket.once("close", () => (this._connections--, this._closeIfDrained()));
      this.emit("connection", socket);
    }, this._holder);
    engine.accept(this._accepting, listener);
  }

  close(onClose?: (error?: Error) => void): this {
    const error = this._handle ? [] : [coded("ERR_SERVER_NOT_RUNNING", "Server is not running.")];
    if (typeof onClose === "function") this.once("close", () => onClose(...error));

    cancel(this._accepting);
    if (this._handle) engine.close(this._handle.id);
    this._handle = null;
    this._closeIfDrained();
    return this;
  }

  _closeIfDrained(): void {
    if (!this._handle && this._connections === 0) nextTick(() => this.emit("close"));
  }

  address(): object | null {
    return (this._handle && shown(engine.localAddress(this._handle.id))) ?? null;
  }

  getConnections(callback: Callback): this {
    nextTick(callback, null, this._connections);
    return this;
  }

  ref(): this {
    this._holder.hasRef = true;
    return this;
  }

  unref(): this {
    this._holder.hasRef = false;
    return this;
  }

  get listening(): boolean {
    return Boolean(this._handle);
  }
}

export const Server = callable(ServerBase, "Server");

/** A task without a network has no address for its name. Fastify listens on localhost unless it gets a host. */
function hostOf({ host }: Loose): string {
  const isForAll = host === process.env.HOSTNAME || (host === "localhost" && process.env.HOST === ALL_ADDRESSES);
  return !host || isForAll ? ALL_ADDRESSES : host;
}
