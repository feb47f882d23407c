/**
 * Selects the lines of a log by their time, their stream and a search, and writes them for a download.
 */

import type { LogLine } from "../api/details";
import { apiPath, query } from "./address";
import { utcText } from "./input";
import { contains } from "./lines";
import { command, type Download } from "./plans";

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
  return isInRange && (stream !== "stderr" || line.stream === stream) && contains(`${line.task} ${line.text}`, search);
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

export function planLogDownload(name: string, range: Range): Download {
  const fileName = `${name.replace(/[^\w.-]/g, "_")}.log`;
  return { path: rangePath(name, range), fileName, command: `${rangeCommand(name, range)} > ${fileName} 2>&1` };
}

export function formatLine({ at_ms, task, node, text }: LogLine): string {
  return `${new Date(at_ms).toISOString()} ${task}@${node} | ${text}\n`;
}
