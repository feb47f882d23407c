// The class Socket of node:net: a stream on a pipe of the engine.

import { Duplex } from "node:stream";
import {
  begin,
  builtin,
  bytesOf,
  callable,
  cancel,
  clearTimeout,
  coded,
  engine,
  type Holder,
  INIT,
  nextTick,
  setTimeout,
  systemError,
  type Timeout,
  toBuffer,
  unavailable,
} from "../../core/index.ts";
import { checkPort, isIP, shown } from "./addresses.ts";

type Done = (error?: Error | null) => void;
type Piece = { chunk: string | Uint8Array; encoding: string };

/** The method that gives a socket its pipe. */
export const OPEN = Symbol("open");

export class SocketBase extends Duplex {
  declare connecting: boolean;
  declare bytesRead: number;
  declare bytesWritten: number;
  declare timeout: number | undefined;
  declare server: object | null;
  declare _handle: { id: number } | null;
  declare _holder: Holder;
  /** The ids of the operations that run: reading, and one of the others. */
  declare _reading: number;
  declare _other: number;
  /** Ends the write that waits. */
  declare _abandon: (() => void) | undefined;
  declare _timer: Timeout | undefined;
  /** The name or address that `connect` has got. */
  declare _host: string | undefined;
  declare _peer: [string, number] | undefined;

  [INIT](options: Loose = {}): void {
    const { allowHalfOpen = false, signal, highWaterMark = 64 << 10 } = options;
    (Duplex as Loose).call(this, { allowHalfOpen, signal, highWaterMark, emitClose: false, decodeStrings: false });
    this.connecting = false;
    this.bytesRead = this.bytesWritten = this._reading = this._other = 0;
    this.server = this._handle = null;
    this._holder = { hasRef: true };
  }

  connect(...values: Loose[]): this {
    const [options, onConnect] = connectOptions(values);
    if (options.path) unavailable("a Unix socket", "connect to a host and a port")();
    const [host, port] = [options.host || "localhost", checkPort(options.port)];
    if (onConnect) this.once("connect", onConnect);
    if (this.destroyed) (this as Loose)._undestroy();
    this.connecting = true;
    this._host = host;
    this._timer?.refresh();

    const lookUp = options.lookup ?? builtin("dns").lookup;
    if (isIP(host)) nextTick(() => this._connectTo([host], port));
    else
      lookUp(host, { all: true, family: options.family }, (error: Error | null, found: Loose) => {
        if (!this.connecting) return;
        if (error) return void this.destroy(error);

        const addresses: string[] = typeof found === "string" ? [found] : found.map((it: Loose) => it.address);
        this.emit("lookup", null, addresses[0], isIP(addresses[0]), host);
        this._connectTo(addresses, port);
      });
    return this;
  }

  _connectTo([address, ...others]: string[], port: number): void {
    if (!this.connecting) return;

    this._other = begin((code, id) => {
      if (!code) return this[OPEN](id);
      if (others.length > 0) return this._connectTo(others, port);
      this.destroy(systemError(code, "connect", () => `connect ${code} ${address}:${port}`, { address, port }));
    }, this._holder);
    engine.connect(this._other, address, port);
  }

  [OPEN](id: number): void {
    const wasConnecting = this.connecting;
    this.connecting = false;
    this._handle = { id };
    this._peer = undefined;
    this._timer?.refresh();
    if (wasConnecting) this.emit("connect");
    if (wasConnecting) this.emit("ready");
    this._read();
  }

  override _read(): void {
    if (!this._handle || this._reading) return;

    this._reading = begin((code, bytes?: Uint8Array) => {
      this._timer?.refresh();
      if (code && !this._isEnd(code)) return void this.destroy(this._failure(code, "read"));
      if (!bytes) return void (this.push(null), this.read(0));

      this._reading = 0;
      this.bytesRead += bytes.length;
      if (this.push(toBuffer(bytes))) this._read();
    }, this._holder);
    engine.read(this._reading, this._handle.id);
  }

  override _write(chunk: string | Uint8Array, encoding: string, done: Done): void {
    this._writev([{ chunk, encoding }], done);
  }

