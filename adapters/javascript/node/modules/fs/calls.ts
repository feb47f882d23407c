// The calls of the file system that the module node:fs of jco-std expects from its host.

import { absolute, Buffer, engine, hostPath, realPath, systemError, unavailable, warnOnce } from "../../core/index.ts";
import { numberOf, setMode, setModeAt, setNextMode } from "./modes.ts";
import { copy, copyContent, makeFolder, makeFolders, remove } from "./trees.ts";

type Tagged = { tag: string; val: Loose };
type StatOptions = { bigint: boolean; throwIfNoEntry?: boolean };

const [READ, WRITE, READ_WRITE, CREATE, EXCLUSIVE, TRUNCATE, APPEND] = [0, 1, 2, 0o100, 0o200, 0o1000, 0o2000];
const FLAGS: Record<string, number> = { r: READ, w: WRITE | CREATE | TRUNCATE, a: WRITE | CREATE | APPEND };
const MODES: Record<FileKind, number> = { file: 0o100644, directory: 0o40755, symlink: 0o120777, character: 0o20666 };
/** The paths of standard input, output and error, in that order. */
const STREAMS = [
  /^\/dev\/stdin$/,
  /^\/(dev\/stdout|proc\/(1|self)\/fd\/1)$/,
  /^\/(dev\/stderr|proc\/(1|self)\/fd\/2)$/,
];
const COPY_EXCLUSIVE = 1;
const READ_BYTES = 64 << 10;

const pathsOfFiles: Tagged[] = [];

export const access = (path: Tagged): void => void at("access", path, engine.stat);
export const exists = (path: Tagged): boolean => engine.kind(hostPath(absolute(textOf(path)))) !== undefined;
export const stat = (path: Tagged, options: StatOptions): unknown => statWith("stat", path, options);
export const lstat = (path: Tagged, options: StatOptions): unknown => statWith("lstat", path, options);
export const readlink = (path: Tagged): string => at("readlink", path, engine.readLink);
export const unlink = (path: Tagged): void => at("unlink", path, engine.removeFile);
export const rmdir = (path: Tagged): void => at("rmdir", path, engine.removeFolder);
export const rename = (from: Tagged, to: Tagged): void => at("rename", from, engine.rename, to);
export const link = (from: Tagged, to: Tagged): void => at("link", from, engine.link, to);
export const symlink = (target: Tagged, path: Tagged): void =>
  at("symlink", path, (it) => engine.symlink(textOf(target), it));

export const close = (fd: number): void => void (STREAMS[fd] ?? attempt("close", () => engine.closeFile(fd)));
export const fsync = (fd: number): void => attempt("fsync", () => engine.sync(fd));
export const fstat = (fd: number, options: StatOptions): object =>
  statsOf(
    attempt("fstat", () => engine.fstat(fd)),
    pathsOfFiles[fd],
    options,
  );
export const ftruncate = (fd: number, length: number): void => attempt("ftruncate", () => engine.truncate(fd, length));
export const futimes = (fd: number, read: number, changed: number): void =>
  attempt("futime", () => engine.setTimes(fd, read, changed));
export const truncate = (path: Tagged, length: number): void => withFile(path, "r+", (fd) => ftruncate(fd, length));
export const utimes = (path: Tagged, read: number, changed: number): void =>
  withFile(path, "r+", (fd) => futimes(fd, read, changed));

export const chmod = (path: Tagged, mode: Tagged): void => at("chmod", path, (it) => setModeAt(it, numberOf(mode.val)));
export const fchmod = (fd: number, mode: Tagged): void => attempt("fchmod", () => setMode(fd, numberOf(mode.val)));

// A task has no users.
export const [chown, lchown, fchown] = [access, access, (): void => {}];
export const [fdatasync, lutimes] = [fsync, utimes];
export const glob = unavailable("fs.glob", "use the package glob");

export function statfs(_path: Tagged, wantsBigInts: boolean): object {
  warnOnce("fs.statfs always reports an empty disk of 1 GiB");
  const blocks = 2 ** 18;
  const facts = Object.entries({ type: 0, bsize: 4096, blocks, bfree: blocks, bavail: blocks, files: 0, ffree: 0 });
  return Object.fromEntries(facts.map(([name, value]) => [name, { val: wantsBigInts ? BigInt(value) : value }]));
}

