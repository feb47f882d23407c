// Starts the program that the arguments name, tells the node when it is ready, and ends it.

import { recordMatches } from "../../runtime/last-match.ts";
import { exitCodeOf, stopSignalOf } from "../../runtime/signals.ts";
import { PRECOMPILE } from "../manifest.mjs";
import { builtin } from "./builtins.ts";
import { createRequire, Module } from "./commonjs.ts";
import { carryInDynamicFunctions } from "./dynamic-code.ts";
import { engine } from "./engine.ts";
import { importModule, isModule } from "./esm.ts";
import { absolute, manifest, readText } from "./files.ts";
import { begin, hasHeldOperations, idling, run, state } from "./loop.ts";
import { process } from "./process.ts";
import { hasHeldTimers, nextDueMs, runDue } from "./timers.ts";

// The exit codes of Node.js.
const FAILED_IN_HANDLER = 7;
const UNSETTLED_AWAIT = 13;

/** `step`, or `last` for the program that the task exists for. */
const role = process.env.MINICLOUD_PROGRAM;
delete process.env.MINICLOUD_PROGRAM;

let isReady = role !== "last";
let isEvaluated = false;
let awaitsStop = false;

export const lifecycle = {
  /** Such a program is ready only when it listens. */
  mayServe: false,
  /** The event for a task that stops. With `message`, it is the message `shutdown` of pm2. */
  stopEvent: stopSignalOf(process.env),
  /** Each returns when its server has answered its requests. */
  drains: new Set<() => Promise<void>>(),

  reportReady(): void {
    if (!isReady) engine.ready();
    isReady = true;
  },

  /** Without this, the node ends a task at once. */
  awaitStop(): void {
    if (!awaitsStop) engine.stopping(begin(stop, { hasRef: false }));
    awaitsStop = true;
  },
};

/** The shell passes each option with its value, and then the module with its arguments. */
export function startProgram(): void {
  state.onUncaught = onUncaught;
  process.on("newListener", (event: unknown) => event === lifecycle.stopEvent && lifecycle.awaitStop());

  const words = engine.arguments().slice(1);
  if (words[0] === PRECOMPILE) process.exit(builtin("internal/precompile")());
  while (words[0]?.startsWith("--")) process.execArgv.push(...words.splice(0, 2));

  if (manifest.readsLastMatch) recordMatches();
  if (manifest.carriesContext) carryInDynamicFunctions();
  // A program of pm2 reports that it is ready with this.
  if (process.env.pm_id !== undefined) process.send = (): boolean => true;

  // The assignment also applies TZ.
  const variables = valuesOf("--env-file").map((file) => builtin("util").parseEnv(readText(absolute(file))));
  Object.assign(process.env, ...variables, { ...process.env });

  const [[code], [section]] = [valuesOf("--eval"), valuesOf("--pm2")];
  const require = createRequire(absolute("[eval]"));
  if (section) words.splice(0, 1, ...builtin("internal/pm2").enterApplication(words[0], section));
  if (code === undefined) words[0] = Module._resolveFilename(absolute(words[0]));
  process.argv.push(...words);
  valuesOf("--require").forEach(require);

  const runMain = (): unknown => {
    if (code !== undefined) return new Module(absolute("[eval]"))._compile(code, absolute("[eval].cjs"));
    return isModule(words[0]) ? importModule(words[0]) : void Module._load(words[0], null, true);
  };
  const imports = valuesOf("--import").map((name) => () => importModule(name));
  const evaluation = imports.length > 0 ? inTurn([...imports, runMain]) : runMain();
  Promise.resolve(evaluation).then(() => (isEvaluated = true), onUncaught);
}

/** The values of an option of `node`. */
export function valuesOf(option: string): string[] {
  return process.execArgv.filter(
    (_: string, index: number) => index % 2 === 1 && process.execArgv[index - 1] === option,
  );
}

/** Returns when the engine must call it again at the latest. */
export function turn(): number | undefined {
  runDue();
  if (!isAlive()) run(() => isEvaluated && process.emit("beforeExit", process.exitCode ?? 0), undefined);
  if (!isAlive()) run(end, undefined);

  if (!isReady && isEvaluated && !lifecycle.mayServe) lifecycle.reportReady();
  if (idling.startMs !== undefined) idling.sinceMs ||= engine.now();
  return nextDueMs();
}

async function inTurn(steps: (() => unknown)[]): Promise<void> {
  for (const step of steps) await step();
}

function isAlive(): boolean {
  return hasHeldTimers() || hasHeldOperations();
}

function end(): void {
  if (!isEvaluated) console.error(`minicloud: ${process.argv[1]} awaits a promise that nothing can settle`);
  process.exit(isEvaluated ? undefined : UNSETTLED_AWAIT);
}

function stop(): void {
  // The node passes this on only if the task is falling asleep.
  if (hasHeldTimers()) engine.writeAt(2, engine.encodeUtf8("minicloud: the program stops with timers\n"), undefined);

  const { stopEvent } = lifecycle;
  if (process.emit(stopEvent, stopEvent === "message" ? "shutdown" : stopEvent)) return;
  Promise.all(Array.from(lifecycle.drains, (drain) => drain())).then(() => engine.exit(exitCodeOf(stopEvent)));
}

function onUncaught(error: unknown, promise?: Promise<unknown>): void {
  const origin = promise ? "unhandledRejection" : "uncaughtException";
  try {
    if (promise && process.emit(origin, error, promise)) return;
    process.emit("uncaughtExceptionMonitor", error, origin);
    if (process.emit("uncaughtException", error, origin)) return;
  } catch (inHandler) {
    report(inHandler);
    engine.exit(FAILED_IN_HANDLER);
  }

  report(error);
  try {
    process.exit(1);
  } finally {
    engine.exit(1);
  }
}

/** The last line says why a task did not start. */
function report(error: unknown): void {
  console.error(error);
  const summary = error instanceof Error ? `${error}`.split("\n")[0] : "it has thrown a value";
  console.error(`minicloud: ${process.argv[1] ?? "node"} failed: ${summary}`);
}
