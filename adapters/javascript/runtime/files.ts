// Reads the files of the task: /app, /run/secrets, volumes. Errors have the codes of Node.js.

import { resolve } from "pathe";
import { type Descriptor, getDirectories } from "wasi:filesystem/preopens@0.2.12";
import { PROJECT_FOLDER, SUPPORT } from "../layout.mjs";
import { concat, decodeUtf8 } from "./bytes.ts";
import { CHUNK_BYTES } from "./limits.ts";

export interface FileInfo {
  type: string;
  size: number;
  modifiedMs: number;
}

export let workingDirectory = PROJECT_FOLDER;

const FOLLOW = { symlinkFollow: true };
const CODES: Record<string, [string, string]> = {
  "no-entry": ["ENOENT", "no such file or directory"],
  "not-directory": ["ENOTDIR", "not a directory"],
  "is-directory": ["EISDIR", "illegal operation on a directory"],
  "not-permitted": ["EPERM", "operation not permitted"],
  access: ["EACCES", "permission denied"],
};

/** The longest path comes first. */
let mounts: [Descriptor, string][] | undefined;

/** A `working_dir` that was written for a container, such as /usr/src/app, is empty here. */
export function enter(folder: string): void {
  const isOwn = `${folder}/`.startsWith(`${PROJECT_FOLDER}/`);
  if (isOwn || readDirectory(folder).length > 0) workingDirectory = folder;
}

/** Reads a file that the build has generated. No mount can hide it. */
export function readSupport(name: string): string {
  return decodeUtf8(readFile(`/.image/${SUPPORT}/${name}`));
}

export function stat(path: string): FileInfo {
  return at(path, "stat", (folder, relative) => {
    const { type, size, dataModificationTimestamp: time } = folder.statAt(FOLLOW, relative);
    return { type, size: Number(size), modifiedMs: time ? Number(time.seconds) * 1e3 + time.nanoseconds / 1e6 : 0 };
  });
}

/** Reads at most `length` bytes. The file is open only during the call, so an abandoned stream leaks nothing. */
export function readFile(path: string, start = 0, length = Infinity): Bytes {
  return open(path, "open", (file) => {
    const chunks = [];
    for (let count = 0; count < length;) {
      const [chunk, hasEnded] = file.read(BigInt(Math.min(length - count, CHUNK_BYTES)), BigInt(start + count));
      chunks.push(chunk);
      count += chunk.length;
      if (hasEnded || chunk.length === 0) break;
    }
    return concat(chunks);
  });
}

export function readDirectory(path: string): { name: string; type: string }[] {
  return open(path, "scandir", (folder) => {
    const stream = folder.readDirectory();
    try {
      const entries = [];
      for (let entry; (entry = stream.readDirectoryEntry());) entries.push(entry);
      return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    } finally {
      stream[Symbol.dispose]();
    }
  });
}

function open<T>(path: string, syscall: string, use: (opened: Descriptor) => T): T {
  return at(path, syscall, (folder, relative) => {
    const opened = folder.openAt(FOLLOW, relative, {}, { read: true });
    try {
      return use(opened);
    } finally {
      opened[Symbol.dispose]();
    }
  });
}

function at<T>(path: string, syscall: string, use: (folder: Descriptor, relative: string) => T): T {
  mounts ??= getDirectories().sort((a, b) => b[1].length - a[1].length);
  const absolute = resolve(workingDirectory, path).toWellFormed();

  let reason = "no-entry";
  const mount = mounts.find(([, root]) => root === "/" || `${absolute}/`.startsWith(`${root}/`));
  if (mount) {
    try {
      return use(mount[0], `./${absolute.slice(mount[1].length)}`);
    } catch (error) {
      const { payload } = error as { payload?: string };
      if (!payload) throw error;
      reason = payload;
    }
  }

  const [code, description] = CODES[reason] ?? ["EIO", reason];
  throw Object.assign(new Error(`${code}: ${description}, ${syscall} '${path}'`), { code, syscall, path });
}
