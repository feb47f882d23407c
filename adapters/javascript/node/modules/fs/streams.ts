// The streams of node:fs. Packages such as graceful-fs call these classes as functions, which those of jco-std forbid.

import { Readable, Writable } from "node:stream";
import { Buffer, builtin, callable, INIT, outOfRange, setImmediate } from "../../core/index.ts";

type Done = (error?: Error | null) => void;

/** What both classes have. */
interface OnFile {
  path: unknown;
  fd: number | null;
  flags: string | number;
  mode?: number;
  /** Where the next read or write begins, or nothing for the position of the file. */
  pos: number | undefined;
  autoClose: boolean;
}

class ReadBase extends Readable implements OnFile {
  declare path: unknown;
  declare fd: number | null;
  declare flags: string | number;
  declare pos: number | undefined;
  declare autoClose: boolean;
  declare end: number;
  declare bytesRead: number;

  [INIT](path: unknown, given?: Loose): void {
    const options = adopt(this, path, given, "r");
    this.end = options.end ?? Infinity;
    this.bytesRead = 0;
    if (this.end < (this.pos ?? 0)) throw outOfRange("start", `<= ${this.end}`, this.pos);
    (Readable as Loose).call(this, { highWaterMark: 64 << 10, ...options });
  }

  override _read(size: number): void {
    const length = Math.min(size, this.end + 1 - (this.pos ?? this.bytesRead));
    if (length <= 0) return void this.push(null);

    const room = Buffer.alloc(length);
    setImmediate(() => {
      if (this.destroyed) return;

      let count;
      try {
        count = builtin("fs").readSync(this.fd, room, 0, length, this.pos ?? null);
      } catch (error) {
        return void this.destroy(error as Error);
      }
      if (this.pos !== undefined) this.pos += count;
      this.bytesRead += count;
      this.push(count > 0 ? room.subarray(0, count) : null);
    });
  }
}

class WriteBase extends Writable implements OnFile {
  declare path: unknown;
  declare fd: number | null;
  declare flags: string | number;
  declare pos: number | undefined;
  declare autoClose: boolean;
  declare flush: boolean;
  declare bytesWritten: number;

  [INIT](path: unknown, given?: Loose): void {
    const options = adopt(this, path, given, "w");
    this.flush = Boolean(options.flush);
    this.bytesWritten = 0;
    (Writable as Loose).call(this, { ...options, decodeStrings: true, defaultEncoding: options.encoding ?? "utf8" });
  }

  override _write(chunk: Buffer, _: string, done: Done): void {
    attempt(done, () => {
      builtin("fs").writeSync(this.fd, chunk, 0, chunk.length, this.pos ?? null);
      if (this.pos !== undefined) this.pos += chunk.length;
      this.bytesWritten += chunk.length;
    });
  }

  override _final(done: Done): void {
    attempt(done, () => this.flush && builtin("fs").fsyncSync(this.fd));
  }
}

for (const { prototype } of [ReadBase, WriteBase]) {
  Object.assign(prototype, { _construct: open, _destroy: release, close });
  Object.defineProperty(prototype, "pending", {
    get(this: OnFile): boolean {
      return this.fd === null;
    },
  });
}

export const ReadStream = callable(ReadBase, "ReadStream");
export const WriteStream = callable(WriteBase, "WriteStream");

/** Returns the options for the stream below. */
function adopt(stream: OnFile, path: unknown, given: Loose, flags: string): Loose {
  const options = typeof given === "string" ? { encoding: given } : { ...given };
  if (options.start < 0) throw outOfRange("start", ">= 0", options.start);

  const fd = options.fd?.fd ?? options.fd ?? null;
  Object.assign(stream, {
    path,
    fd,
    flags: options.flags ?? flags,
    mode: options.mode,
    pos: options.start,
    autoClose: options.autoClose !== false,
  });
  return { ...options, autoDestroy: stream.autoClose };
}

function open(this: OnFile & Readable, done: Done): void {
  if (this.fd !== null) return done();

  builtin("fs").open(this.path, this.flags, this.mode ?? 0o666, (error: Error | null, fd: number) => {
    if (error) return done(error);
    this.fd = fd;
    done();
    this.emit("open", fd);
    this.emit("ready");
  });
}

function release(this: OnFile, error: Error | null, done: Done): void {
  const { fd } = this;
  this.fd = null;
  attempt(
    (failure) => done(error ?? failure),
    () => fd !== null && builtin("fs").closeSync(fd),
  );
}

function close(this: Loose, done?: Done): void {
  if (done && this.closed) setImmediate(done);
  else if (done) this.once("close", done);

  if (!(this instanceof Writable)) this.destroy();
  else this.once("finish", () => this.destroy()).end();
}

function attempt(done: Done, work: () => unknown): void {
  try {
    work();
  } catch (error) {
    return done(error as Error);
  }
  done();
}
