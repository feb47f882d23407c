/**
 * The text alternative of the chart.
 */

import { duration } from "./format";
import { gaps, steps, times, type Series } from "./series";

/** Describes the measured speeds and the periods without responses. */
export function summarize(series: Series): string {
  const at = times(series);
  const speeds: number[] = [];
  let start = 0;
  steps(series).forEach((step, i) => {
    if (step === null) return;
    if (speeds.length === 0) start = at[i]! - step.seconds;
    speeds.push(step.hashes / step.seconds);
  });

  if (speeds.length === 0) return "Area chart of the mining speed. No data yet.";

  const text =
    `Area chart of the mining speed over the last ${duration(start)}. ` +
    `Lowest ${Math.min(...speeds).toFixed(1)}, highest ${Math.max(...speeds).toFixed(1)}, ` +
    `latest ${speeds.at(-1)!.toFixed(1)} hashes per second.`;
  return text + outages(series);
}

function outages(series: Series): string {
  const found = gaps(series);
  if (found.length === 0) return "";

  const total_s = found.reduce((sum, gap) => sum + gap.to - gap.from, 0);
  const frequency = found.length === 1 ? "once" : `${found.length} times`;
  return ` The server stopped responding ${frequency}, for ${duration(total_s)} in total.`;
}