export function open(path: Tagged, flags: Tagged, given?: Tagged): number {
  if (streamAt(path) >= 0) return streamAt(path);

  const fd = at("open", path, (it) => {
    const number = flagsOf(flags.val);
    if (number & CREATE) setNextMode(given?.val);
    return engine.open(it, number);
  });
  pathsOfFiles[fd] = path;
  return fd;
}

export function read(fd: number, length: number, position?: bigint): { bytesRead: number; data: Uint8Array } {
  const data = attempt("read", () => engine.readAt(fd, length, position === undefined ? undefined : Number(position)));
  return { bytesRead: data.length, data };
}

export function readv(fd: number, lengths: number[], position?: bigint): object {
  const { bytesRead, data } = read(
    fd,
    lengths.reduce((sum, length) => sum + length, 0),
    position,
  );
  let end = 0;
  return { bytesRead, buffers: lengths.map((length) => data.subarray(end, (end += length))) };
}

export function write(fd: number, data: Uint8Array, position?: bigint): number {
  attempt("write", () => engine.writeAt(fd, data, position === undefined ? undefined : Number(position)));
  return data.length;
}

export const writev = (fd: number, parts: Uint8Array[], position?: bigint): number =>
  write(fd, Buffer.concat(parts), position);

export function readFile(file: Tagged, { flag = "r" }): Uint8Array {
  if (file.tag === "path" && flag === "r" && streamAt(file.val) < 0) return at("open", file.val, engine.readFile);

  return withFile(file, flag, (fd) => {
    const chunks = [];
    for (let chunk; (chunk = read(fd, READ_BYTES).data).length > 0;) chunks.push(chunk);
    return Buffer.concat(chunks);
  });
}

export function writeFile(file: Tagged, data: Uint8Array, { flag = "w", flush = false, mode }: Loose): void {
  withFile(file, flag, (fd) => (write(fd, data), flush && fsync(fd)), mode);
}

export function appendFile(file: Tagged, data: Uint8Array, { flag = "a", flush, mode }: Loose): void {
  writeFile(file, data, { flag, flush, mode });
}

export function copyFile(from: Tagged, to: Tagged, mode: number): void {
  const flags = flagsOf(mode & COPY_EXCLUSIVE ? "wx" : "w");
  at("copyfile", from, (source, target) => copyContent(source, target, { flags }), to);
}

export const cp = (from: Tagged, to: Tagged, options: Loose): void => at("cp", from, (a, b) => copy(a, b, options), to);
export const rm = (path: Tagged, options: Loose): void => at("rm", path, (it) => remove(it, options));

export function mkdir(path: Tagged, { recursive, mode }: Loose): string | undefined {
  return at("mkdir", path, (it) => (recursive ? makeFolders : makeFolder)(it, mode?.val));
}

export function mkdtemp(prefix: string): string {
  const path = prefix + engine.random(3).toHex();
  at("mkdtemp", { tag: "text", val: path }, (it) => makeFolder(it, 0o700));
  return path;
}

export function readdir(path: Tagged, { recursive, withFileTypes }: Loose): Tagged[] {
  const [top, found, folders] = [textOf(path), [] as Tagged[], [""]];
  for (const folder of folders) {
    const parentPath = folder ? `${top}/${folder.slice(0, -1)}` : top;
    const entries = at("scandir", { tag: "text", val: parentPath }, engine.readFolder);
    for (const [name, fileType] of entries.sort(([a], [b]) => (a < b ? -1 : 1))) {
      found.push(
        withFileTypes ? { tag: "dirent", val: { name, parentPath, fileType } } : { tag: "name", val: folder + name },
      );
      if (recursive && fileType === "directory") folders.push(`${folder}${name}/`);
    }
  }
  return found;
}

