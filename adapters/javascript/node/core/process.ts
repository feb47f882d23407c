// The global `process`.

import { exitCodeOf } from "../../runtime/signals.ts";
import { builtin, builtinName, lazily } from "./builtins.ts";
import { engine } from "./engine.ts";
import { coded, systemError, unavailable } from "./errors.ts";
import { EventEmitter } from "./events.ts";
import { absolute, hostPath, working } from "./files.ts";
import { nextTick } from "./loop.ts";
import { setZone } from "./zone.ts";

const FIRST_PID = 100;

/** The release whose behaviour the modules follow. */
const VERSION = "22.12.0";
const EXECUTABLE = "/usr/local/bin/node";

const startMs = engine.now();
let isExiting = false;

const env = new Proxy(Object.fromEntries(engine.environment()), {
  set(variables, name, value) {
    if (name === "TZ") setZone(`${value}`);
    return Reflect.set(variables, name, `${value}`);
  },
  deleteProperty(variables, name) {
    if (name === "TZ") setZone();
    return Reflect.deleteProperty(variables, name);
  },
});

let mask = parseInt(env.MINICLOUD_UMASK ?? "22", 8);
delete env.MINICLOUD_UMASK;
export const hasModes = engine.setMask(mask);

export const process: Loose = Object.assign(new EventEmitter(), {
  title: "node",
  version: `v${VERSION}`,
  versions: { node: VERSION, modules: "127", v8: "12.4.0", uv: "1.49.1" },
  release: { name: "node" },
  config: { variables: {} },
  features: { tls: true, ipv6: true },
  platform: "linux",
  arch: "wasm32",
  // The programs of a task share their files, and name some after their process.
  pid: FIRST_PID + new Uint16Array(engine.random(2).buffer)[0],
  ppid: 0,
  argv: [EXECUTABLE],
  argv0: "node",
  execPath: EXECUTABLE,
  execArgv: [],
  env,
  exitCode: undefined,

  nextTick,
  exit,
  hrtime,
  emitWarning,
  cwd: (): string => working.folder,
  chdir,
  uptime: (): number => (engine.now() - startMs) / 1e3,
  memoryUsage: Object.assign(memoryUsage, { rss: engine.memoryBytes }),
  cpuUsage: (): object => ({ user: 0, system: 0 }),
  umask,
  getuid: (): number => 0,
  geteuid: (): number => 0,
  getgid: (): number => 0,
  getegid: (): number => 0,
  abort: (): never => engine.exit(134),
  getBuiltinModule: (name: string): unknown => builtinName(name) && builtin(name),
  setSourceMapsEnabled(): void {},
  binding: unavailable("process.binding"),
  dlopen: (_module: unknown, path: string): never => unavailable(`the native addon ${path}`)(),
  kill(pid: number, signal: string | number = "SIGTERM"): true {
    // Another program of the task can have this id. If it counted as ended, a second worker would take its lock file.
    if (signal === 0 && pid > 0 && pid < FIRST_PID + 2 ** 16) return true;
    if (pid !== process.pid) throw coded("ESRCH", "kill ESRCH");
    if (signal !== 0) nextTick(() => process.emit(signal, signal) || engine.exit(exitCodeOf(signal)));
    return true;
  },
});

Object.defineProperty(process, Symbol.toStringTag, { value: "process" });
lazily(process, ["stdin", "stdout", "stderr"], (name) => builtin("internal/stdio")[name]());

function exit(code?: number | string): never {
  process.exitCode = code ?? process.exitCode;
  if (!isExiting) {
    isExiting = true;
    process.emit("exit", Number(process.exitCode ?? 0));
  }

  const number = Number(process.exitCode ?? 0);
  return engine.exit(Number.isInteger(number) ? number & 0xff : 1);
}

function hrtime([seconds, nanoseconds] = [0, 0]): [number, number] {
  const elapsed = hrtime.bigint() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds);
  return [Number(elapsed / 1_000_000_000n), Number(elapsed % 1_000_000_000n)];
}
hrtime.bigint = (): bigint => BigInt(Math.round(engine.now() * 1e6));

function emitWarning(warning: string | Error, options?: Loose): void {
  const name = (typeof options === "string" ? options : options?.type) ?? "Warning";
  const error = warning instanceof Error ? warning : Object.assign(new Error(warning), { name });
  if (error.name === "DeprecationWarning" && process.noDeprecation) return;

  nextTick(() => {
    console.error(`(node:${process.pid}) ${error}`);
    process.emit("warning", error);
  });
}

function umask(next: number | string = mask): number {
  const previous = mask;
  mask = (typeof next === "string" ? parseInt(next, 8) : next) & 0o777;
  if (mask !== previous) engine.setMask(mask);
  return previous;
}

function chdir(path: string): void {
  const folder = absolute(path);
  if (engine.kind(hostPath(folder)) !== "directory") {
    throw systemError("ENOENT", "chdir", (text) => `ENOENT: ${text}, chdir '${path}'`, { path });
  }
  working.folder = folder;
}

function memoryUsage(): object {
  const bytes = engine.memoryBytes();
  return { rss: bytes, heapTotal: bytes, heapUsed: bytes, external: 0, arrayBuffers: 0 };
}
