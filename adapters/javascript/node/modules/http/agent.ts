// The class Agent: gives each request a socket, and keeps idle ones for later requests.

import { callable, EventEmitter, INIT, nextTick } from "../../core/index.ts";
import { connect } from "../net/index.ts";

type Lists = Record<string, Loose[]>;

export class AgentBase extends EventEmitter {
  declare options: Loose;
  declare protocol: string;
  declare defaultPort: number;
  declare keepAlive: boolean;
  declare keepAliveMsecs: number;
  declare maxSockets: number;
  declare maxFreeSockets: number;
  declare maxTotalSockets: number;
  declare sockets: Lists;
  declare freeSockets: Lists;
  /** The requests that wait for a socket, each with its options. */
  declare requests: Lists;

  [INIT](options?: Loose): void {
    (EventEmitter as Loose).call(this);
    this.options = { ...options };
    this.protocol = "http:";
    this.defaultPort = 80;
    this.keepAlive = Boolean(options?.keepAlive);
    this.keepAliveMsecs = options?.keepAliveMsecs ?? 1000;
    this.maxSockets = options?.maxSockets || Infinity;
    this.maxFreeSockets = options?.maxFreeSockets || 256;
    this.maxTotalSockets = Infinity;
    [this.sockets, this.freeSockets, this.requests] = [0, 1, 2].map(() => Object.create(null));
    this.on("free", (socket, settings) => this._reuse(socket, settings));
  }

  getName(options: Loose = {}): string {
    return `${options.host || "localhost"}:${options.port ?? ""}:`;
  }

  createConnection(options: Loose, _done?: Callback): Loose {
    return connect(options);
  }

  addRequest(request: Loose, given: Loose): void {
    const options = { ...given, ...this.options, path: given.socketPath };
    const name = this.getName(options);
    const free = this.freeSockets[name]?.findLast((socket) => socket.writable);

    if (free) {
      remove(this.freeSockets, name, free);
      this.reuseSocket(free, request);
      (this.sockets[name] ??= []).push(free);
      request.onSocket(free);
    } else if ((this.sockets[name]?.length ?? 0) < this.maxSockets) {
      this.createSocket(request, options, (error, socket) => request.onSocket(socket, error));
    } else {
      (this.requests[name] ??= []).push([request, given]);
    }
  }

  createSocket(_request: Loose, options: Loose, done: (error: Error | null, socket?: Loose) => void): void {
    const name = this.getName(options);
    let isDone = false;
    const take = (error: Error | null, socket?: Loose): void => {
      if (isDone) return;
      isDone = true;
      if (error) return done(error);

      (this.sockets[name] ??= []).push(socket);
      const forget = (): void => this.removeSocket(socket, options);
      socket.on("free", () => this.emit("free", socket, options));
      socket.on("close", forget).on("agentRemove", forget);
      done(null, socket);
    };

    const socket = this.createConnection(options, take);
    if (socket) take(null, socket);
  }

  removeSocket(socket: Loose, options: Loose): void {
    const name = this.getName(options);
    remove(this.sockets, name, socket);
    remove(this.freeSockets, name, socket);
    this._serveWaiting(name);
  }

  _reuse(socket: Loose, options: Loose): void {
    const name = this.getName(options);
    const isWanted =
      this.requests[name] || (this.keepAlive && (this.freeSockets[name]?.length ?? 0) < this.maxFreeSockets);
    if (!socket.writable || !isWanted || !this.keepSocketAlive(socket)) return socket.destroy();

    remove(this.sockets, name, socket);
    (this.freeSockets[name] ??= []).push(socket);
    for (const event of IDLE_EVENTS) socket.on(event, destroyIdle);
    this._serveWaiting(name);
  }

  _serveWaiting(name: string): void {
    const waiting = this.requests[name]?.[0];
    if (!waiting) return;

    remove(this.requests, name, waiting);
    nextTick(() => this.addRequest(waiting[0], waiting[1]));
  }

  keepSocketAlive(socket: Loose): boolean {
    socket.unref?.();
    socket.setTimeout?.(this.options.timeout ?? 0);
    return true;
  }

  reuseSocket(socket: Loose, request: Loose): void {
    for (const event of IDLE_EVENTS) socket.removeListener(event, destroyIdle);
    request.reusedSocket = true;
    socket.ref?.();
  }

  destroy(): void {
    for (const socket of [...Object.values(this.freeSockets), ...Object.values(this.sockets)].flat()) socket.destroy();
  }
}

const IDLE_EVENTS = ["data", "end", "error", "timeout"];

export const Agent = callable(AgentBase, "Agent");

function destroyIdle(this: Loose): void {
  this.destroy();
}

function remove(lists: Lists, name: string, item: unknown): void {
  const rest = lists[name]?.filter((other) => other !== item) ?? [];
  if (rest.length > 0) lists[name] = rest;
  else delete lists[name];
}
