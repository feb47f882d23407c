/**
 * The plans for the data of volumes: downloads, snapshots and restores.
 */

import type { DeletedVolume, Snapshot, VolumeFile } from "../../api/data";
import { COPY_TIMEOUT_MS } from "../../limits";
import { apiPath, query } from "../address";
import { parseTime, utcText } from "../input";
import { command, operands, option, quote, type Download, type Incomplete, type Plan } from "../plans";

/** Where the image `sqlite` keeps its database. */
export const DATABASE_FILE = "sqlite.db";

/** The volume that a dialog shows. A restore gives a volume a new id. */
export interface Named {
  name: string;
  /** Absent if the volume was removed, and only its snapshots remain. */
  id?: string;
}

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

/** The manager asks the service for its database, because the file lacks the commits that are in the WAL. */
export function planDatabaseDownload(volume: string, service: string): Download {
  const download = planDownload(volume, { path: DATABASE_FILE, kind: "file" });
  return { ...download, command: command("sql", "--export", DATABASE_FILE, service) };
}

export function planSnapshot({ id, name }: Required<Named>, input: string): Plan {
  const names = input.trim() === "" ? [] : [input.trim()];
  const line = command("volume", "snapshot", "create", ...operands(name, ...names));
  return copy(id, "snapshots", { name: names[0] ?? null }, line);
}

export function planSnapshotRestore(volume: Named, snapshot: Pick<Snapshot, "id" | "name">, { force }: Forced): Plan {
  const line = command("volume", "restore", ...(force ? ["--force"] : []), snapshot.name);
  return copy(volume.name, "restore", { snapshot: snapshot.id, force, replaces: volume.id }, line);
}

/** An empty time is the end of the backup. `now_ms` is the clock of the manager. */
export function planBackupRestore(
  { id, name }: Named,
  { at, force }: Forced & { at: string },
  now_ms: number,
): Plan | Incomplete {
  const at_ms = parseTime(at);
  if (at_ms === null && at !== "") return { reason: "Enter a date and a time." };
  if (at_ms !== null && at_ms > now_ms) return { reason: "This time is in the future. Enter an earlier one." };

  const options = [...(at_ms === null ? [] : ["--at", utcText(at_ms)]), ...(force ? ["--force"] : [])];
  return copy(name, "restore", { at_ms, force, replaces: id }, command("volume", "restore", ...options, name));
}

/** Returns the first whole second that a backup covers, because a field for a time has no milliseconds. */
export function backupStart(oldest_ms: number): number {
  return Math.ceil(oldest_ms / 1000) * 1000;
}

/** Several deleted volumes can have one name, so the plan uses the id. `replaces` is the id of a volume too. */
export function planUndelete(
  deleted: Pick<DeletedVolume, "id" | "name">,
  edit: { name: string; replaces: string | null },
): Plan | Incomplete {
  const name = edit.name.trim();
  if (name === "") return { reason: "Enter the name of the volume." };

  const isRenamed = name !== deleted.name;
  const force = edit.replaces !== null;
  const options = [...(isRenamed ? option("--name", name) : []), ...(force ? ["--force"] : [])];
  const body = { name: isRenamed ? name : null, force, replaces: edit.replaces };
  return copy(deleted.id, "undelete", body, command("volume", "undelete", ...options, deleted.id));
}

function copy(volume: string, action: string, body: object, line: string): Plan {
  const path = `${apiPath("volumes", volume)}/${action}`;
  return { method: "POST", path, body, timeout_ms: COPY_TIMEOUT_MS, command: line };
}
