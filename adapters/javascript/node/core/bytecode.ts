// Finds the bytecode that `precompile.ts` has written.

import { SUPPORT_FOLDER } from "../manifest.mjs";
import { engine } from "./engine.ts";
import { hostPath, readText } from "./files.ts";

export type Kind = "script" | "module";

const FOLDER = `${SUPPORT_FOLDER}/bytecode`;

const isPrecompiled = engine.kind(FOLDER) === "directory";
const index: Record<string, Kind | undefined> = isPrecompiled ? JSON.parse(readText(`${FOLDER}/index.json`)) : {};
const checked = new Set<string>();

/** Returns nothing if the file has no bytecode, or differs from the image, as that of a mount can. */
export function kindOfBytecode(path: string): Kind | undefined {
  if (index[path] && !checked.has(path) && hostPath(path) === path) {
    if (engine.compare(engine.readFile(path), engine.readFile(`/.image${path}`)) !== 0) delete index[path];
    checked.add(path);
  }
  return index[path];
}

/** It is returned only once, because a program that loads a file again expects a change. */
export function takeBytecode(path: string): Uint8Array {
  delete index[path];
  return engine.readFile(`${FOLDER}/files${path}`);
}

export function runtimeScript(name: string): Callback {
  return isPrecompiled
    ? engine.runBytecode(engine.readFile(`${FOLDER}/node/${name.replaceAll("/", ".")}`))
    : engine.evaluate(readText(`${SUPPORT_FOLDER}/node/${name}.js`), `node:${name}`);
}
