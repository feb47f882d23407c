/**
 * Reads a part of a log, and again at each `refresh`. The search covers the whole range, and the result has its last lines.
 */

import { useEffect, useState } from "preact/hooks";
import type { LogLine } from "../api/details";
import { asApiError, stream, type ApiError } from "../api/request";
import { LOG_LINES_MAX } from "../limits";
import { Backlog, type Entry } from "../logic/backlog";
import { isWarning, matches, rangePath, type LogFilter } from "../logic/log-range";
import { useRefreshes } from "./poll";

export interface Excerpt {
  entries: readonly Entry<LogLine>[];
  /** The number of all lines that match. */
  total: number;
  /** Why lines are missing. */
  warnings: string[];
}

export function useLogRange(name: string, filter: LogFilter): { data: Excerpt | null; error: ApiError | null } {
  const [data, setData] = useState<Excerpt | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const refreshed = useRefreshes();

  useEffect(() => {
    const ending = new AbortController();
    setData(null);
    setError(null);
    readRange(name, filter, ending.signal).then(
      (excerpt) => ending.signal.aborted || setData(excerpt),
      (caught: unknown) => ending.signal.aborted || setError(asApiError(caught)),
    );
    return () => ending.abort();
  }, [name, filter.since_ms, filter.until_ms, filter.search, filter.stream, refreshed]);
  return { data, error };
}

async function readRange(name: string, filter: LogFilter, signal: AbortSignal): Promise<Excerpt> {
  // Nothing is repeated, so the lines need no identity.
  const backlog = new Backlog<LogLine>(LOG_LINES_MAX, () => "");
  const warnings = new Set<string>();
  let total = 0;
  for await (const batch of await stream(rangePath(name, filter), signal)) {
    for (const line of batch as LogLine[]) {
      if (isWarning(line)) warnings.add(line.text);
      if (isWarning(line) || !matches(line, filter)) continue;

      backlog.add(line);
      total++;
    }
  }
  return { entries: backlog.entries(), total, warnings: [...warnings] };
}
