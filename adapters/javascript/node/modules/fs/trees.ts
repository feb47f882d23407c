// Creates, copies and removes whole folders. Paths are those of the engine.

import { engine } from "../../core/index.ts";
import { dirname } from "../../resolver.mjs";
import { setNextMode } from "./modes.ts";

/** The flags to write, create and truncate. */
const REPLACING = 0o1101;

export function makeFolder(path: string, mode?: number | string): undefined {
  setNextMode(mode);
  engine.makeFolder(path);
}

/** Returns the first folder that it has created. */
export function makeFolders(given: string, mode?: number | string): string | undefined {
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

  const [kind, , , , mode] = engine.stat(from);
  if (kind === "directory") {
    if (!options.recursive) throw failure("EISDIR");
    makeFolders(dirname(to));
    makeFolders(to, mode);
    for (const [name] of engine.readFolder(from)) copy(`${from}/${name}`, `${to}/${name}`, options);
  } else if (options.force || !engine.kind(to)) {
    makeFolders(dirname(to));
    copyContent(from, to, { flags: REPLACING, keepsTimes: options.preserveTimestamps });
  } else if (options.errorOnExist) {
    throw failure("EEXIST");
  }
}

/** The copy gets the mode of the original. */
export function copyContent(from: string, to: string, options: { flags: number; keepsTimes?: boolean }): void {
  const [content, [, , accessedMs, modifiedMs, mode]] = [engine.readFile(from), engine.stat(from)];
  const fd = engine.open(to, options.flags);
  try {
    if (mode !== undefined && mode !== engine.fstat(fd)[4]) engine.setMode(fd, mode);
    engine.writeAt(fd, content, undefined);
    if (options.keepsTimes) engine.setTimes(fd, accessedMs / 1e3, modifiedMs / 1e3);
  } finally {
    engine.closeFile(fd);
  }
}

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}
