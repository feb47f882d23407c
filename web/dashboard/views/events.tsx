/**
 * The events of the cluster, a service or a node, the newest first.
 */

import { useState } from "preact/hooks";
import type { ClusterEvent } from "../api/details";
import { useParam } from "../hooks/browser";
import { useStream } from "../hooks/stream";
import { EVENTS_MAX } from "../limits";
import { hrefOf, query } from "../logic/address";
import type { Entry } from "../logic/backlog";
import { contains, printable } from "../logic/lines";
import { wordStatus } from "../logic/status";
import { moment, plural } from "../logic/units";
import { Badge } from "../parts/badge";
import { Search, Select } from "../parts/controls";
import { Card, Empty, Heading } from "../parts/page";
import { StreamState } from "../parts/stream-state";
import { PagedTable, type Column } from "../parts/table";
import { Link } from "../parts/text";

interface Scope {
  service?: string;
  node?: string;
}

const TYPES = ["cluster", "node", "service", "task", "network", "volume", "secret", "config", "certificate"];

const COLUMNS: Column<Entry<ClusterEvent>>[] = [
  {
    title: "Object",
    cell({ line: { type, id, name } }) {
      const address = hrefOf(type, type === "task" ? id : name);
      return (
        <>
          <span class="muted">{type}</span> {address === null || name === "" ? name : <a href={address}>{name}</a>}
        </>
      );
    },
  },
  { title: "Event", cell: ({ line }) => <Badge {...wordStatus(line.action)} /> },
  { title: "Node", cell: ({ line }) => line.node && <Link section="nodes" name={line.node} /> },
  { title: "Detail", kind: "prose", cell: ({ line }) => printable(line.detail) || null },
  { title: "Time", kind: "number", cell: ({ line }) => <time>{moment(line.at_ms, Date.now())}</time> },
];

export function EventsView() {
  return (
    <>
      <Heading title="Events" />
      <Events />
    </>
  );
}

export function Events(scope: Scope) {
  const type = useParam("type");
  const [isPaused, setPaused] = useState(false);
  const tools = (
    <>
      <Search label="Search events" />
      <Select label="Type" param="type" all="All types" values={scope.service ? ["service", "task"] : TYPES} />
      <button type="button" onClick={() => setPaused(!isPaused)}>
        {isPaused ? "Follow" : "Pause"}
      </button>
    </>
  );
  return (
    <Card title="Latest events" tools={tools}>
      <EventTable key={type} {...scope} type={type} isPaused={isPaused} />
    </Card>
  );
}

function EventTable({ service, node, type, isPaused }: Scope & { type: string; isPaused: boolean }) {
  const search = useParam("search");
  const { entries, state, missed } = useStream<ClusterEvent>({
    path: (since_ms) => `/v1/events${query({ since_ms: since_ms ?? 0, types: type, services: service, nodes: node })}`,
    identify: ({ index, number, action, id }) => `${index} ${number} ${action} ${id}`,
    capacity: EVENTS_MAX,
    isPaused,
  });
  const found = entries
    .filter(({ line }) => contains([line.type, line.name, line.action, line.node, line.detail].join(" "), search))
    .reverse();

  return (
    <>
      {found.length > 0 ? (
        <PagedTable label="Events" columns={COLUMNS} rows={found} keyOf={({ key }) => key} />
      ) : (
        <Empty title={entries.length === 0 ? "No events yet" : "No event matches"} />
      )}
      <p class="card-foot">
        <StreamState state={state} />
        {entries.length === EVENTS_MAX && "the last "}
        {plural(entries.length, "event")}
        {missed > 0 && `; ${plural(missed, "event")} came too fast to be shown`}
      </p>
    </>
  );
}
