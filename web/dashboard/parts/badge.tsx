/**
 * Small indicators: the badge of a state, a meter, and a time.
 */

import { useCluster } from "../hooks/cluster";
import type { Status, Tone } from "../logic/status";
import { dateAndTime, NONE, relative } from "../logic/units";

export function Badge({ tone, label }: Status) {
  return <span class={`badge tone-${tone}`}>{label}</span>;
}

/** A text must state the same value, because screen readers skip the meter. */
export function Meter({ share, tone }: { share: number; tone: Tone }) {
  const percent = Number.isFinite(share) ? Math.min(100, share * 100) : 0;
  return (
    <span class={`meter tone-${tone}`} aria-hidden="true">
      <span style={{ width: `${percent}%` }} />
    </span>
  );
}

/** Shows a time relative to the clock of the manager. */
export function Time({ at_ms }: { at_ms: number | null }) {
  const { now_ms } = useCluster();
  if (at_ms === null) return <>{NONE}</>;
  return <time title={dateAndTime(at_ms)}>{relative(at_ms, now_ms)}</time>;
}
