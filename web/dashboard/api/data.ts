/**
 * The responses about stored data: files, snapshots, deleted volumes, secrets and SQL. See `host/client/src/types/`.
 */

import type { Labels } from "./types";

export interface VolumeFile {
  /** From the top of the volume. */
  path: string;
  kind: "file" | "folder" | "link";
  size_bytes: number;
  modified_at_ms: number;
  target: string | null;
}

export interface Snapshot {
  id: string;
  /** `VOLUME@NAME` */
  name: string;
  volume: string;
  created_at_ms: number;
  copies: number;
  copies_in_sync: number;
  is_complete: boolean;
  is_foreign?: boolean;
}

export interface Backup {
  url: string;
  saved_at_ms: number | null;
  /** The earliest time that a restore can choose. */
  oldest_ms: number | null;
  upload_percent: number | null;
  problem: string | null;
}

export interface DeletedVolume {
  id: string;
  name: string;
  node: string | null;
  deleted_at_ms: number;
  expires_at_ms: number;
  is_foreign?: boolean;
}

export interface RestoredVolume {
  /** The volume is as it was at this time. */
  at_ms: number;
}

export interface Secret {
  id: string;
  name: string;
  labels: Labels;
  size_bytes: number;
  created_at_ms: number;
}

export interface SqlResult {
  columns: string[];
  rows: (string | null)[][];
  /** Whether the statement has further rows. */
  is_cut: boolean;
  changed_rows: number;
}
