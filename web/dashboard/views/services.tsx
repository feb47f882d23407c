/**
 * The list of services.
 */

import type { Service } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { useStackNames, useWithoutPreviews } from "../hooks/previews";
import { contains } from "../logic/lines";
import { replicas, serviceStatus, TONES } from "../logic/status";
import { bytes, cpu, errorShare, latency, plural, rate } from "../logic/units";
import { Badge } from "../parts/badge";
import { Search, Select } from "../parts/controls";
import { Empty, Heading } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Command, Link } from "../parts/text";
import { PreviewSwitch } from "./previews";

export function ServicesView() {
  const cluster = useCluster();
  const search = useParam("search");
  const stack = useParam("stack");
  const stacks = useStackNames();
  const listed = useWithoutPreviews(cluster.services);
  const found = (stack === "" ? listed : cluster.services).filter(
    (service) =>
      (stack === "" || service.stack === stack) &&
      contains(`${service.name} ${service.image} ${serviceStatus(service, cluster).label}`, search),
  );

  return (
    <>
      <Heading title="Services" note={plural(cluster.services.length, "service")}>
        <Search label="Search services" />
        <Select label="Stack" param="stack" all="All stacks" values={stacks} />
        <PreviewSwitch />
      </Heading>
      {cluster.services.length === 0 ? (
        <NoServices />
      ) : (
        <div class="card">
          {found.length === 0 ? <Empty title="No service matches" /> : <ServiceTable services={found} />}
        </div>
      )}
    </>
  );
}

export function ServiceTable({ services }: { services: readonly Service[] }) {
  const cluster = useCluster();
  const columns: Column<Service>[] = [
    {
      title: "Service",
      order: ({ name }) => name,
      cell: ({ name, image }) => (
        <>
          <Link section="services" name={name} />
          <small>{image}</small>
        </>
      ),
    },
    {
      title: "State",
      cell: (service) => <Badge {...serviceStatus(service, cluster)} />,
      order: (service) => String(TONES.indexOf(serviceStatus(service, cluster).tone)),
    },
    { title: "Tasks", kind: "number", cell: replicas, order: (service) => service.replicas_desired },
    {
      title: "Requests",
      kind: "number",
      cell: ({ traffic }) => rate(traffic.requests_per_second),
      order: ({ traffic }) => traffic.requests_per_second,
    },
    {
      title: "Latency",
      kind: "number",
      cell: ({ traffic }) => latency(traffic.latency_ms),
      order: ({ traffic }) => traffic.latency_ms,
    },
    {
      title: "Errors",
      kind: "number",
      cell: ({ traffic }) => (
        <span class={traffic.errors_per_second > 0 ? "failing" : undefined}>{errorShare(traffic)}</span>
      ),
      order: ({ traffic }) => traffic.errors_per_second / (traffic.requests_per_second || 1),
    },
    {
      title: "CPU",
      kind: "number",
      cell: (service) => cpu(service.cores_used),
      order: (service) => service.cores_used,
    },
    {
      title: "Memory",
      kind: "number",
      cell: (service) => bytes(service.memory_bytes),
      order: (service) => service.memory_bytes,
    },
  ];
  return <PagedTable label="Services" columns={columns} rows={services} keyOf={({ id }) => id} />;
}

export function NoServices() {
  return (
    <div class="card empty">
      <strong>No services yet</strong>
      <p>Start one, and it appears here within seconds.</p>
      <Command line="minicloud service create --name hasher --publish 8002:80 hasher" />
    </div>
  );
}
