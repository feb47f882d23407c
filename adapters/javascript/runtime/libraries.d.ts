// The parts that the runtime uses of libraries that have no types, or only those of a browser or of Node.js.

declare module "whatwg-url" {
  export class URL {
    constructor(url: string, base?: string);
    href: string;
    origin: string;
    protocol: string;
    username: string;
    password: string;
    host: string;
    pathname: string;
    search: string;
  }

  export class URLSearchParams {
    constructor(query: string);
    [Symbol.iterator](): Iterator<[string, string]>;
  }
}

declare module "whatwg-url/lib/url-state-machine.js" {
  export interface UrlRecord {
    scheme: string;
    username: string;
    password: string;
    host: string | number;
    port: number | null;
    path: string[];
    query: string | null;
    fragment: string | null;
  }

  const machine: {
    basicURLParse(
      input: string,
      options?: { baseURL?: UrlRecord | null; url?: UrlRecord; encoding?: string },
    ): UrlRecord | null;
  };
  export default machine;
}

declare module "@exodus/bytes/encoding-lite.js" {
  export class TextEncoder {}

  export class TextDecoder {
    constructor(label?: string, options?: object);
    readonly encoding: string;
    readonly fatal: boolean;
    readonly ignoreBOM: boolean;
    decode(input?: ArrayBuffer | ArrayBufferView, options?: object): string;
  }
}

declare module "@ungap/structured-clone" {
  export default function clone<T>(value: T, options: object): T;
}

declare module "unenv/node/buffer" {
  export interface Buffer extends Bytes {
    toString(encoding?: string, start?: number, end?: number): string;
    equals: (other: Uint8Array) => boolean;
    copy: (target: Uint8Array, ...offsets: number[]) => number;
  }

  export const Buffer: {
    prototype: Buffer;
    from: (value: unknown, encodingOrOffset?: unknown, length?: number) => Buffer;
    alloc: (size: number) => Buffer;
    byteLength: (value: unknown, encoding?: string) => number;
    isEncoding: (encoding: string) => boolean;
  };
  export const constants: object;
  export const kMaxLength: number;
}

declare module "unenv/node/util" {
  const util: object;
  export default util;
}

declare module "pathe" {
  export function resolve(...paths: string[]): string;
}

declare module "@exodus/bytes/utf8.js" {
  export function utf8toStringLoose(bytes: Uint8Array): string;
}

declare module "events" {
  export default class EventEmitter {
    on(event: string, listener: (...values: unknown[]) => void): this;
    off(event: string, listener: (...values: unknown[]) => void): this;
    /** Returns whether the event had listeners. */
    emit(event: string, ...values: unknown[]): boolean;
  }
}

declare module "whatwg-url/lib/URL-impl.js" {
  const exported: { implementation: new (...values: unknown[]) => object };
  export default exported;
}
