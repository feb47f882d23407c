// Stack traces in the format of Node.js, and their translation to the files and lines of the sources.
//
// A trace names positions in the bundles. They are translated only when a text goes to the log, with the
// tables that build/positions.mjs writes.

import { readSupport } from "./files.ts";
import { STACK_FRAMES_MAX } from "./limits.ts";
import { DEPENDENCY_MODULE, SNAPSHOT_BUNDLE } from "../layout.mjs";

const POSITION = /<bundle:(\w+)>:(\d+):(\d+)/g;
const UNTRANSLATED_FRAME = /\n +at \S+ \(<bundle:\w+>:\d+:\d+\)/g;

const tables = new Map<string, { sources: string[]; lines: string[] }>();
/** The evaluated bundles with their first lines, the last one first. */
const evaluated: [string, number][] = [];

export function locateBundle(name: string, firstLine: number): void {
  evaluated.unshift([name, firstLine]);
}

export function installStackTraces(): void {
  // The engine's setter refuses all but strings, and libraries such as @libsql/client assign undefined.
  Object.defineProperty(Error.prototype, "stack", {
    set(value) {
      Reflect.defineProperty(this, "stack", { value, writable: true, configurable: true });
    },
  });

  Error.stackTraceLimit = STACK_FRAMES_MAX;
  Error.prepareStackTrace = (error: Error, sites: CallSite[]) => {
    let trace = Error.prototype.toString.call(error);
    for (const site of sites) {
      const position = positionOf(site);
      if (position) trace += `\n    at ${site.getFunctionName() || "<anonymous>"} (${position})`;
    }
    return trace;
  };
}

export function withSourcePositions(text: string): string {
  if (!text.includes("<bundle:")) return text;

  // A position without a source is in a helper of the bundler.
  return text
    .replace(POSITION, (whole, bundle, line, column) => translate(bundle, Number(line), Number(column)) ?? whole)
    .replace(UNTRANSLATED_FRAME, "");
}

/** Returns nothing for the frames of the runtime and of the engine. */
function positionOf(site: CallSite): string | undefined {
  const [file, line, column] = [site.getFileName(), site.getLineNumber(), site.getColumnNumber()];
  if (file?.endsWith(DEPENDENCY_MODULE)) return `<bundle:${SNAPSHOT_BUNDLE}>:${line}:${column}`;

  const [name, firstLine = 0] = (file === "<input>" && evaluated.find(([, first]) => first <= line)) || [];
  return name && `<bundle:${name}>:${line - firstLine + 1}:${column}`;
}

function translate(bundle: string, line: number, column: number): string | undefined {
  let table = tables.get(bundle);
  if (!table) {
    const lines = readSupport(`${bundle}.positions`).split("\n");
    table = { sources: JSON.parse(lines[0]), lines };
    tables.set(bundle, table);
  }

  const segments: number[][] = JSON.parse(`[${table.lines[line] ?? ""}]`);
  const segment = segments.findLast(([start]) => start <= column) ?? segments[0];
  return segment && [table.sources[segment[1]], ...segment.slice(2)].join(":");
}
