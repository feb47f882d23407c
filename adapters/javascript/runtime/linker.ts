// Evaluates the bundles of a program.
//
// The snapshot has only the bytecode of the dependencies. They are evaluated here too, so that they see the task's
// environment and draw their own random numbers.

import { BUNDLES_FIRST_LINE, type Program } from "../layout.mjs";
import { readSupport } from "./files.ts";
import { awaited, dropped } from "./promises.ts";
import { locateBundle } from "./stack.ts";

export type Module = Record<string, unknown>;
type Loaders = Record<string, () => Module | Promise<Module>>;
type Bundle = (linker: Linker) => Promise<void>;

/** What the bundles of build/link.mjs call. */
interface Linker {
  load(key: string, names?: string[]): Module | Promise<Module>;
  refuse: typeof refuse;
  awaited: typeof awaited;
  dropped: typeof dropped;
  provide(loaders: Loaders): void;
  finish(entry: Module): void;
}

const loaders: Loaders = {};
let bundleOfSnapshot: Bundle;

/** Called while the snapshot is made. */
export function link(builtins: Loaders, dependencies: Bundle): void {
  Object.assign(loaders, builtins);
  bundleOfSnapshot = dependencies;
}

/** Returns the exports of the module when its top-level code has ended. */
export async function evaluate({ bundle, dependencies }: Program): Promise<Module> {
  let exports: Module = {};
  const linker: Linker = {
    load,
    refuse,
    awaited,
    dropped,
    provide: (provided) => Object.assign(loaders, provided),
    finish: (entry) => (exports = entry),
  };

  const ofPackages = dependencies && readSupport(`${dependencies}.js`);
  await (ofPackages ? compile(dependencies, ofPackages, BUNDLES_FIRST_LINE) : bundleOfSnapshot)(linker);

  const firstLine = BUNDLES_FIRST_LINE + (ofPackages ? ofPackages.split("\n").length : 0);
  await compile(bundle, readSupport(`${bundle}.js`), firstLine)(linker);
  return exports;
}

function compile(name: string, code: string, firstLine: number): Bundle {
  locateBundle(name, firstLine);
  // oxlint-disable-next-line no-eval -- The engine has no other way to load code after the snapshot.
  return (0, eval)("\n".repeat(firstLine - 1) + code);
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
