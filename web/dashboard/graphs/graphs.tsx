/**
 * The graphs of the cluster, a service or a node, with the choice of their period.
 */

import type { History } from "../api/details";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { usePoll } from "../hooks/poll";
import { SLOW_POLL_INTERVAL_MS } from "../limits";
import { query } from "../logic/address";
import { bytes, cpu, figure, latency, rate } from "../logic/units";
import { Choice } from "../parts/controls";
import { Failure } from "../parts/page";
import { Graph, type GraphKind } from "./graph";

const PERIODS_S = new Map([
  ["1h", 3600],
  ["24h", 86_400],
]);
const PERIOD_DEFAULT_S = 900;
const MAIN = "--chart-average";

const KINDS: readonly GraphKind[] = [
  {
    title: "Requests",
    format: rate,
    lines: [
      { measure: "requests_per_second", label: "all", colour: MAIN },
      { measure: "errors_per_second", label: "errors", colour: "--alarm" },
    ],
  },
  {
    title: "Latency",
    format: latency,
    lines: [
      { measure: "latency_ms", label: "mean", colour: MAIN },
      { measure: "latency_p95_ms", label: "95th percentile", colour: "--coin" },
    ],
  },
  { title: "CPU", format: cpu, lines: [{ measure: "cores_used", label: "", colour: MAIN }] },
  {
    title: "Memory",
    format: bytes,
    steps: Array.from({ length: 50 }, (_, power) => 2 ** power),
    lines: [{ measure: "memory_bytes", label: "", colour: MAIN }],
  },
  {
    title: "Running tasks",
    format: figure,
    steps: [1, 10, 100, 1000, 10_000, 100_000].flatMap((step) => [step, 2 * step, 5 * step]),
    lines: [{ measure: "tasks", label: "", colour: MAIN }],
  },
];

const NO_HISTORY: History = {
  at_ms: [],
  requests_per_second: [],
  errors_per_second: [],
  latency_ms: [],
  latency_p95_ms: [],
  cores_used: [],
  memory_bytes: [],
  tasks: [],
};

export function Graphs({ service, node }: { service?: string; node?: string }) {
  const { now_ms } = useCluster();
  const seconds = PERIODS_S.get(useParam("period")) ?? PERIOD_DEFAULT_S;
  const { data, error } = usePoll<History>(`/v1/history${query({ service, node, seconds })}`, SLOW_POLL_INTERVAL_MS);
  const to_ms = data?.at_ms.at(-1) ?? now_ms;

  return (
    <section class="stack" aria-label="History">
      <header class="bar">
        <h2>History</h2>
        <Choice label="Period" param="period" options={{ "": "15 min", "1h": "1 h", "24h": "24 h" }} />
      </header>
      <Failure error={error} />
      <div class="graphs">
        {KINDS.map((kind) => (
          <Graph
            key={kind.title}
            kind={kind}
            history={data ?? NO_HISTORY}
            from_ms={to_ms - seconds * 1000}
            to_ms={to_ms}
          />
        ))}
      </div>
    </section>
  );
}
