/**
 * Describes deployments and previews, and turns the differences of a stack into the rows of a table.
 */

import type { Deployment, DeploymentState, Preview, ServiceDifference } from "../api/deployments";
import { readable } from "./differences";
import type { Status } from "./status";

export interface DifferenceRow {
  service: string;
  /** Empty if the row is about the whole service. */
  setting: string;
  from: string;
  to: string;
}

export const RESULTS: Record<DeploymentState, Status> = {
  running: { tone: "busy", label: "running" },
  taking_back: { tone: "busy", label: "taking back" },
  succeeded: { tone: "ok", label: "succeeded" },
  taken_back: { tone: "warning", label: "taken back" },
  failed: { tone: "problem", label: "failed" },
  replaced: { tone: "neutral", label: "replaced" },
};

export function deploymentCause({ kind, returns_to }: Pick<Deployment, "kind" | "returns_to">): string {
  if (kind === "rollback") return `rollback to ${returns_to}`;
  return { deploy: "deploy", stack_deploy: "stack deploy", detached: "stack deploy", earlier: "before the first" }[
    kind
  ];
}

/** Keeps the suffix `-dirty`. */
export function shortCommit(commit: string): string {
  return commit.replace(/^([\da-f]{8})[\da-f]+/, "$1");
}

export function previewStatus({ state, result }: Pick<Preview, "state" | "result">): Status {
  if (state === "closed") return { tone: "problem", label: state };
  if (state !== "open") return { tone: "busy", label: state };
  if (result === null || result === "running") return { tone: "busy", label: "deploying" };
  return result === "succeeded" ? { tone: "ok", label: state } : RESULTS[result];
}

export function previewData({ has_data, is_scrubbed }: Pick<Preview, "has_data" | "is_scrubbed">): string {
  if (!has_data) return "its own";
  return is_scrubbed ? "cloned, scrubbed" : "cloned";
}

/** A preview has all names `STACK_*`. */
export function isOfPreview(name: string, previews: readonly Pick<Preview, "stack">[]): boolean {
  return previews.some(({ stack }) => name.startsWith(`${stack}_`));
}

export function differenceRows(differences: readonly ServiceDifference[]): DifferenceRow[] {
  return differences.flatMap(({ service, change, settings }) => {
    if (change === "added") return [{ service, setting: "", from: "absent", to: "present" }];
    if (change === "removed") return [{ service, setting: "", from: "present", to: "absent" }];
    if (settings.length === 0) {
      return [{ service, setting: "", from: "changes by hand, which are not kept", to: "undone" }];
    }
    return settings.map((one) => {
      const { setting, from, to } = readable({ setting: one.name, from: one.old, to: one.new });
      return { service, setting, from: from ?? "default", to: to ?? "default" };
    });
  });
}
