// The globals of QuickJS, and the parts of world.wit that the runtime uses, as componentize-qjs presents them.

type Bytes = Uint8Array<ArrayBuffer>;
type Outcome<T> = { tag: "ok"; val?: T } | { tag: "err"; val: Variant };

interface Variant {
  tag: string;
  val?: unknown;
}

/** The result of an asynchronous import. Only the call of the host that started it can cancel it. */
interface Cancellable<T> extends Promise<T> {
  cancel?(): void;
}

interface HostReader {
  next(): Promise<IteratorResult<Bytes>>;
  read(count: number): Promise<Bytes>;
  cancelRead(): unknown;
  drop(): void;
}

interface HostWriter {
  write(bytes: Uint8Array): Promise<number>;
  drop(): void;
}

interface FutureReader {
  read(): Promise<Outcome<Disposable | null>>;
  drop(): void;
}

interface FutureWriter {
  write(value: Outcome<null>): Promise<boolean>;
  drop(): void;
}

declare const wit: {
  Stream: { (type: number): { readable: HostReader; writable: HostWriter }; U8: number };
  Future: {
    (type: number): { readable: FutureReader; writable: FutureWriter };
    RESULT_VOID_ERROR_CODE: number;
    RESULT_OPTION_OTHER_ERROR_CODE: number;
  };
};

declare function atob(base64: string): string;
declare function btoa(binary: string): string;
declare function queueMicrotask(callback: () => void): void;

declare class DOMException extends Error {
  constructor(message?: string, name?: string);
}

interface CallSite {
  getFileName(): string | null;
  getFunctionName(): string | null;
  getLineNumber(): number;
  getColumnNumber(): number;
}

interface ErrorConstructor {
  stackTraceLimit: number;
  prepareStackTrace?: (error: Error, sites: CallSite[]) => string;
}

declare module "minicloud:task/lifecycle@0.1.0" {
  export function ready(): void;
  export function stopping(): Cancellable<void>;
}

declare module "wasi:cli/environment@0.2.12" {
  export function initialCwd(): string | null;
  export function getArguments(): string[];
  export function getEnvironment(): [string, string][];
}

declare module "wasi:cli/exit@0.2.12" {
  export function exitWithCode(code: number): never;
}

declare module "wasi:cli/stdout@0.2.12" {
  export interface OutputStream {
    blockingWriteAndFlush(bytes: Uint8Array): void;
  }
  export function getStdout(): OutputStream;
}

declare module "wasi:cli/stderr@0.2.12" {
  export function getStderr(): import("wasi:cli/stdout@0.2.12").OutputStream;
}

declare module "wasi:filesystem/preopens@0.2.12" {
  export interface Descriptor extends Disposable {
    openAt(pathFlags: object, path: string, openFlags: object, flags: object): Descriptor;
    statAt(
      pathFlags: object,
      path: string,
    ): { type: string; size: bigint; dataModificationTimestamp: { seconds: bigint; nanoseconds: number } | null };
    read(length: bigint, offset: bigint): [Bytes, boolean];
    readDirectory(): Disposable & { readDirectoryEntry(): { type: string; name: string } | null };
  }
  export function getDirectories(): [Descriptor, string][];
}

declare module "wasi:random/random@0.2.12" {
  export function getRandomBytes(length: bigint): Bytes;
  export function getRandomU64(): bigint;
}

declare module "wasi:clocks/monotonic-clock@0.3.2" {
  export function now(): bigint;
  export function waitUntil(nanoseconds: bigint): Cancellable<void>;
}

declare module "wasi:http/types@0.3.2" {
  export class Fields {
    static fromList(entries: [string, Uint8Array][]): Fields;
    copyAll(): [string, Bytes][];
    [Symbol.dispose](): void;
  }

  export class Request {
    static new(
      headers: Fields,
      body: HostReader | null,
      trailers: FutureReader,
      options: null,
    ): [Request, FutureReader];
    static consumeBody(request: Request, outcome: FutureReader): [HostReader, FutureReader];
    getMethod(): Variant;
    setMethod(method: Variant): void;
    getScheme(): Variant | null;
    setScheme(scheme: Variant): void;
    getAuthority(): string | null;
    setAuthority(authority: string): void;
    getPathWithQuery(): string | null;
    setPathWithQuery(path: string): void;
    getHeaders(): Fields;
    [Symbol.dispose](): void;
  }

  export class Response {
    static new(headers: Fields, body: HostReader | null, trailers: FutureReader): [Response, FutureReader];
    static consumeBody(response: Response, outcome: FutureReader): [HostReader, FutureReader];
    getStatusCode(): number;
    setStatusCode(status: number): void;
    getHeaders(): Fields;
    [Symbol.dispose](): void;
  }
}

declare module "wasi:http/client@0.3.2" {
  import type { Request, Response } from "wasi:http/types@0.3.2";
  export function send(request: Request): Cancellable<Response>;
}
