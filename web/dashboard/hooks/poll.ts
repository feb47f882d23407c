/**
 * Keeps the response of an endpoint current. Requests never overlap, and pause while the tab is hidden.
 */

import { useEffect, useState } from "preact/hooks";
import { asApiError, read, type ApiError } from "../api/request";
import { POLL_INTERVAL_MS } from "../limits";
import { useVisible } from "./browser";
import { createStore, useStore } from "./store";

export interface Polled<T> {
  /** The latest response. It stays during a failure, and until a new path has answered. */
  data: T | null;
  error: ApiError | null;
  /** When the latest response arrived, by the clock of the browser. */
  received_ms: number;
}

const refreshes = createStore(0);

/** Repeats all polls at once, for example after an action. */
export function refresh(): void {
  refreshes.set(refreshes.get() + 1);
}

/** Changes at each `refresh`. */
export function useRefreshes(): number {
  return useStore(refreshes);
}

/** Reads costly data once, and again at each `refresh`. */
export function useRead<T>(path: string): Polled<T> {
  return usePoll<T>(path, null);
}

export function usePoll<T>(path: string, interval_ms: number | null = POLL_INTERVAL_MS): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({ data: null, error: null, received_ms: 0 });
  const isVisible = useVisible();
  const refreshed = useRefreshes();

  useEffect(() => {
    if (!isVisible) return undefined;

    const ending = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    async function poll(): Promise<void> {
      let pause_ms = interval_ms;
      try {
        const data = await read<T>(path, ending.signal);
        if (ending.signal.aborted) return;
        setPolled({ data, error: null, received_ms: Date.now() });
      } catch (caught) {
        if (ending.signal.aborted) return;

        const error = asApiError(caught);
        setPolled((before) => ({ ...before, error }));
        // Each refusal becomes an entry of the audit log.
        if (error.status === 403) return;
        if (error.isTemporary) pause_ms = POLL_INTERVAL_MS;
      }
      if (pause_ms !== null) timer = setTimeout(poll, pause_ms);
    }

    void poll();
    return () => {
      ending.abort();
      clearTimeout(timer);
    };
  }, [path, interval_ms, isVisible, refreshed]);
  return polled;
}
