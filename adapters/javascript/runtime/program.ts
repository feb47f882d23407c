// Runs the module that the arguments name. It ends as in Node.js, unless it turns out to be a server.

import { ready, stopping } from "minicloud:task/lifecycle@0.1.0";
import { type Assets, PROGRAMS, PROJECT_FOLDER, type Program } from "../layout.mjs";
import { startClock } from "./clock.ts";
import { console, reportError } from "./console.ts";
import { readSupport } from "./files.ts";
import { type HonoApplication, asHono } from "./http/last-route.ts";
import { recordMatches } from "./last-match.ts";
import { type Uncaught, beginsWork, setUncaught, waitUntil, wake } from "./lifetime.ts";
import { type Module, evaluate } from "./linker.ts";
import process, { announceExit, argv, env, exit, loadProcess } from "./node/process.ts";
import { watchFetch } from "./rejections.ts";
import { exitCodeOf, stopSignalOf } from "./signals.ts";
import { guard, setImmediate } from "./timers.ts";
import type { Request } from "./web/request.ts";
import { keepUtc } from "./zone.ts";

export type Fetch = (request: Request, env: object, context: object) => unknown;

export interface Application {
  fetch: Fetch;
  port: number;
  assets?: Assets;
  /** The default export, if it is an application of Hono. Assets that do not come first need one. */
  hono?: HonoApplication;
  unserved?: string[];
}

type Files = Pick<Application, "assets" | "hono">;

// The exit code of Node.js.
const UNSETTLED_AWAIT = 13;

let served: Application | undefined;
let isServing = false;
let stopSignal = "SIGTERM";
let stop: Cancellable<void> | undefined;

export function application(): Application {
  if (!served) throw new Error("the node has sent a request to a program that is not a server");
  return served;
}

/** Takes the handler of a module that starts a server instead of exporting it. That server gets all requests. */
export function setOwnServer(fetch: Fetch, port: number): void {
  setServed(fetch, port, {});
}

function setServed(fetch: Fetch, wanted: unknown, files: Files): void {
  const port = Number(wanted);
  served = { fetch, port: Number.isInteger(port) && port > 0 && port < 1 << 16 ? port : 0, ...files };
  wake();
}

/** Returns only for a server, with its port. */
export async function start(): Promise<number> {
  startClock();
  const role = loadProcess();
  const program: Program = JSON.parse(readSupport(PROGRAMS))[argv[1]];
  try {
    keepUtc(env);
  } catch (error) {
    fail(error);
  }
  if (program.readsLastMatch) recordMatches();
  stopSignal = stopSignalOf(env);
  if (program.kind !== "server") {
    setUncaught(onUncaught);
    watchFetch();
  }
  process.on("newListener", awaitStop);

  let exports: Module | undefined;
  evaluate(program)
    .then((evaluated) => {
      exports = evaluated;
      takeDefault(evaluated, program);
      wake();
    })
    .catch(fail);

  // A program that fails at once must not count as started.
  if (role === "last" && program.kind === "program") setImmediate(() => served || ready());
  const hasBegun = await waitUntil(() => Boolean(exports));
  if (role === "last" && hasBegun && !served && !program.callsServe) ready();

  while (!(await waitUntil(() => Boolean(exports && served)))) {
    const announce = (): void => guard(() => process.emit("beforeExit", process.exitCode ?? 0));
    if (!(await beginsWork(announce))) end(program, exports);
  }

  isServing = true;
  setUncaught(reportError);
  application().unserved = program.unserved;
  return application().port;
}

function takeDefault(exports: Module, program: Program): void {
  const exported = exports.default as { fetch?: Fetch; port?: unknown } | undefined;
  if (served || program.kind === "program") return;

  if (typeof exported?.fetch === "function") {
    setServed(exported.fetch.bind(exported), exported.port, filesOf(exported, program));
  } else if (program.kind === "server" && !program.callsServe) throw noServer();
}

/** Only Hono shows whether a request has passed all middleware, such as a login. */
function filesOf(exported: object, { assets, callsServe }: Program): Files {
  const hono = asHono(exported);
  if (!assets || assets.comeFirst || hono) return { assets, hono };
  if (callsServe || env.MINICLOUD_SKIP?.split(",").some((it) => it.trim() === "fetch:public")) return {};

  throw new Error(
    `the files of ${assets.folder} would bypass the login of this handler: export the application of Hono itself, ` +
      "use serveStatic, or name the folder in assets.directory of wrangler; to run without them, add 'fetch:public' to 'skip'",
  );
}

function end(program: Program, exports: Module | undefined): never {
  if (!exports) {
    console.error(`minicloud: ${name()} awaits a promise that nothing can settle`);
    exit(UNSETTLED_AWAIT);
  }
  if (program.kind === "server") fail(noServer());
  exit();
}

/** Without a listener, the node ends a task at once. */
function awaitStop(event: unknown): void {
  if (event !== stopSignal || stop) return;

  stop = stopping();
  stop.then(
    () => guard(onStop),
    () => {},
  );
}

function onStop(): void {
  // The node would replace an instance that exits, and its open requests would fail.
  if (isServing) process.exit = announceExit as typeof exit;
  if (!process.emit(stopSignal, stopSignal)) process.exit(exitCodeOf(stopSignal));
}

function onUncaught(error: unknown, kind: Uncaught): void {
  try {
    if (process.emit(kind, error) || process.emit("uncaughtException", error, kind)) return;
  } catch (inListener) {
    fail(inListener);
  }
  fail(error);
}

/** The last line says why a task did not start. */
function fail(error: unknown): never {
  console.error(error);
  const summary = error instanceof Error ? String(error).split("\n")[0] : "it has thrown a value";
  console.error(`minicloud: ${name()} failed: ${summary}`);
  exit(1);
}

function noServer(): Error {
  return new TypeError(`${name()} has no default export with a method fetch: add 'export default app'`);
}

function name(): string {
  return argv[1].replace(`${PROJECT_FOLDER}/`, "");
}