export function realpath(path: Tagged): string {
  at("realpath", path, engine.stat);

  let real = "";
  for (const name of realPath(absolute(textOf(path)))
    .split("/")
    .filter(Boolean)) {
    const next = `${real}/${name}`;
    const isLink = engine.kind(hostPath(next)) && engine.lstat(hostPath(next))[0] === "symlink";
    const target = isLink && engine.readLink(next);
    real = target ? realpath({ tag: "text", val: target[0] === "/" ? target : `${real}/${target}` }) : next;
  }
  return real || "/";
}

function statWith(call: "stat" | "lstat", path: Tagged, options: StatOptions): object | undefined {
  try {
    return statsOf(at(call, path, engine[call]), path, options);
  } catch (error) {
    if (options.throwIfNoEntry || !["ENOENT", "ENOTDIR"].includes((error as Loose).code)) throw error;
    return undefined;
  }
}

function statsOf(facts: FileFacts, path: Tagged, { bigint }: StatOptions): object {
  const [fileType, size, atimeMs, mtimeMs, permissions = MODES[fileType] & 0o777] = facts;
  const mode = (MODES[fileType] & ~0o777) | permissions;

  // The engine has no number of a file. Packages compare these numbers to see whether two paths are the same.
  const name = engine.encodeUtf8(realPath(absolute(textOf(path))));
  const ino = engine.crc32(name, 0) * 2 ** 20 + (engine.crc32(name.reverse(), 0) >>> 12);

  const numbers = { dev: 1, ino, mode, nlink: 1, uid: 0, gid: 0, rdev: 0, size, blksize: 4096 };
  const more = { blocks: Math.ceil(size / 512), atimeMs, mtimeMs, ctimeMs: mtimeMs, birthtimeMs: mtimeMs };

  const stats: Record<string, unknown> = { fileType };
  for (const [name, value] of Object.entries({ ...numbers, ...more })) {
    stats[name] = bigint ? { tag: "bigint", val: BigInt(Math.floor(value)) } : { tag: "number", val: value };
  }
  return stats;
}

/** Takes a path, or the choice between a path and a descriptor. */
function withFile<T>(file: Tagged, flag: string, use: (fd: number) => T, mode?: Tagged): T {
  if (file.tag === "descriptor") return use(file.val);

  const fd = open(file.tag === "path" ? file.val : file, { tag: "symbolic", val: flag }, mode);
  try {
    return use(fd);
  } finally {
    close(fd);
  }
}

function streamAt(path: Tagged): number {
  const text = textOf(path);
  return text.startsWith("/dev/") || text.startsWith("/proc/") ? STREAMS.findIndex((it) => it.test(text)) : -1;
}

function flagsOf(flags: number | string | null): number {
  if (typeof flags !== "string") return flags ?? READ;

  const plain = FLAGS[flags.replace(/[sx+]/g, "")];
  if (plain === undefined) throw Object.assign(new Error(), { code: "EINVAL" });
  return (flags.includes("+") ? (plain & ~WRITE) | READ_WRITE : plain) | (flags.includes("x") ? EXCLUSIVE : 0);
}

function textOf({ tag, val }: Tagged): string {
  if (tag === "text") return val;
  return tag === "bytes" ? engine.decodeUtf8(val) : decodeURIComponent(new URL(val).pathname);
}

function at<T>(syscall: string, first: Tagged, call: (path: string, other: string) => T, second?: Tagged): T {
  const [path, dest] = [textOf(first), second && textOf(second)];
  // A slash at the end says that the path must be a folder.
  const onHost = (text = ""): string => text && hostPath(absolute(text)) + (/.\/$/.test(text) ? "/" : "");
  return attempt(syscall, () => call(onHost(path), onHost(dest)), dest === undefined ? { path } : { path, dest });
}

function attempt<T>(syscall: string, call: () => T, paths: { path?: string; dest?: string } = {}): T {
  try {
    return call();
  } catch (error) {
    const { code } = error as Loose;
    if (!code) throw error;

    const named = Object.values(paths).map((path) => ` '${path}'`);
    throw systemError(code, syscall, (text) => `${code}: ${text}, ${syscall}${named.join(" ->")}`, paths);
  }
}
