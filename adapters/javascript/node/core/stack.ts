// Stack traces in the format of Node.js, with the lines of the sources.

import { SUPPORT_FOLDER } from "../manifest.mjs";
import { manifest, readText } from "./files.ts";

type Prepare = (error: Error, sites: NodeJS.CallSite[]) => unknown;

const tables = new Map<string, string[]>();
const ofEngine = Object.getOwnPropertyDescriptor(Error, "prepareStackTrace") as PropertyDescriptor;
let chosen: Prepare | undefined;

// The engine's setter refuses all but strings.
Object.defineProperty(Error.prototype, "stack", {
  set(value) {
    Reflect.defineProperty(this, "stack", { value, writable: true, configurable: true });
  },
});

ofEngine.set?.call(Error, (_: Error, [site]: NodeJS.CallSite[]) => completeSites(Object.getPrototypeOf(site)));
void new Error("shows the class of the call sites").stack;

// Without a function, the engine would leave out the message.
ofEngine.set?.call(Error, format);
Object.defineProperty(Error, "prepareStackTrace", {
  get: () => chosen,
  set(prepare: Prepare | undefined) {
    chosen = prepare;
    ofEngine.set?.call(Error, typeof prepare === "function" ? prepare : format);
  },
});

function format(error: Error, sites: NodeJS.CallSite[]): string {
  let trace = Error.prototype.toString.call(error);
  for (const site of sites) trace += `\n    at ${site}`;
  return trace;
}

/** Adds the methods that only V8 has. */
function completeSites(prototype: Loose): void {
  const nothing = (): null => null;
  const no = (): boolean => false;
  const { getLineNumber } = prototype;

  Object.assign(prototype, {
    getThis: (): undefined => undefined,
    getEvalOrigin: (): undefined => undefined,
    getTypeName: nothing,
    getMethodName: nothing,
    isEval: no,
    isAsync: no,
    isPromiseAll: no,
    isToplevel: (): boolean => true,
    getScriptNameOrSourceURL: prototype.getFileName,
    getLineNumber(this: NodeJS.CallSite): number {
      return inSource(this.getFileName() ?? "", getLineNumber.call(this));
    },
    toString(this: NodeJS.CallSite): string {
      const [name, file] = [this.getFunctionName(), this.getFileName()];
      const place = file ? `${file}:${this.getLineNumber()}:${this.getColumnNumber()}` : "<anonymous>";
      return name ? `${name} (${place})` : place;
    },
  });
}

function inSource(file: string, line: number): number {
  if (manifest.compiled[file] !== "lines moved") return line;

  if (!tables.has(file)) tables.set(file, readText(`${SUPPORT_FOLDER}/compiled${file}.lines`).split(","));
  return Number(tables.get(file)?.[line - 1] || line);
}
