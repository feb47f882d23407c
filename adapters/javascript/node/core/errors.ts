// Errors with the codes of Node.js.

import { engine } from "./engine.ts";

/** The number on Linux and the description of each error of the system. */
const SYSTEM: Record<string, [number, string]> = {
  EPERM: [1, "operation not permitted"],
  ENOENT: [2, "no such file or directory"],
  // The C library gives this code to each write that fails.
  EIO: [5, "i/o error, or no space left on device"],
  EBADF: [9, "bad file descriptor"],
  EACCES: [13, "permission denied"],
  EEXIST: [17, "file already exists"],
  EXDEV: [18, "cross-device link not permitted"],
  ENOTDIR: [20, "not a directory"],
  EISDIR: [21, "illegal operation on a directory"],
  EINVAL: [22, "invalid argument"],
  EMFILE: [24, "too many open files"],
  ENOSPC: [28, "no space left on device"],
  EROFS: [30, "read-only file system"],
  EPIPE: [32, "broken pipe"],
  ENAMETOOLONG: [36, "name too long"],
  ENOTEMPTY: [39, "directory not empty"],
  ELOOP: [40, "too many symbolic links encountered"],
  EADDRINUSE: [98, "address already in use"],
  EADDRNOTAVAIL: [99, "address not available"],
  ECONNRESET: [104, "connection reset by peer"],
  ETIMEDOUT: [110, "connection timed out"],
  ECONNREFUSED: [111, "connection refused"],
  EHOSTUNREACH: [113, "host is unreachable"],
  EAI_AGAIN: [3001, "temporary failure"],
  ENOTFOUND: [3008, "unknown node or service"],
};

const warnings = new Set<string>();

export function coded(code: string, message: string, type: ErrorConstructor = Error): Error {
  return Object.assign(new type(message), { code });
}

/** `describe` makes the message from the description of the code. */
export function systemError(code: string, syscall: string, describe: (text: string) => string, more = {}): Error {
  const [number, text] = SYSTEM[code] ?? SYSTEM.EIO;
  return Object.assign(new Error(describe(text)), { errno: -number, code, syscall }, more);
}

export function invalidType(name: string, expected: string, value: unknown): Error {
  const received = value === null || value === undefined ? `${value}` : `type ${typeof value}`;
  return coded("ERR_INVALID_ARG_TYPE", `The "${name}" argument must be ${expected}. Received ${received}`, TypeError);
}

export function outOfRange(name: string, range: string, value: unknown): Error {
  const message = `The value of "${name}" is out of range. It must be ${range}. Received ${value}`;
  return coded("ERR_OUT_OF_RANGE", message, RangeError);
}

export function abortError(cause: unknown): Error {
  return Object.assign(new Error("The operation was aborted", { cause }), { name: "AbortError", code: "ABORT_ERR" });
}

/** Returns a function that throws, also with `new`. A class can extend it. */
export function unavailable(name: string, advice?: string): () => never {
  return function () {
    const message = `${name} is not available in a task${advice ? `: ${advice}` : ""}`;
    throw coded("ERR_FEATURE_UNAVAILABLE_ON_PLATFORM", message);
  };
}

/** Reports a difference from Node.js. */
export function warnOnce(text: string): void {
  if (!warnings.has(text)) engine.writeAt(2, engine.encodeUtf8(`minicloud: warning: ${text}\n`), undefined);
  warnings.add(text);
}
