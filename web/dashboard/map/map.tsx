/**
 * The card that shows which service calls which, as a map or as a table.
 */

import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import type { Call, Service } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { MAP_IDLE_SERVICES_MAX } from "../limits";
import { href } from "../logic/address";
import { replicas, serviceStatus } from "../logic/status";
import { count, errorShare, latency, rate } from "../logic/units";
import { Badge } from "../parts/badge";
import { Choice } from "../parts/controls";
import { Card, Empty } from "../parts/page";
import { PagedTable, Table, type Column } from "../parts/table";
import { Drawing } from "./drawing";
import { callKey, ends, selectCalls } from "./selection";

interface Props {
  /** The map shows the calls from and to these services. */
  services: readonly Service[];
  children?: ComponentChildren;
}

export function CallMap({ services, children }: Props) {
  const cluster = useCluster();
  const isTable = useParam("calls") === "table";
  const names = new Set(services.map(({ name }) => name));
  const calls = cluster.calls.filter((call) => ends(call).some((name) => names.has(name)));

  const drawn = useRef<ReadonlySet<string>>(new Set());
  const selected = selectCalls(calls, cluster.bottleneck, drawn.current);
  drawn.current = new Set(selected.map(callKey));

  const connected = new Set(calls.flatMap(ends));
  const idle = services.filter(({ name }) => !connected.has(name));
  const table = { label: "Calls between services", columns: columns(cluster.bottleneck), keyOf: callKey };
  const tools = (
    <>
      {children}
      <Choice label="Show the calls as" param="calls" options={{ "": "Map", table: "Table" }} />
    </>
  );

  return (
    <Card title="Calls" note="requests per second and mean latency" tools={tools}>
      {calls.length === 0 ? (
        <Empty title="No calls yet">The map appears with the first request from or to a service.</Empty>
      ) : isTable ? (
        <PagedTable {...table} rows={calls} />
      ) : (
        <>
          <Drawing calls={selected} />
          <div class="visually-hidden">
            <Table {...table} rows={selected} columns={columns(cluster.bottleneck, (name) => name)} />
          </div>
        </>
      )}
      {!isTable && selected.length < calls.length && (
        <p class="card-foot">
          The map shows the {selected.length} most important of {count(calls.length)} calls. The table has all of them,
          and the page of each stack and service has its own map.
        </p>
      )}
      {idle.length > 0 && names.size > 1 && <IdleServices services={idle} />}
    </Card>
  );
}

function IdleServices({ services }: { services: readonly Service[] }) {
  const cluster = useCluster();
  const hidden = services.length - MAP_IDLE_SERVICES_MAX;
  return (
    <p class="card-foot">
      Without calls:
      {services.slice(0, MAP_IDLE_SERVICES_MAX).map((service) => (
        <a key={service.id} class="chip" href={href("services", service.name)}>
          <Badge tone={serviceStatus(service, cluster).tone} label={`${service.name} ${replicas(service)}`} />
        </a>
      ))}
      {hidden > 0 && <a href={href("services")}>and {count(hidden)} more</a>}
    </p>
  );
}

/** The hidden table shows names without links, because the keyboard must not reach what nobody sees. */
function columns(
  bottleneck: string | null,
  show = (name: string): ComponentChildren => <a href={href("services", name)}>{name}</a>,
): Column<Call>[] {
  return [
    { title: "From", cell: ({ from }) => (from === null ? "Clients outside" : show(from)) },
    {
      title: "To",
      cell: ({ to }) => (
        <>
          {to === null ? "Servers outside" : show(to)}{" "}
          {to !== null && to === bottleneck && <Badge tone="warning" label="bottleneck" />}
        </>
      ),
    },
    { title: "Requests", kind: "number", cell: ({ traffic }) => rate(traffic.requests_per_second) },
    { title: "Mean latency", kind: "number", cell: ({ traffic }) => latency(traffic.latency_ms) },
    { title: "95th percentile", kind: "number", cell: ({ traffic }) => latency(traffic.latency_p95_ms) },
    { title: "Errors", kind: "number", cell: ({ traffic }) => errorShare(traffic) },
  ];
}
