/**
 * The history and the previews of stacks. See `deployment.rs` and `preview.rs` in `host/client/src/types/`.
 */

export type DeploymentState = "running" | "taking_back" | "succeeded" | "taken_back" | "failed" | "replaced";

export interface Deployment {
  id: string;
  number: number;
  kind: "deploy" | "stack_deploy" | "detached" | "rollback" | "earlier";
  returns_to: number | null;
  origin: { user: string; commit: string | null };
  state: DeploymentState;
  started_at_ms: number;
  snapshots: { volume: string; name: string | null }[];
  failure: DeploymentFailure | null;
}

export interface DeploymentFailure {
  causes: string[];
  log: string[];
  leftovers: string[];
}

export interface ServiceDifference {
  service: string;
  change: "added" | "removed" | "changed";
  /** The values are JSON. `null` is the default of the setting. */
  settings: { name: string; old: string | null; new: string | null }[];
}

export interface Preview {
  id: string;
  /** For example `pr-42`. */
  name: string;
  /** The stack that the preview is, such as `shop-pr-42`. */
  stack: string;
  origin: string;
  state: "open" | "clearing" | "cloning" | "scrubbing" | "opening" | "closing" | "closed" | "removing";
  has_data: boolean;
  is_scrubbed: boolean;
  addresses: { service: string; url: string }[];
  /** Only its owners get it. */
  link: string | null;
  result: DeploymentState | null;
  failure: DeploymentFailure | null;
  user: string;
  commit: string | null;
  created_at_ms: number;
  expires_at_ms: number;
}
