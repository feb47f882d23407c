/**
 * Follows a stream of log lines or events, and resumes it without duplicates.
 *
 * A browser has only six connections per origin, so the stream is closed while the tab is hidden.
 */

import { useEffect, useState } from "preact/hooks";
import { asApiError, stream, type ApiError } from "../api/request";
import { RECONNECT_DELAY_MS, STREAM_BATCH_MS } from "../limits";
import { Backlog, type Entry, type Timed } from "../logic/backlog";
import { useVisible } from "./browser";

export interface Source<T> {
  /** `since_ms` is `null` until the first line has arrived. */
  path(since_ms: number | null): string;
  /** Is equal for a line and its repetition. */
  identify(line: T): string;
  /** The other lines take no room in the buffer. The default accepts all. */
  accepts?(line: T): boolean;
  capacity: number;
  isPaused: boolean;
}

export interface Followed<T> {
  /** The oldest comes first. */
  entries: readonly Entry<T>[];
  state: "connecting" | "open" | "paused" | ApiError;
  /** The number of lines that the manager has skipped because the page was too slow. */
  missed: number;
}

/** The source is read once. To follow another one, give the component another `key`. */
export function useStream<T extends Timed>(source: Source<T>): Followed<T> {
  const [backlog] = useState(() => new Backlog(source.capacity, source.identify));
  const [entries, setEntries] = useState<readonly Entry<T>[]>([]);
  const [state, setState] = useState<Followed<T>["state"]>("connecting");
  const [missed, setMissed] = useState(0);
  const isActive = useVisible() && !source.isPaused;

  useEffect(() => {
    if (!isActive) return undefined;

    const ending = new AbortController();
    const batches = setInterval(() => setEntries(backlog.entries()), STREAM_BATCH_MS);
    let retry: ReturnType<typeof setTimeout> | undefined;
    async function follow(): Promise<void> {
      try {
        const values = await stream(source.path(backlog.resume()), ending.signal);
        setState("open");
        for await (const batch of values) {
          for (const value of batch as (T | { missed: number })[]) {
            if (!("at_ms" in value)) setMissed((before) => before + (value.missed ?? 0));
            else if (source.accepts?.(value) ?? true) backlog.add(value);
          }
        }
      } catch (caught) {
        if (ending.signal.aborted) return;

        const error = asApiError(caught);
        setState(error);
        // Each refusal becomes an entry of the audit log.
        if (error.status === 403) return;
      }
      if (!ending.signal.aborted) retry = setTimeout(follow, RECONNECT_DELAY_MS);
    }

    void follow();
    return () => {
      ending.abort();
      clearInterval(batches);
      clearTimeout(retry);
    };
  }, [backlog, isActive]);
  return { entries, state: source.isPaused ? "paused" : state, missed };
}
