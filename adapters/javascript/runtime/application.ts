// Starts an instance: evaluates the user's modules from /app, and finds their handler.
//
// The snapshot has only the bytecode of the dependencies. They are evaluated here too, so that they see the task's
// environment and draw their own random numbers.

import { APPLICATION_CODE, APPLICATION_FIRST_LINE } from "../layout.mjs";
import { decodeUtf8 } from "./bytes.ts";
import { startClock } from "./clock.ts";
import { type Server, checkCommand } from "./command.ts";
import { readFile } from "./files.ts";
import { loadEnvironment } from "./node/process.ts";
import { awaited, dropped } from "./promises.ts";
import type { Request } from "./web/request.ts";

export type Fetch = (request: Request, env: object, context: object) => unknown;
type Module = Record<string, unknown>;
type Loaders = Record<string, () => Module | Promise<Module>>;

export interface Application {
  fetch: Fetch;
  /** The folder whose files are served before the application sees a request. */
  assets?: string;
}

/** What the bundles of build/link.mjs call. */
interface Linker {
  load(key: string, names?: string[]): Module | Promise<Module>;
  refuse: typeof refuse;
  awaited: typeof awaited;
  dropped: typeof dropped;
  provide(loaders: Loaders): void;
  finish(entry: Module, settings: Server & { assets?: string }): void;
}

const loaders: Loaders = {};
let bundleOfDependencies: (linker: Linker) => Promise<void>;
let served: Fetch | undefined;
let servedPort: unknown;

/** Called while the snapshot is made. */
export function link(builtins: Loaders, dependencies: typeof bundleOfDependencies): void {
  Object.assign(loaders, builtins);
  bundleOfDependencies = dependencies;
}

/** Takes the handler of an entry that starts a server instead of exporting it. */
export function setServed(fetch: Fetch, onPort: number): void {
  [served, servedPort] = [fetch, onPort];
}

export function port(): number {
  const number = Number(servedPort);
  return Number.isInteger(number) && number > 0 && number < 1 << 16 ? number : 0;
}

export async function start(): Promise<Application> {
  startClock();
  loadEnvironment();

  const { promise, resolve } = Promise.withResolvers<Parameters<Linker["finish"]>>();
  const linker: Linker = {
    load,
    refuse,
    awaited,
    dropped,
    provide: (provided) => Object.assign(loaders, provided),
    finish: (...result) => resolve(result),
  };
  await bundleOfDependencies(linker);

  const code = decodeUtf8(readFile(`/app/${APPLICATION_CODE}`));
  // oxlint-disable-next-line no-eval -- The engine has no other way to load code after the snapshot.
  await (0, eval)("\n".repeat(APPLICATION_FIRST_LINE - 1) + code)(linker);

  const [entry, settings] = await promise;
  checkCommand(settings);

  const exported = entry.default as { fetch?: Fetch; port?: unknown } | undefined;
  servedPort ??= exported?.port;
  const fetch = served ?? (typeof exported?.fetch === "function" ? exported.fetch.bind(exported) : undefined);
  if (!fetch)
    throw new TypeError(`${settings.entry} has no default export with a method fetch: add 'export default app'`);
  return { fetch, assets: settings.assets };
}

/** Evaluates a module, and checks that it exports the names. */
function load(key: string, names: string[] = []): Module | Promise<Module> {
  const loaded = loaders[key]();
  if (names.length === 0) return loaded;

  return Promise.resolve(loaded).then((module) => {
    const missing = names.find((name) => !(name in module));
    if (missing) throw new SyntaxError(`${key.slice(key.indexOf(":") + 1)} has no export named '${missing}'`);
    return module;
  });
}

async function refuse(specifier: unknown): Promise<never> {
  throw new Error(`cannot import '${specifier}': an image has only the modules that its build could find`);
}
