/**
 * The latest runs of a scheduled job. Each leads to the task that has its log.
 */

import type { ServiceDetail } from "../api/details";
import type { Run } from "../api/types";
import { usePoll } from "../hooks/poll";
import { apiPath, href } from "../logic/address";
import { wordStatus } from "../logic/status";
import { latency, NONE } from "../logic/units";
import { Badge, Time } from "../parts/badge";
import { Card, Empty, Failure } from "../parts/page";
import { Table, type Column } from "../parts/table";

const COLUMNS: Column<Run>[] = [
  { title: "Run", cell: ({ number, task }) => (task === null ? number : <a href={href("tasks", task)}>{number}</a>) },
  { title: "State", cell: ({ state }) => <Badge {...wordStatus(state)} /> },
  { title: "Started", cell: ({ started_at }) => <Time at_ms={started_at} /> },
  { title: "Cause", cell: ({ trigger }) => trigger.cause },
  {
    title: "Duration",
    kind: "number",
    cell: ({ started_at, ended_at }) => latency(ended_at === null ? null : Math.max(0, ended_at - started_at)),
  },
  { title: "Exit code", kind: "number", cell: ({ exit_code }) => exit_code ?? NONE },
];

export function Runs({ job }: { job: string }) {
  const { data, error } = usePoll<ServiceDetail>(apiPath("services", job));
  if (data === null) return <Failure error={error} />;

  const runs = (data.runs?.history ?? []).toReversed();
  return (
    <Card title="Runs">
      {runs.length === 0 ? (
        <Empty title="No run yet" />
      ) : (
        <Table label="Runs" columns={COLUMNS} rows={runs} keyOf={({ number }) => number} />
      )}
    </Card>
  );
}
