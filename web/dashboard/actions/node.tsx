/**
 * The actions of a node: drain and activate. Only administrators see them.
 */

import type { ClusterNode } from "../api/types";
import { useCluster } from "../hooks/cluster";
import { planAvailability } from "../logic/plans";
import { nodeName } from "../logic/status";
import { NodeForecast } from "../parts/forecast";
import { ActionDialog } from "./dialog";
import { Action } from "./modal";

const ADMINISTRATOR = { needs: "administrator", isSensitive: true } as const;

export function NodeActions({ node }: { node: ClusterNode }) {
  const { role, nodes } = useCluster();
  if (role !== "administrator") return null;

  const name = nodeName(node, nodes);
  const drain = (
    <Action text="Drain">
      <ActionDialog
        {...ADMINISTRATOR}
        title={`Drain ${name}`}
        verb="Drain"
        done={`Draining ${name}.`}
        plan={planAvailability({ id: node.id, name }, "drain")}
      >
        <p>
          The node gets no new tasks, and stays in the cluster. Its tasks move to other nodes. A task that no other node
          can run stays here.
        </p>
        <div class="field">
          <span>Forecast without this node</span>
          <NodeForecast node={name} cause="drain" />
        </div>
      </ActionDialog>
    </Action>
  );
  const activate = (
    <Action text="Activate">
      <ActionDialog
        {...ADMINISTRATOR}
        title={`Activate ${name}`}
        verb="Activate"
        done={`Activated ${name}.`}
        plan={planAvailability({ id: node.id, name }, "active")}
      >
        <p>The node gets new tasks again. Tasks that run on other nodes stay there.</p>
      </ActionDialog>
    </Action>
  );

  // The last button keeps its place, and with it the focus, when the availability changes.
  return (
    <>
      {node.availability === "pause" && drain}
      {node.availability === "active" ? drain : activate}
    </>
  );
}
