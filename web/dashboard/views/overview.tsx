/**
 * The first view: the main figures, what is wrong, the rollouts, the map and the graphs.
 */

import type { Overview } from "../api/types";
import { Graphs } from "../graphs/graphs";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { useStackNames, useWithoutPreviews } from "../hooks/previews";
import { PROBLEMS_SHOWN } from "../limits";
import { href } from "../logic/address";
import { nodeStatus, type Status } from "../logic/status";
import { bytes, count, cpu, figure, plural, sum } from "../logic/units";
import { CallMap } from "../map/map";
import { Select } from "../parts/controls";
import { Problems } from "../parts/diagnosis";
import { Figure, Heading } from "../parts/page";
import { isRollingOut, Rollout } from "../parts/rollout";
import { NoServices } from "./services";

export function OverviewView() {
  const cluster = useCluster();
  const stack = useParam("stack");
  const stacks = useStackNames();
  const listed = useWithoutPreviews(cluster.services);
  const rollouts = cluster.services.filter(isRollingOut).slice(0, PROBLEMS_SHOWN);

  return (
    <>
      <Heading title="Overview" status={health(cluster)} />
      <Totals {...cluster} />
      <Problems problems={cluster.problems} />
      {rollouts.map((service) => (
        <Rollout key={service.id} service={service} />
      ))}

      {cluster.services.length === 0 ? (
        <NoServices />
      ) : (
        <CallMap services={stack === "" ? listed : cluster.services.filter((service) => service.stack === stack)}>
          {(stacks.length > 0 || stack !== "") && (
            <Select label="Stack" param="stack" all="All stacks" values={stacks} />
          )}
        </CallMap>
      )}
      <Graphs />
    </>
  );
}

function Totals({ nodes, services }: Overview) {
  const ready = nodes.filter((node) => node.status === "ready" && nodeStatus(node).tone !== "problem");
  const workers = nodes.filter(({ role }) => role === "worker").length;
  const lasting = services.filter(({ job }) => job === null);
  const errors = sum(services, ({ traffic }) => traffic.errors_per_second);

  return (
    <dl class="figures">
      <Figure title="Nodes ready" value={count(ready.length)} of={count(nodes.length)} link={href("nodes")}>
        {plural(nodes.length - workers, "manager")}
        {workers > 0 && `, ${plural(workers, "worker")}`}
      </Figure>
      <Figure
        title="Tasks running"
        value={count(sum(lasting, (one) => one.replicas_running))}
        of={count(sum(lasting, (one) => one.replicas_desired))}
        link={href("tasks")}
      >
        in {plural(lasting.length, "service")}
      </Figure>
      <Figure
        title="Requests per second"
        value={figure(sum(services, ({ traffic }) => traffic.requests_per_second))}
        link={href("services", "", { sort: "requests" })}
      >
        {errors === 0 ? "no errors" : <strong class="failing">{figure(errors)} of them fail</strong>}
      </Figure>
      <Figure
        title="Memory in use"
        value={bytes(sum(nodes, (node) => node.memory_bytes))}
        link={href("nodes", "", { sort: "memory" })}
      >
        and {cpu(sum(nodes, (node) => node.cores_used))} of a core
      </Figure>
    </dl>
  );
}

function health({ problems }: Overview): Status {
  const severe = problems.filter(({ severity }) => severity === "problem").length;
  const warnings = problems.length - severe;
  if (problems.length === 0) return { tone: "ok", label: "nothing is wrong" };
  if (severe === 0) return { tone: "warning", label: plural(warnings, "warning") };
  return {
    tone: "problem",
    label: plural(severe, "problem") + (warnings > 0 ? `, ${plural(warnings, "warning")}` : ""),
  };
}