  override _writev(pieces: Piece[], done: Done): void {
    if (!this._handle) return this._whenOpen(done, () => this._writev(pieces, done));

    const chunks: (string | Uint8Array | boolean)[] = [];
    for (const { chunk, encoding } of pieces) {
      const isPlain = typeof chunk !== "string" || encoding === "utf8" || encoding === "latin1";
      const data = isPlain ? chunk : bytesOf(chunk, encoding);
      chunks.push(data, encoding === "latin1");
      this.bytesWritten += typeof data === "string" && encoding === "utf8" ? engine.utf8Length(data) : data.length;
    }

    this._timer?.refresh();
    if (engine.write(this._handle.id, chunks)) done();
    else this._operate("write", done, engine.finishWrite);
  }

  override _final(done: Done): void {
    if (!this._handle) return this.connecting ? this._whenOpen(done, () => this._final(done)) : done();
    // The next read reports a connection that has broken.
    this._operate("shutdown", () => done(), engine.shutdown);
  }

  _whenOpen(done: Done, retry: () => void): void {
    if (!this.connecting) return done(closedError());
    this._abandon = () => done(closedError());
    this.once("connect", () => ((this._abandon = undefined), retry()));
  }

  _operate(syscall: string, done: Done, start: (id: number, handle: number) => void): void {
    this._abandon = () => done(closedError());
    this._other = begin((code) => {
      this._abandon = undefined;
      this._timer?.refresh();
      done(code ? this._failure(code, syscall) : null);
    }, this._holder);
    start(this._other, this._handle?.id as number);
  }

  /** Says whether a failed read is only the end of the stream. */
  _isEnd(_code: string): boolean {
    return false;
  }

  _failure(code: string, syscall: string): Error {
    return systemError(code, syscall, () => `${syscall} ${code}`);
  }

  override _destroy(error: Error | null, done: Done): void {
    this.connecting = false;
    clearTimeout(this._timer);
    cancel(this._reading);
    cancel(this._other);
    if (this._handle) engine.close(this._handle.id);
    this._handle = null;
    this._reading = this._other = 0;

    done(error);
    this._abandon?.();
    this._abandon = undefined;
    nextTick(() => this.emit("close", Boolean(error)));
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  resetAndDestroy(): this {
    return this.destroy();
  }

  setTimeout(ms: number, onTimeout?: Callback): this {
    if (this.destroyed) return this;

    this.timeout = ms;
    clearTimeout(this._timer);
    this._timer = ms > 0 ? setTimeout(() => this.emit("timeout"), ms).unref() : undefined;
    if (onTimeout) this[ms > 0 ? "once" : "removeListener"]("timeout", onTimeout);
    return this;
  }

  /** The network of a task sends at once, and notices a lost peer by itself. */
  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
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

  address(): { address?: string; family?: string; port?: number } {
    return shown(this._handle ? engine.localAddress(this._handle.id) : undefined) ?? {};
  }

  _remote(): [string, number] | undefined {
    return (this._peer ??= this._handle ? engine.remoteAddress(this._handle.id) : undefined);
  }

  get remoteAddress(): string | undefined {
    return this._remote()?.[0];
  }

  get remotePort(): number | undefined {
    return this._remote()?.[1];
  }

  get remoteFamily(): string | undefined {
    return shown(this._remote())?.family;
  }

  get localAddress(): string | undefined {
    return this.address().address;
  }

  get localPort(): number | undefined {
    return this.address().port;
  }

  get pending(): boolean {
    return !this._handle;
  }

  get bufferSize(): number {
    return this.writableLength;
  }

  get readyState(): string {
    if (this.connecting) return "opening";
    if (this.readable) return this.writable ? "open" : "readOnly";
    return this.writable ? "writeOnly" : "closed";
  }
}

export const Socket = callable(SocketBase, "Socket");

/** Takes `(options)`, `(port, host)` or `(path)`, each with a callback. */
export function connectOptions(values: Loose[]): [Loose, Callback | undefined] {
  const [first, second] = values;
  const callback = typeof values.at(-1) === "function" ? values.at(-1) : undefined;
  if (typeof first === "object" && first) return [first, callback];
  if (typeof first === "string" && Number.isNaN(Number(first))) return [{ path: first }, callback];

  const port = typeof first === "function" ? undefined : first;
  return [{ port, host: typeof second === "string" ? second : undefined }, callback];
}

function closedError(): Error {
  return coded("ERR_SOCKET_CLOSED", "Socket is closed");
}
