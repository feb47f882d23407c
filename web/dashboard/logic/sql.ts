/**
 * Describes the result of a statement in a sentence.
 */

import type { SqlResult } from "../api/data";
import { count, plural } from "./units";

export interface Answer extends SqlResult {
  /** Whether the statement was allowed to write. Its command would then repeat the change. */
  isWrite: boolean;
}

export function describeResult({ columns, rows, is_cut, changed_rows, isWrite }: Answer): string {
  if (columns.length === 0) return `Done: ${plural(changed_rows, "row")} changed.`;

  const changed = changed_rows > 0 ? `, ${count(changed_rows)} changed` : "";
  if (!is_cut) return `${plural(rows.length, "row")}${changed}.`;
  if (!isWrite) return `The first ${count(rows.length)} rows. The command prints all.`;
  return `Done: ${count(changed_rows)} changed. The table has only the first ${count(rows.length)} rows.`;
}
