// The global `process`, and the module node:process.

import EventEmitter from "events";
import { getArguments, getEnvironment, initialCwd } from "wasi:cli/environment@0.2.12";
import { exitWithCode } from "wasi:cli/exit@0.2.12";
import { now } from "wasi:clocks/monotonic-clock@0.3.2";
import { performance } from "../clock.ts";
import { console, writeStderr, writeStdout } from "../console.ts";
import { enter, workingDirectory } from "../files.ts";

declare const __cqjs: { getMemoryUsage(): { mallocSize: number; memoryUsedSize: number } };

export const env: Record<string, string> = {};
export const argv: string[] = [];
export const platform = "wasi";
export const arch = "wasm32";
export let pid = 1;
export const version = "";
/** Without the member `node`, libraries do not look for sockets or native addons. */
export const versions = {};
/** Hono's `env(c)` returns `process.env` only if this is its name. */
export const release = { name: "node" };
export const stdout = streamTo(writeStdout);
export const stderr = streamTo(writeStderr);

export const cwd = (): string => workingDirectory;
export const uptime = (): number => performance.now() / 1e3;
export const emitWarning = (warning: unknown): void => console.warn(`${warning}`);

let isExiting = false;

/** Calls the listeners for `exit`, once. */
export function announceExit(code?: number | string): void {
  process.exitCode = code ?? process.exitCode;
  if (isExiting) return;

  isExiting = true;
  try {
    process.emit("exit", Number(process.exitCode ?? 0));
  } catch (error) {
    console.error(error);
    process.exitCode = 1;
  }
}

export function exit(code?: number | string): never {
  announceExit(code);
  const number = Number(process.exitCode ?? 0);
  exitWithCode(Number.isInteger(number) ? number & 0xff : 1);
}

export function nextTick(callback: (...values: unknown[]) => void, ...values: unknown[]): void {
  queueMicrotask(() => callback(...values));
}

export function hrtime([seconds, nanoseconds] = [0, 0]): [number, number] {
  const elapsed = now() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds);
  return [Number(elapsed / 1_000_000_000n), Number(elapsed % 1_000_000_000n)];
}
hrtime.bigint = (): bigint => now();

export function memoryUsage(): object {
  const { mallocSize, memoryUsedSize } = __cqjs.getMemoryUsage();
  return { rss: mallocSize, heapTotal: mallocSize, heapUsed: memoryUsedSize, external: 0, arrayBuffers: 0 };
}

const process = Object.assign(new EventEmitter(), {
  exitCode: undefined as number | string | undefined,
  env,
  argv,
  platform,
  arch,
  pid,
  version,
  versions,
  release,
  stdout,
  stderr,
  cwd,
  uptime,
  emitWarning,
  exit,
  nextTick,
  hrtime,
  memoryUsage,
});
export default process;

/** Takes the arguments, variables and folder of the program. Returns its role: `step`, `last` or `further`. */
export function loadProcess(): string {
  argv.push(...getArguments());
  for (const [name, value] of getEnvironment()) env[name] = value;
  enter(initialCwd() ?? workingDirectory);
  // The instances of a task share their files, and name some after their process.
  process.pid = pid = 100 + Math.floor(Math.random() * 2 ** 21);

  const role = env.MINICLOUD_PROGRAM;
  delete env.MINICLOUD_PROGRAM;
  return role;
}

function streamTo(write: (data: string | Uint8Array) => void): object {
  return {
    isTTY: false,
    write(data: string | Uint8Array, ...rest: unknown[]): boolean {
      write(data);
      const onWritten = rest.at(-1);
      if (typeof onWritten === "function") queueMicrotask(() => onWritten());
      return true;
    },
  };
}
