/**
 * The list of stacks, with their previews apart. A stack is the services that carry its label, and its history.
 */

import type { Service } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { usePreviews, useStackNames } from "../hooks/previews";
import { href } from "../logic/address";
import { contains } from "../logic/lines";
import { stackStatus, type Status } from "../logic/status";
import { bytes, count, cpu, NONE, plural, rate, sum } from "../logic/units";
import { Badge } from "../parts/badge";
import { Search } from "../parts/controls";
import { Card, Empty, Heading, Tabs } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Link } from "../parts/text";
import { Previews } from "./previews";

interface Stack {
  name: string;
  status: Status;
  services: Service[];
  previews: number;
}

const COLUMNS: Column<Stack>[] = [
  { title: "Stack", cell: ({ name }) => <Link section="stacks" name={name} />, order: ({ name }) => name },
  { title: "State", cell: ({ status }) => <Badge {...status} /> },
  {
    title: "Previews",
    kind: "number",
    order: ({ previews }) => previews,
    cell: ({ name, previews }) =>
      previews === 0 ? NONE : <a href={href("stacks", name, { tab: "previews" })}>{plural(previews, "preview")}</a>,
  },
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
  const names = useStackNames();
  const previews = usePreviews().length;
  return (
    <>
      <Heading
        title="Stacks"
        note={plural(names.length, "stack") + (previews > 0 ? `, ${plural(previews, "preview")}` : "")}
      />
      <Tabs tabs={{ Stacks: <Stacks names={names} />, Previews: <Previews /> }} />
    </>
  );
}

function Stacks({ names }: { names: string[] }) {
  const cluster = useCluster();
  const previews = usePreviews();
  const search = useParam("search");
  const stacks = names
    .filter((name) => contains(name, search))
    .map((name) => {
      const services = cluster.services.filter(({ stack }) => stack === name);
      const status = stackStatus(name, cluster);
      return { name, services, status, previews: previews.filter(({ origin }) => origin === name).length };
    });

  return (
    <Card title="Deployed stacks" tools={<Search label="Search stacks" />}>
      {stacks.length > 0 ? (
        <PagedTable label="Stacks" columns={COLUMNS} rows={stacks} keyOf={({ name }) => name} />
      ) : (
        <Empty title={names.length === 0 ? "No stacks yet" : "No stack matches"}>
          Deploy one with <code>minicloud stack deploy -c compose.yml NAME</code>.
        </Empty>
      )}
    </Card>
  );
}

function total(title: string, value: (service: Service) => number, format: (total: number) => string): Column<Stack> {
  const order = ({ services }: Stack) => sum(services, value);
  return { title, kind: "number", order, cell: (stack) => format(order(stack)) };
}
