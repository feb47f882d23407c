/**
 * The messages about actions: which ones go on, and how the last one has ended. Screen readers announce them.
 */

import { useEffect } from "preact/hooks";
import { createStore, useStore } from "../hooks/store";
import { NOTICE_DURATION_MS } from "../limits";
import { Prose } from "../parts/text";
import { useIsDialogOpen } from "./modal";
import { useRunning } from "./running";

const notice = createStore<{ text: string } | null>(null);
const failures = createStore<readonly string[]>([]);

export function notify(text: string): void {
  notice.set({ text });
}

/** A failure stays until the person dismisses it. */
export function notifyFailure(text: string): void {
  failures.set([...new Set([...failures.get(), text])]);
}

export function Notice() {
  const [current, failed, running, isCovered] = [useStore(notice), useStore(failures), useRunning(), useIsDialogOpen()];
  useEffect(() => {
    const timer = setTimeout(() => notice.set(null), NOTICE_DURATION_MS);
    return () => clearTimeout(timer);
  }, [current]);
  // The failures of one session are not those of the next.
  useEffect(() => () => failures.set([]), []);

  return (
    <div class="notice" role="status">
      {!isCovered && running.map((title) => <p key={title}>{title}: this goes on, and cannot be cancelled here.</p>)}
      {failed.map((text) => (
        <p key={text}>
          <Prose text={text} />{" "}
          <button type="button" onClick={() => failures.set(failed.filter((other) => other !== text))}>
            Dismiss
          </button>
        </p>
      ))}
      {current && (
        <p>
          <Prose text={current.text} />
        </p>
      )}
    </div>
  );
}
