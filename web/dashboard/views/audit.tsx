/**
 * The audit log: who has changed what, and which requests were refused. The newest entry comes first.
 */

import { useState } from "preact/hooks";
import type { AuditEntry } from "../api/access";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { refresh, useRead } from "../hooks/poll";
import { query } from "../logic/address";
import { durationText, parseDuration } from "../logic/input";
import { contains, printable } from "../logic/lines";
import { command } from "../logic/plans";
import { count, moment } from "../logic/units";
import { CommandFoot, Guarded } from "../parts/access";
import { Badge } from "../parts/badge";
import { Choice, Search } from "../parts/controls";
import { Card, Empty, Heading, Pending } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";

const PERIODS = { "1h": "1 h", "": "24 h", "7d": "7 d", all: "All" };

const COLUMNS: Column<AuditEntry>[] = [
  {
    title: "Action",
    cell: ({ action, object }) => (
      <>
        <span class="muted">{printable(action)}</span> {printable(object)}
      </>
    ),
  },
  {
    title: "Outcome",
    cell: ({ outcome }) => <Badge tone={outcome === "allowed" ? "ok" : "problem"} label={outcome} />,
  },
  {
    title: "User",
    kind: "name",
    cell: ({ user, from }) => (
      <>
        {printable(user)} <small>{printable(from)}</small>
      </>
    ),
  },
  { title: "Time", cell: ({ at_ms }) => <time>{moment(at_ms, Date.now())}</time> },
  { title: "Detail", kind: "prose", cell: ({ detail }) => printable(detail) || null },
];

export function AuditView() {
  const period = useParam("period");
  const period_ms = parseDuration(Object.hasOwn(PERIODS, period) && period !== "" ? period : "24h");
  const tools = (
    <>
      <Search label="Search the audit log" />
      <Choice label="Period" param="period" options={PERIODS} />
      <Choice label="Outcome" param="outcome" options={{ "": "Any", refused: "Refused" }} />
      <button type="button" onClick={refresh}>
        Reload
      </button>
    </>
  );
  return (
    <>
      <Heading title="Audit log" />
      <Guarded needs="administrator">
        <Card title="Entries" tools={tools}>
          <Entries key={period} period_ms={period_ms} />
        </Card>
      </Guarded>
    </>
  );
}

function Entries({ period_ms }: { period_ms: number | null }) {
  const search = useParam("search");
  const isRefused = useParam("outcome") === "refused";
  const { now_ms } = useCluster();
  const [since_ms] = useState(period_ms === null ? null : now_ms - period_ms);
  const { data, error } = useRead<AuditEntry[]>(`/v1/audit${query({ since_ms })}`);
  if (data === null) return <Pending error={error} />;

  const found = data
    .filter(({ outcome }) => !isRefused || outcome === "refused")
    .filter(({ user, from, action, object, detail }) =>
      contains([user, from, action, object, detail].join(" "), search),
    )
    .reverse()
    .sort((a, b) => b.index - a.index);
  const options = [
    ...(period_ms === null ? [] : ["--since", durationText(period_ms)]),
    ...(isRefused ? ["--filter", "outcome=refused"] : []),
  ];
  return (
    <>
      {found.length > 0 ? (
        <PagedTable label="Audit log" columns={COLUMNS} rows={found} keyOf={(entry) => data.indexOf(entry)} />
      ) : (
        <Empty title={data.length === 0 ? "No entries in this period" : "No entry matches"} />
      )}
      <CommandFoot line={command("audit", ...options)} needs="administrator">
        {count(found.length)} of {count(data.length)}
      </CommandFoot>
    </>
  );
}
