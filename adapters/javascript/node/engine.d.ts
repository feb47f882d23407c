// The functions of guests/node.

/** The modules of Node.js accept values of many types, and check them when they run. */
type Loose = any;
type Callback = (...values: Loose[]) => unknown;

type FileKind = "file" | "directory" | "symlink" | "character";
type FileFacts = [kind: FileKind, size: number, accessedMs: number, modifiedMs: number, mode?: number];
type Head<T> = [length: number, minorVersion: number, methodOrStatus: T, targetOrReason: string, headers: string[]];
/** Adds bytes, or returns the digest so far if it gets none. */
type Hasher = ((bytes: Uint8Array) => void) & (() => Uint8Array);
type Codec = (input: Uint8Array, flush: number) => [read: number, output: Uint8Array, hasEnded: boolean];

/** An `id` names an asynchronous operation, whose result goes to the hook `complete`. Errors have a `code`. */
interface Engine {
  arguments(): string[];
  environment(): [string, string][];
  initialFolder(): string | undefined;
  /** The milliseconds of a clock that never goes back. */
  now(): number;
  memoryBytes(): number;
  random(length: number): Uint8Array;
  ready(): void;
  stopping(id: number): void;
  exit(code: number): never;
  /** Returns the usual spelling of the name, or nothing for an unknown zone. */
  setTimeZone(name: string): string | undefined;
  /** During the call, `Date` takes each time for which it needs an offset as a local one. */
  atWallClock<T>(run: () => T): T;
  /** Interrupts the call after this time, and throws. */
  within<T>(timeoutMs: number, run: () => T): T;

  runJobs(): void;
  cancel(id: number): void;
  evaluate(source: string, name: string): Loose;
  evaluateModule(source: string, name: string): Promise<void>;
  /** Returns `evaluate` for a new global object. */
  newRealm(): Engine["evaluate"];
  scriptBytecode(source: string, name: string): Uint8Array;
  moduleBytecode(source: string, name: string): Uint8Array;
  runBytecode(bytecode: Uint8Array): Loose;

  encodeUtf8(text: string): Uint8Array;
  encodeLatin1(text: string): Uint8Array;
  decodeUtf8(bytes: Uint8Array): string;
  decodeLatin1(bytes: Uint8Array): string;
  utf8Length(text: string): number;
  isUtf8(bytes: Uint8Array): boolean;
  compare(a: Uint8Array, b: Uint8Array): number;
  find(bytes: Uint8Array, wanted: Uint8Array): number | undefined;

  lookUp(id: number, name: string): void;
  connect(id: number, ip: string, port: number): void;
  listen(ip: string, port: number): number;
  accept(id: number, handle: number): void;
  localAddress(handle: number): [string, number] | undefined;
  remoteAddress(handle: number): [string, number] | undefined;
  standardInput(): number;
  /** The operation is the handshake. */
  secure(id: number, name: string): [clear: number, encrypted: number];
  /** Without authorities, any certificate is accepted. */
  secureWith(id: number, name: string, authorities: string | undefined, checksName: boolean): [number, number];
  /** Completes without bytes at the end. */
  read(id: number, handle: number): void;
  /** Each chunk is followed by whether it is a string in Latin-1. If this returns false, call `finishWrite`. */
  write(handle: number, chunks: (string | Uint8Array | boolean)[]): boolean;
  finishWrite(id: number, handle: number): void;
  shutdown(id: number, handle: number): void;
  close(handle: number): void;
  parseRequest(bytes: Uint8Array): Head<string> | undefined;
  parseResponse(bytes: Uint8Array): Head<number> | undefined;

  kind(path: string): FileKind | undefined;
  stat(path: string): FileFacts;
  lstat(path: string): FileFacts;
  readFile(path: string): Uint8Array;
  readFolder(path: string): [string, FileKind][];
  readLink(path: string): string;
  makeFolder(path: string): void;
  removeFolder(path: string): void;
  removeFile(path: string): void;
  rename(from: string, to: string): void;
  link(from: string, to: string): void;
  symlink(target: string, path: string): void;
  open(path: string, flags: number): number;
  closeFile(fd: number): void;
  readAt(fd: number, length: number, position: number | undefined): Uint8Array;
  writeAt(fd: number, bytes: Uint8Array, position: number | undefined): void;
  fstat(fd: number): FileFacts;
  sync(fd: number): void;
  setMode(fd: number, mode: number): void;
  /** Returns false if the node is too old for modes. */
  setMask(mask: number): boolean;
  /** The mode argument of the next `open` or `makeFolder`. */
  setNextMode(mode: number): void;
  truncate(fd: number, length: number): void;
  setTimes(fd: number, accessedSeconds: number, modifiedSeconds: number): void;

  hash(name: string): Hasher;
  hmac(name: string, key: Uint8Array): Hasher;
  pbkdf2(name: string, password: Uint8Array, salt: Uint8Array, rounds: number, length: number): Uint8Array;
  scrypt(password: Uint8Array, salt: Uint8Array, logN: number, r: number, p: number, n: number): Uint8Array | undefined;
  bcrypt(password: Uint8Array, salt: Uint8Array, cost: number): string | undefined;
  argon2(
    password: Uint8Array,
    salt: Uint8Array,
    secret: Uint8Array,
    data: Uint8Array,
    settings: [variant: number, version: number, memory: number, passes: number, lanes: number, length: number],
  ): Uint8Array | undefined;
  areEqual(a: Uint8Array, b: Uint8Array): boolean;
  aes(mode: string, key: Uint8Array, iv: Uint8Array): ((bytes: Uint8Array) => Uint8Array) | undefined;
  ghash(key: Uint8Array, parts: Uint8Array[]): Uint8Array;
  codec(name: string, level: number, windowBits: number): Codec;
  crc32(bytes: Uint8Array, before: number): number;
}

/** The parameter of the function around the main script. */
declare const __engine: Engine;

declare module "*.keys" {
  const text: string;
  export default text;
}
declare module "readable-stream/*";
declare module "@ungap/structured-clone";
declare module "events/events.js";
