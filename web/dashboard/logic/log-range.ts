/**
 * Selects the lines of a log by their time, their stream and a search, and writes them for a download.
 */

import type { LogLine } from "../api/details";
import { apiPath, query } from "./address";
import { parseTime, utcText } from "./input";
import { contains, withoutColours } from "./lines";
import { command, quote, type Download, type Incomplete } from "./plans";

/** An end that is `null` is open. Both ends belong to the range. */
export interface Range {
  since_ms: number | null;
  until_ms: number | null;
}

export interface LogFilter extends Range {
  search?: string;
  stream?: string;
}

export function matches(line: LogLine, { since_ms, until_ms, search = "", stream }: LogFilter): boolean {
  const isInRange = line.at_ms >= (since_ms ?? 0) && line.at_ms <= (until_ms ?? Infinity);
  const text = `${line.task} ${withoutColours(line.text)}`;
  return isInRange && (stream !== "stderr" || line.stream === stream) && contains(text, search);
}

/** Whether the manager reports with this line that others are missing. It has the current time, and no filter applies. */
export function isWarning({ task_id }: LogLine): boolean {
  return /^0+$/.test(task_id);
}

/** Reads the fields of a range. They have whole seconds, and the range includes all of the last one. */
export function parseRange(fields: { since: string; until: string }): Range | Incomplete {
  const [since_ms, last_ms] = [parseTime(fields.since), parseTime(fields.until)];
  if (since_ms !== null && last_ms !== null && since_ms > last_ms) return { reason: "From is after Until." };
  return { since_ms, until_ms: last_ms === null ? null : last_ms + 999 };
}

/** The manager knows only the start of a range, so the response continues after its end. */
export function rangePath(name: string, { since_ms }: Range): string {
  return `${apiPath("services", name)}/logs${query({ since_ms })}`;
}

export function rangeCommand(name: string, { since_ms, until_ms }: Range): string {
  const since = since_ms === null ? [] : ["--since", utcText(since_ms)];
  const until = until_ms === null ? [] : ["--until", utcText(until_ms)];
  return command("service", "logs", "--timestamps", ...since, ...until, name);
}

export function planLogDownload(name: string, filter: LogFilter): Download {
  const fileName = `${name.replace(/[^\w.-]/g, "_")}.log`;
  const search = filter.search?.trim() ?? "";
  const isStderr = filter.stream === "stderr";
  const redirection =
    search === ""
      ? `${isStderr ? "> /dev/null 2>" : ">"} ${fileName}${isStderr ? "" : " 2>&1"}`
      : `2>&1 ${isStderr ? "> /dev/null " : ""}| grep -iF -e ${quote(search)} > ${fileName}`;
  return { path: rangePath(name, filter), fileName, command: `${rangeCommand(name, filter)} ${redirection}` };
}

export function formatLine({ at_ms, task, node, text }: LogLine): string {
  return `${new Date(at_ms).toISOString()} ${task}@${node} | ${text}\n`;
}
