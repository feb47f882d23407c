// Tells whether the files from which a result was made have changed, without reading them.

import { createHash } from "node:crypto";
import { readFileSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { ADAPTER } from "./builtins.mjs";

export const TOOL_VERSIONS = join(ADAPTER, "package-lock.json");
const BUILD_SCRIPTS = readdirSync(join(ADAPTER, "build"), { recursive: true }).map((name) =>
  join(ADAPTER, "build", `${name}`),
);

/**
 * @param {unknown} settings What the result depends on besides the files.
 * @param {string[]} files
 */
export function stampOf(settings, files) {
  const hash = createHash("sha256").update(JSON.stringify([ADAPTER, settings]));
  for (const file of [...files, ...BUILD_SCRIPTS, TOOL_VERSIONS]) {
    const stats = statSync(file, { throwIfNoEntry: false });
    hash.update(`${stats?.size} ${stats?.mtimeMs} ${stats?.ino}\n`);
  }
  return hash.digest("hex");
}

/**
 * Returns nothing if the file is missing or damaged.
 *
 * @param {string} path
 */
export function readRecord(path) {
  try {
    return JSON.parse(readFileSync(path, "utf8"));
  } catch {
    return undefined;
  }
}
