// Reads the code of a module, which the build may have changed.

import { SUPPORT_FOLDER, TYPESCRIPT } from "../manifest.mjs";
import { builtin } from "./builtins.ts";
import { engine } from "./engine.ts";
import { coded } from "./errors.ts";
import { hostPath, manifest, readText } from "./files.ts";

export function sourceOf(path: string): string {
  const onHost = hostPath(path);
  let text = readText(onHost);

  // A mount can have another version of the file than the image.
  if (manifest.compiled[path] && (onHost !== path || text === readText(`/.image${path}`))) {
    text = readText(`${SUPPORT_FOLDER}/compiled${path}`);
  } else if (TYPESCRIPT.test(path)) {
    throw coded("ERR_UNKNOWN_FILE_EXTENSION", `${path} is not compiled, or differs from the image: build it again`);
  } else if (manifest.carriesContext && onHost === path && /\bawait\s/.test(text) && !isInImage(path, text)) {
    text = builtin("internal/carry").carryContext(text) ?? text;
  }

  // The engine would end the text at a zero.
  return (text.startsWith("#!") ? `//${text}` : text).replaceAll("\0", "\\x00");
}

function isInImage(path: string, text: string): boolean {
  return engine.kind(`/.image${path}`) === "file" && readText(`/.image${path}`) === text;
}
