// Headers of the Fetch standard. All of them can be changed, also those of a received message.

import { memo } from "../memo.ts";

export type HeadersInit = Headers | Iterable<readonly string[]> | Record<string, string>;
type Entry = [string, string];

const nameOf = memo((name) => {
  if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw new TypeError(`invalid header name: ${JSON.stringify(name)}`);
  return name.toLowerCase();
});

const valueOf = memo((text) => {
  const value = text.replace(/^[\t\n\r ]+/, "").replace(/(?<![\t\n\r ])[\t\n\r ]+$/, "");
  if (/[^\t -~\x80-\xff]/.test(value))
    throw new TypeError("a header value has a control character or one outside Latin-1");
  return value;
});

/** Appends a header that the host has already checked. */
export let appendReceived: (headers: Headers, name: string, value: string) => void;
/** Visits the headers in any order, and each cookie by itself. */
export let visitHeaders: (headers: Headers, visit: (value: string, name: string) => void) => void;

export class Headers {
  readonly #values = new Map<string, string>();
  #cookies: string[] | undefined;

  static {
    appendReceived = (headers, name, value) => headers.#add(name.toLowerCase(), value);

    visitHeaders = (headers, visit) => {
      headers.#values.forEach(visit);
      headers.#cookies?.forEach((cookie) => visit(cookie, "set-cookie"));
    };
  }

  constructor(init?: HeadersInit) {
    if (init === undefined) return;

    // A proxy lacks the fields, and a subclass can have its own iterator.
    if (#values in init && init.entries === entries && init[Symbol.iterator] === iterator) {
      init.#values.forEach((value, name) => this.#values.set(name, value));
      this.#cookies = init.#cookies?.slice();
    } else if (Symbol.iterator in init) {
      for (const entry of init as Iterable<readonly string[]>) {
        if (entry.length !== 2) throw new TypeError("each header must be a pair of a name and a value");
        this.append(entry[0], entry[1]);
      }
    } else {
      for (const name of Object.keys(init)) this.append(name, init[name]);
    }
  }

  append(name: string, value: string): void {
    this.#add(nameOf(`${name}`), valueOf(`${value}`));
  }

  set(name: string, value: string): void {
    const key = nameOf(`${name}`);
    if (key === "set-cookie") this.#cookies = [valueOf(`${value}`)];
    else this.#values.set(key, valueOf(`${value}`));
  }

  delete(name: string): void {
    const key = nameOf(`${name}`);
    if (key === "set-cookie") this.#cookies = undefined;
    else this.#values.delete(key);
  }

  get(name: string): string | null {
    const key = nameOf(`${name}`);
    return (key === "set-cookie" ? this.#cookies?.join(", ") : this.#values.get(key)) ?? null;
  }

  getSetCookie(): string[] {
    return this.#cookies?.slice() ?? [];
  }

  has(name: string): boolean {
    return this.get(name) !== null;
  }

  forEach(visit: (value: string, name: string, headers: Headers) => void, receiver?: unknown): void {
    for (const [name, value] of this.#sorted()) visit.call(receiver, value, name, this);
  }

  entries(): IterableIterator<Entry> {
    return this.#sorted().values();
  }

  keys(): IterableIterator<string> {
    return Array.from(this.#sorted(), ([name]) => name).values();
  }

  values(): IterableIterator<string> {
    return Array.from(this.#sorted(), ([, value]) => value).values();
  }

  [Symbol.iterator](): IterableIterator<Entry> {
    return this.entries();
  }

  [Symbol.for("nodejs.util.inspect.custom")](): object {
    return Object.fromEntries(this);
  }

  #add(key: string, value: string): void {
    if (key === "set-cookie") {
      (this.#cookies ??= []).push(value);
      return;
    }

    // HTTP/2 can split the cookies of a request over several fields.
    const earlier = this.#values.get(key);
    this.#values.set(key, earlier === undefined ? value : `${earlier}${key === "cookie" ? "; " : ", "}${value}`);
  }

  #sorted(): Entry[] {
    const entries: Entry[] = [];
    visitHeaders(this, (value, name) => entries.push([name, value]));
    return entries.sort((a, b) => (a[0] < b[0] ? -1 : Number(a[0] > b[0])));
  }
}

const { entries, [Symbol.iterator]: iterator } = Headers.prototype;
