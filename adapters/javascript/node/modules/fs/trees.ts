// Creates, copies and removes whole folders. Paths are those of the engine.

import { engine } from "../../core/index.ts";
import { dirname } from "../../resolver.mjs";
import { setModeAt } from "./modes.ts";

/** The flags to write, create and truncate. */
const REPLACING = 0o1101;

export function makeFolder(path: string, mode?: number): undefined {
  engine.makeFolder(path);
  if (mode !== undefined) setModeAt(path, mode);
}

/** Returns the first folder that it has created. */
export function makeFolders(given: string, mode?: number): string | undefined {
  const path = given.replace(/(?<=.)\/$/, "");
  if (engine.kind(path) === "directory" || path === "/") return undefined;

  const first = engine.kind(dirname(path)) ? undefined : makeFolders(dirname(path), mode);
  makeFolder(path, mode);
  return first ?? path;
}

export function remove(path: string, options: { force: boolean; recursive: boolean }): void {
  let kind;
  try {
    [kind] = engine.lstat(path);
  } catch (error) {
    if (options.force && (error as Loose).code === "ENOENT") return;
    throw error;
  }
  if (kind !== "directory") return engine.removeFile(path);
  if (!options.recursive) throw failure("EISDIR");

  for (const [name] of engine.readFolder(path)) remove(`${path}/${name}`, options);
  engine.removeFolder(path);
}

export function copy(
  from: string,
  to: string,
  options: { force: boolean; recursive: boolean; errorOnExist: boolean; preserveTimestamps: boolean },
): void {
  if (`${to}/`.startsWith(`${from}/`)) throw failure("EINVAL");

  if (engine.stat(from)[0] === "directory") {
    if (!options.recursive) throw failure("EISDIR");
    makeFolders(to);
    for (const [name] of engine.readFolder(from)) copy(`${from}/${name}`, `${to}/${name}`, options);
  } else if (options.force || !engine.kind(to)) {
    makeFolders(dirname(to));
    writeWhole(to, engine.readFile(from), options.preserveTimestamps ? engine.stat(from) : undefined);
  } else if (options.errorOnExist) {
    throw failure("EEXIST");
  }
}

function writeWhole(path: string, content: Uint8Array, times?: FileFacts): void {
  const fd = engine.open(path, REPLACING);
  try {
    engine.writeAt(fd, content, undefined);
    if (times) engine.setTimes(fd, times[2] / 1e3, times[3] / 1e3);
  } finally {
    engine.closeFile(fd);
  }
}

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}
