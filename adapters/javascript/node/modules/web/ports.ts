// MessageChannel, whose two ports are in the only thread.

import { setImmediate, unavailable } from "../../core/index.ts";

type Listener = (value: Loose) => unknown;

const CREATING = Symbol("creating");

export class MessageEvent extends Event {
  readonly data: unknown;
  readonly ports: readonly MessagePort[];

  constructor(type: string, options?: { data?: unknown; ports?: MessagePort[] }) {
    super(type);
    [this.data, this.ports] = [options?.data ?? null, options?.ports ?? []];
  }
}

/** Nothing outside the task can send a message, so a port never keeps a program alive. */
export class MessagePort extends EventTarget {
  static connect(): [MessagePort, MessagePort] {
    const [first, second] = [new MessagePort(CREATING), new MessagePort(CREATING)];
    [first.#other, second.#other] = [second, first];
    return [first, second];
  }

  static receive(port: MessagePort): { message: unknown } | undefined {
    return port.#queue.length > 0 ? { message: port.#queue.shift() } : undefined;
  }

  #other: MessagePort | undefined;
  #isStarted = false;
  #onmessage: Listener | null = null;
  readonly #queue: unknown[] = [];
  /** What `on` has added for each of its listeners. */
  readonly #wrappers = new Map<Listener, Listener>();

  constructor(token?: symbol) {
    if (token !== CREATING) throw new TypeError("Illegal constructor");
    super();
  }

  get onmessage(): Listener | null {
    return this.#onmessage;
  }

  set onmessage(listener: Listener | null) {
    if (this.#onmessage) this.removeEventListener("message", this.#onmessage);
    this.#onmessage = listener;
    if (listener) this.addEventListener("message", listener);
  }

  override addEventListener(type: string, listener: Listener, options?: Loose): void {
    super.addEventListener(type, listener, options);
    if (type === "message") this.start();
  }

  on(type: string, listener: Listener, options?: object): this {
    this.#wrappers.set(listener, (event) => listener.call(this, event.data));
    this.addEventListener(type, this.#wrappers.get(listener)!, options);
    return this;
  }

  once(type: string, listener: Listener): this {
    return this.on(type, listener, { once: true });
  }

  off(type: string, listener: Listener): this {
    this.removeEventListener(type, this.#wrappers.get(listener) ?? listener);
    return this;
  }

  removeListener(type: string, listener: Listener): this {
    return this.off(type, listener);
  }

  postMessage(value: unknown, options?: Loose): void {
    if ((options?.transfer ?? options)?.length > 0) unavailable("a transfer through a MessagePort")();
    const [other, copy] = [this.#other, structuredClone(value)];
    if (!other) return;

    other.#queue.push(copy);
    if (other.#isStarted) setImmediate(() => other.#deliver());
  }

  start(): void {
    if (!this.#isStarted) this.#queue.forEach(() => setImmediate(() => this.#deliver()));
    this.#isStarted = true;
  }

  close(): void {
    for (const port of this.#other ? [this, this.#other] : []) {
      port.#other = undefined;
      setImmediate(() => port.dispatchEvent(new Event("close")));
    }
  }

  ref(): void {}

  unref(): void {}

  #deliver(): void {
    const received = MessagePort.receive(this);
    if (received) this.dispatchEvent(Object.assign(new MessageEvent("message"), { data: received.message }));
  }
}

export class MessageChannel {
  readonly port1: MessagePort;
  readonly port2: MessagePort;

  constructor() {
    [this.port1, this.port2] = MessagePort.connect();
  }
}

export const receiveMessageOnPort = MessagePort.receive;
