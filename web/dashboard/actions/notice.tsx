/**
 * The short message after an action. Screen readers announce it.
 */

import { useEffect } from "preact/hooks";
import { createStore, useStore } from "../hooks/store";
import { NOTICE_DURATION_MS } from "../limits";
import { Prose } from "../parts/text";

const notice = createStore<{ text: string } | null>(null);

export function notify(text: string): void {
  notice.set({ text });
}

export function Notice() {
  const current = useStore(notice);
  useEffect(() => {
    const timer = setTimeout(() => notice.set(null), NOTICE_DURATION_MS);
    return () => clearTimeout(timer);
  }, [current]);

  return (
    <div class="notice" role="status">
      {current && (
        <p>
          <Prose text={current.text} />
        </p>
      )}
    </div>
  );
}
