// The modes of files and folders. The node applies them, but always leaves its own user the right to read and write.

import { engine, hasModes, warnOnce } from "../../core/index.ts";
import { SUPPORT_FOLDER } from "../../manifest.mjs";

export function numberOf(mode: number | string): number {
  return (typeof mode === "string" ? parseInt(mode, 8) : mode) & 0o7777;
}

/** Call it just before a file or folder is created. */
export function setNextMode(mode: number | string | undefined): void {
  if (mode === undefined) return;
  if (~numberOf(mode) & 0o044) checkNode();
  engine.setNextMode(numberOf(mode));
}

export function setMode(fd: number, mode: number): void {
  checkNode();
  engine.setMode(fd, mode);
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

/** An older node is no reason to fail, because temporary files have a mode too. */
function checkNode(): void {
  if (!hasModes) warnOnce("the modes of files need minicloud 0.6: upgrade this node");
}
