// The last step of a build: writes the bytecode of the runtime and of the modules that the application is likely to load.

import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { engine, isModule, linking, Module, readText, sourceOf } from "./core/index.ts";
import type { Kind } from "./core/bytecode.ts";
import { PRECOMPILE, SUPPORT_FOLDER } from "./manifest.mjs";
import { dirname } from "./resolver.mjs";

/** host/build/src/providers/node/bytecode.rs adds this folder to the image. */
const OUTPUT = "/.bytecode";
/** Bytecode is two to four times as large as its source, and a task still parses what has none. */
const BYTES_MAX = 48 << 20;

export default function precompile(): void {
  for (const file of readdirSync(`${SUPPORT_FOLDER}/node`, { recursive: true }) as string[]) {
    const [name, text] = [file.replace(/\.js$/, ""), () => readText(`${SUPPORT_FOLDER}/node/${file}`)];
    if (name !== file) write(`/node/${name.replaceAll("/", ".")}`, engine.scriptBytecode(text(), `node:${name}`));
  }

  const index: Record<string, Kind> = {};
  let bytes = 0;
  linking.isOff = true;
  for (const path of JSON.parse(readText(PRECOMPILE)) as string[]) {
    const [kind, bytecode] = compile(path) ?? [];
    if (!kind || !bytecode) continue;
    if ((bytes += bytecode.length) > BYTES_MAX) break;

    write(`/files${path}`, bytecode);
    index[path] = kind;
  }
  write("/index.json", JSON.stringify(index));
}

/** A task reports a file that has a mistake if it loads that file. */
function compile(path: string): [Kind, Uint8Array] | undefined {
  try {
    return isModule(path)
      ? ["module", engine.moduleBytecode(sourceOf(path), path)]
      : ["script", engine.scriptBytecode(Module.wrap(sourceOf(path)), path)];
  } catch {
    return undefined;
  }
}

function write(path: string, content: Uint8Array | string): void {
  mkdirSync(dirname(OUTPUT + path), { recursive: true });
  writeFileSync(OUTPUT + path, content);
}
