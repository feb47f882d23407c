// The modes of files and folders. The node applies them, but always leaves its own user the right to read and write.

import { engine, process, warnOnce } from "../../core/index.ts";
import { SUPPORT_FOLDER } from "../../manifest.mjs";

const READABLE_BY_OTHERS = 0o044;

/** Returns the mode of a new file, or nothing if that closes it to nobody who could otherwise read it. */
export function privateMode(given: { val: number | string } | undefined): number | undefined {
  const mode = numberOf(given?.val ?? 0o777) & ~process.umask();
  return (mode & READABLE_BY_OTHERS) === READABLE_BY_OTHERS ? undefined : mode;
}

export function numberOf(mode: number | string): number {
  return (typeof mode === "string" ? parseInt(mode, 8) : mode) & 0o777;
}

export function setMode(fd: number, mode: number): void {
  // That is no reason to fail, because temporary files have a mode too.
  if (!engine.setMode(fd, mode)) warnOnce("the modes of files need minicloud 0.6: upgrade this node");
}

/** Takes a path of the engine. */
export function setModeAt(path: string, mode: number): void {
  // Only the task sees the packages, which are read-only.
  if (path.startsWith(`${SUPPORT_FOLDER}/`)) return void engine.stat(path);

  const fd = engine.open(path, 0);
  try {
    setMode(fd, mode);
  } finally {
    engine.closeFile(fd);
  }
}
