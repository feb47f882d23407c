/**
 * The plans for the data of volumes: downloads, snapshots and restores.
 */

import type { DeletedVolume, VolumeFile } from "../../api/data";
import { COPY_TIMEOUT_MS } from "../../limits";
import { apiPath, query } from "../address";
import { parseTime, utcText } from "../input";
import { command, operands, option, quote, type Download, type Incomplete, type Plan } from "../plans";

/** `force` restarts the task that has the volume. */
interface Forced {
  force: boolean;
}

/** `volume` can also be a snapshot. A folder becomes a tar archive. */
export function planDownload(volume: string, { path, kind }: Pick<VolumeFile, "path" | "kind">): Download {
  const name = path.split("/").at(-1) || volume;
  const source = `${volume}:/${path}`;
  const request = `${apiPath("volumes", volume)}/download${query({ path })}`;
  if (kind === "file") return { path: request, fileName: name, command: command("volume", "cp", source, ".") };

  const fileName = `${name}.tar`;
  return { path: request, fileName, command: `${command("volume", "cp", source, "-")} > ${quote(fileName)}` };
}

export function planSnapshot(volume: string, input: string): Plan {
  const names = input.trim() === "" ? [] : [input.trim()];
  const line = command("volume", "snapshot", "create", ...operands(volume, ...names));
  return copy(volume, "snapshots", { name: names[0] ?? null }, line);
}

/** `snapshot` is `VOLUME@NAME`. */
export function planSnapshotRestore(volume: string, { snapshot, force }: Forced & { snapshot: string }): Plan {
  const line = command("volume", "restore", ...(force ? ["--force"] : []), snapshot);
  return copy(volume, "restore", { snapshot, force }, line);
}

/** An empty time is the end of the backup. */
export function planBackupRestore(volume: string, { at, force }: Forced & { at: string }): Plan | Incomplete {
  const at_ms = parseTime(at);
  if (at_ms === null && at !== "") return { reason: "Enter a date and a time." };

  const options = [...(at_ms === null ? [] : ["--at", utcText(at_ms)]), ...(force ? ["--force"] : [])];
  return copy(volume, "restore", { at_ms, force }, command("volume", "restore", ...options, volume));
}

/** Several deleted volumes can have one name, so the plan uses the id. */
export function planUndelete(
  deleted: Pick<DeletedVolume, "id" | "name">,
  edit: Forced & { name: string },
): Plan | Incomplete {
  const name = edit.name.trim();
  if (name === "") return { reason: "Enter the name of the volume." };

  const isRenamed = name !== deleted.name;
  const options = [...(isRenamed ? option("--name", name) : []), ...(edit.force ? ["--force"] : [])];
  const body = { name: isRenamed ? name : null, force: edit.force };
  return copy(deleted.id, "undelete", body, command("volume", "undelete", ...options, deleted.id));
}

function copy(volume: string, action: string, body: object, line: string): Plan {
  const path = `${apiPath("volumes", volume)}/${action}`;
  return { method: "POST", path, body, timeout_ms: COPY_TIMEOUT_MS, command: line };
}
