/**
 * One node: its explanation, load, tasks and events, and the forecast for its loss.
 */

import { NodeActions } from "../actions/node";
import type { ClusterNode } from "../api/types";
import { Graphs } from "../graphs/graphs";
import { useCluster } from "../hooks/cluster";
import { command } from "../logic/plans";
import { nodeStatus } from "../logic/status";
import { bytes, count, cpu } from "../logic/units";
import { Why } from "../parts/diagnosis";
import { NodeForecast } from "../parts/forecast";
import { Card, Figure, Heading, Missing, Tabs } from "../parts/page";
import { Events } from "./events";
import { diskUsed, nodeRole, UsageMeter } from "./nodes";
import { Tasks } from "./tasks";

export function NodeView({ name }: { name: string }) {
  const node = useCluster().nodes.find(({ id, hostname }) => id === name || hostname === name);
  if (node === undefined) return <Missing kind="node" name={name} />;

  const forecast = (
    <Card title={`If ${node.hostname} were lost`}>
      <div class="card-body">
        <NodeForecast node={node.id} cause="loss" />
      </div>
      <p class="card-foot">
        <code>{command("forecast", name)}</code>
      </p>
    </Card>
  );
  return (
    <>
      <Heading
        title={node.hostname}
        status={nodeStatus(node)}
        note={`${nodeRole(node)} · ${node.address} · version ${node.version}`}
      >
        <NodeActions node={node} />
      </Heading>
      <Why subject="node" name={name} />
      <Tabs
        tabs={{
          Load: <Load node={node} />,
          Tasks: <Tasks node={node.id} />,
          Forecast: forecast,
          Events: <Events node={node.hostname} />,
        }}
      />
    </>
  );
}

function Load({ node }: { node: ClusterNode }) {
  return (
    <>
      <dl class="figures">
        <Figure title="Tasks running" value={count(node.tasks_running)}>
          {node.availability === "active" && node.status === "ready" ? "accepts new tasks" : "gets no new tasks"}
        </Figure>
        <Figure title="CPU" value={cpu(node.cores_used)} of={cpu(node.cores)}>
          <UsageMeter used={node.cores_used} total={node.cores} />
        </Figure>
        <Figure title="Memory" value={bytes(node.memory_bytes)} of={bytes(node.memory_total_bytes)}>
          <UsageMeter used={node.memory_bytes} total={node.memory_total_bytes} />
        </Figure>
        <Figure
          title="Disk"
          value={bytes(diskUsed(node))}
          of={node.disk_total_bytes === null ? "" : bytes(node.disk_total_bytes)}
        >
          <UsageMeter used={diskUsed(node)} total={node.disk_total_bytes} />
        </Figure>
      </dl>
      <Graphs node={node.id} />
    </>
  );
}
