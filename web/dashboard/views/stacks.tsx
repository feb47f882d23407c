/**
 * The list of stacks, and one stack with its map and services. A stack is the services that carry its label.
 */

import type { Service } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { contains } from "../logic/lines";
import { serviceStatus, stackNames, worst, type Status } from "../logic/status";
import { bytes, count, cpu, plural, rate, sum } from "../logic/units";
import { CallMap } from "../map/map";
import { Badge } from "../parts/badge";
import { Search } from "../parts/controls";
import { Problems } from "../parts/diagnosis";
import { Card, Empty, Heading, Missing } from "../parts/page";
import { isRollingOut, Rollout } from "../parts/rollout";
import { PagedTable, type Column } from "../parts/table";
import { Link } from "../parts/text";
import { ServiceTable } from "./services";

interface Stack {
  name: string;
  status: Status;
  services: Service[];
}

const COLUMNS: Column<Stack>[] = [
  { title: "Stack", cell: ({ name }) => <Link section="stacks" name={name} />, order: ({ name }) => name },
  { title: "State", cell: ({ status }) => <Badge {...status} /> },
  total("Services", () => 1, count),
  {
    title: "Tasks",
    kind: "number",
    cell: ({ services }) =>
      `${count(sum(services, (one) => one.replicas_running))}/${count(sum(services, (one) => one.replicas_desired))}`,
  },
  total("Requests", ({ traffic }) => traffic.requests_per_second, rate),
  total("Errors", ({ traffic }) => traffic.errors_per_second, rate),
  total("CPU", (service) => service.cores_used, cpu),
  total("Memory", (service) => service.memory_bytes, bytes),
];

export function StacksView() {
  const cluster = useCluster();
  const search = useParam("search");
  const names = stackNames(cluster.services);
  const stacks = names
    .filter((name) => contains(name, search))
    .map((name) => {
      const services = cluster.services.filter(({ stack }) => stack === name);
      return { name, services, status: worst(services.map((service) => serviceStatus(service, cluster))) };
    });

  return (
    <>
      <Heading title="Stacks" note={plural(names.length, "stack")}>
        <Search label="Search stacks" />
      </Heading>
      <div class="card">
        {stacks.length > 0 ? (
          <PagedTable label="Stacks" columns={COLUMNS} rows={stacks} keyOf={({ name }) => name} />
        ) : (
          <Empty title={names.length === 0 ? "No stacks yet" : "No stack matches"}>
            Deploy one with <code>minicloud stack deploy -c compose.yml NAME</code>.
          </Empty>
        )}
      </div>
    </>
  );
}

export function StackView({ name }: { name: string }) {
  const cluster = useCluster();
  const services = cluster.services.filter(({ stack }) => stack === name);
  if (services.length === 0) return <Missing kind="stack" name={name} />;

  const names = new Set(services.map((service) => service.name));
  return (
    <>
      <Heading
        title={name}
        status={worst(services.map((service) => serviceStatus(service, cluster)))}
        note={plural(services.length, "service")}
      />
      <Problems
        problems={cluster.problems.filter((problem) => problem.subject === "service" && names.has(problem.name))}
      />
      {services.filter(isRollingOut).map((service) => (
        <Rollout key={service.id} service={service} />
      ))}
      <CallMap services={services} />
      <Card title="Services">
        <ServiceTable services={services} />
      </Card>
    </>
  );
}

function total(title: string, value: (service: Service) => number, format: (total: number) => string): Column<Stack> {
  const order = ({ services }: Stack) => sum(services, value);
  return { title, kind: "number", order, cell: (stack) => format(order(stack)) };
}
