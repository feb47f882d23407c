/**
 * The actions of a node: drain and activate. Only administrators see them.
 */

import { useState } from "preact/hooks";
import type { ClusterNode } from "../api/types";
import { useCluster } from "../hooks/cluster";
import { planAvailability } from "../logic/plans";
import { nodeName } from "../logic/status";
import { NodeForecast } from "../parts/forecast";
import { ActionDialog } from "./dialog";

export function NodeActions({ node }: { node: ClusterNode }) {
  const { role, nodes } = useCluster();
  const [open, setOpen] = useState<"drain" | "active" | null>(null);
  if (role !== "administrator") return null;

  const name = nodeName(node, nodes);
  const onClose = () => setOpen(null);
  const isActive = node.availability === "active";
  return (
    <>
      {node.availability === "pause" && (
        <button type="button" aria-haspopup="dialog" onClick={() => setOpen("drain")}>
          Drain
        </button>
      )}
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(isActive ? "drain" : "active")}>
        {isActive ? "Drain" : "Activate"}
      </button>

      {open === "drain" && (
        <ActionDialog
          title={`Drain ${name}`}
          verb="Drain"
          done={`Draining ${name}.`}
          plan={planAvailability(name, open)}
          onClose={onClose}
        >
          <p>The tasks of this node move to other nodes, and it gets no new ones. It stays in the cluster.</p>
          <div class="field">
            <span>Forecast without this node</span>
            <NodeForecast node={name} cause="drain" />
          </div>
        </ActionDialog>
      )}
      {open === "active" && (
        <ActionDialog
          title={`Activate ${name}`}
          verb="Activate"
          done={`Activated ${name}.`}
          plan={planAvailability(name, open)}
          onClose={onClose}
        >
          <p>The node gets new tasks again. Tasks that run on other nodes stay there.</p>
        </ActionDialog>
      )}
    </>
  );
}
