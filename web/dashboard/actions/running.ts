/**
 * The actions that wait for their response. They outlive their dialog, because the cluster goes on with them.
 */

import { createStore, useStore } from "../hooks/store";

/** The titles name the action and its object. */
const running = createStore<readonly string[]>([]);

export function useRunning(): readonly string[] {
  return useStore(running);
}

/** Does nothing while an action with this title runs, even if another dialog has started it. */
export async function runOnce(title: string, action: () => Promise<void>): Promise<void> {
  if (running.get().includes(title)) return;

  running.set([...running.get(), title]);
  try {
    await action();
  } finally {
    running.set(running.get().filter((other) => other !== title));
  }
}
