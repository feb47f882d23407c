/**
 * Says whether a log or a list of events is receiving new lines.
 */

import type { Followed } from "../hooks/stream";
import { Badge } from "./badge";

export function StreamState({ state }: Pick<Followed<unknown>, "state">) {
  if (typeof state !== "string") {
    return <Badge tone="problem" label={`${state.status === 403 ? "refused" : "reconnecting"}: ${state.message}`} />;
  }
  return state === "open" ? <Badge tone="ok" label="following" /> : <Badge tone="neutral" label={state} />;
}
