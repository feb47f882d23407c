/**
 * The list of nodes.
 */

import type { ClusterNode } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { href } from "../logic/address";
import { contains } from "../logic/lines";
import { nodeName, nodeStatus } from "../logic/status";
import { bytes, count, cpu, NONE, plural } from "../logic/units";
import { Badge, Meter } from "../parts/badge";
import { Search } from "../parts/controls";
import { Problems } from "../parts/diagnosis";
import { Empty, Heading } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";

/** A meter turns into a warning from this share on. */
const NEARLY_FULL = 0.9;

export function NodesView() {
  const { nodes, problems } = useCluster();
  const search = useParam("search");
  const found = nodes.filter((node) =>
    contains(`${node.hostname} ${node.address} ${nodeRole(node)} ${nodeStatus(node).label}`, search),
  );

  const columns: Column<ClusterNode>[] = [
    {
      title: "Node",
      order: ({ hostname }) => hostname,
      cell: (node) => (
        <>
          <a href={href("nodes", nodeName(node, nodes))}>{node.hostname}</a>
          <small>{node.address}</small>
        </>
      ),
    },
    { title: "State", cell: (node) => <Badge {...nodeStatus(node)} /> },
    { title: "Role", cell: nodeRole, order: nodeRole },
    { title: "Version", cell: ({ version }) => version },
    { title: "Tasks", kind: "number", cell: (node) => count(node.tasks_running), order: (node) => node.tasks_running },
    {
      title: "CPU",
      kind: "number",
      order: (node) => node.cores_used,
      cell: (node) => <Usage used={node.cores_used} total={node.cores} format={cpu} />,
    },
    {
      title: "Memory",
      kind: "number",
      order: (node) => node.memory_bytes,
      cell: (node) => <Usage used={node.memory_bytes} total={node.memory_total_bytes} format={bytes} />,
    },
    {
      title: "Disk",
      kind: "number",
      order: diskUsed,
      cell: (node) => <Usage used={diskUsed(node)} total={node.disk_total_bytes} format={bytes} />,
    },
  ];

  return (
    <>
      <Heading title="Nodes" note={plural(nodes.length, "node")}>
        <Search label="Search nodes" />
      </Heading>
      <Problems problems={problems.filter(({ subject }) => subject === "node" || subject === "cluster")} />
      <div class="card">
        {found.length === 0 ? (
          <Empty title="No node matches" />
        ) : (
          <PagedTable label="Nodes" columns={columns} rows={found} keyOf={({ id }) => id} />
        )}
      </div>
    </>
  );
}

export function nodeRole({ role, manager_status }: ClusterNode): string {
  return manager_status === "leader" ? "manager, leader" : role;
}

export function diskUsed({ disk_free_bytes, disk_total_bytes }: ClusterNode): number | null {
  return disk_free_bytes === null || disk_total_bytes === null ? null : disk_total_bytes - disk_free_bytes;
}

export function UsageMeter({ used, total }: { used: number | null; total: number | null }) {
  if (used === null || total === null) return <>not measured</>;
  return <Meter share={used / total} tone={used / total >= NEARLY_FULL ? "warning" : "ok"} />;
}

function Usage({
  used,
  total,
  format,
}: {
  used: number | null;
  total: number | null;
  format(value: number | null): string;
}) {
  if (used === null) return <>{NONE}</>;
  return (
    <>
      {format(used)} <span class="muted">of {format(total)}</span>
      <UsageMeter used={used} total={total} />
    </>
  );
}
