/**
 * Chooses the calls that the map draws. A large cluster has more than a person can read.
 */

import type { Call } from "../api/types";
import { MAP_BOXES_MAX, MAP_CALLS_MAX } from "../limits";

/** The boxes for the world outside. No service can have these names. */
export const CLIENTS = "(clients)";
export const SERVERS = "(servers)";

/** A call that is already drawn counts more, so that the map does not change with every poll. */
const DRAWN_FACTOR = 100;
/** So does a call of a service that is on the map, so that the map shows whole applications. */
const CONNECTED_FACTOR = 10;

export function ends(call: Call): [from: string, to: string] {
  return [call.from ?? CLIENTS, call.to ?? SERVERS];
}

export function callKey(call: Call): string {
  return ends(call).join(" ");
}

/**
 * Returns the most important calls, in the order of their names.
 *
 * The calls to the bottleneck come first, then those that fail, then the busiest.
 */
export function selectCalls(calls: readonly Call[], bottleneck: string | null, drawn: ReadonlySet<string>): Call[] {
  const boxes = new Set<string>();
  const selected: Call[] = [];
  const candidates = new Set(calls);

  const urgency = (call: Call) =>
    bottleneck !== null && call.to === bottleneck ? 2 : Number(call.traffic.errors_per_second > 0);
  const isConnected = ({ from, to }: Call) => boxes.has(from ?? "") || boxes.has(to ?? "");
  const weight = (call: Call) =>
    (call.traffic.requests_per_second + 1) *
    (drawn.has(callKey(call)) ? DRAWN_FACTOR : 1) *
    (isConnected(call) ? CONNECTED_FACTOR : 1);

  while (selected.length < MAP_CALLS_MAX) {
    let best: Call | null = null;
    for (const call of candidates) {
      const added = new Set(ends(call).filter((name) => !boxes.has(name)));
      if (boxes.size + added.size > MAP_BOXES_MAX) candidates.delete(call);
      else if (best === null || (urgency(call) - urgency(best) || weight(call) - weight(best)) > 0) best = call;
    }
    if (best === null) break;

    for (const name of ends(best)) boxes.add(name);
    candidates.delete(best);
    selected.push(best);
  }
  return selected.sort((a, b) => (callKey(a) < callKey(b) ? -1 : 1));
}
