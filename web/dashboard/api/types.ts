/**
 * The response of `GET /v1/overview`. The Rust types are in `host/client/src/types/overview.rs`.
 */

import type { DeploymentState } from "./deployments";

export type Severity = "ok" | "warning" | "problem";
export type Role = "viewer" | "deployer" | "administrator";
export type Labels = Record<string, string>;

export interface Overview {
  now_ms: number;
  manager: string;
  has_quorum: boolean;
  user: string | null;
  role: Role;
  /** Why this session gets no files, SQL, secrets and users, and how to get one that does. */
  restriction?: string;
  nodes: ClusterNode[];
  services: Service[];
  /** The stacks that have a history, also those without services. */
  stacks: Stack[];
  calls: Call[];
  bottleneck: string | null;
  volumes: Volume[];
  routes: Route[];
  certificates: Certificate[];
  problems: Problem[];
}

export interface Stack {
  name: string;
  /** The state of its newest deployment. */
  state: DeploymentState;
  is_own: boolean;
}

export interface Problem {
  severity: Severity;
  kind: string;
  subject: string;
  name: string;
  summary: string;
  advice: string;
}

export interface ClusterNode {
  id: string;
  hostname: string;
  status: "unknown" | "ready" | "down";
  availability: "active" | "pause" | "drain";
  role: "manager" | "worker";
  manager_status: "leader" | "reachable" | "unreachable" | null;
  address: string;
  version: string;
  tasks_running: number;
  cores: number;
  memory_total_bytes: number;
  cores_used: number | null;
  memory_bytes: number | null;
  disk_free_bytes: number | null;
  disk_total_bytes: number | null;
}

export interface Service {
  id: string;
  name: string;
  mode: "replicated" | "global" | "replicated-job" | "global-job";
  replicas_running: number;
  replicas_desired: number;
  job: { completed: number; total: number } | null;
  image: string;
  ports: { published: number; target: number; protocol: string }[];
  labels: Labels;
  stack: string | null;
  update: Rollout | null;
  tasks_updated: number;
  tasks_sleeping: number;
  autoscale?: { min: number; max: number; cpu_percent?: number };
  schedule?: Schedule;
  can_roll_back: boolean;
  is_own: boolean;
  is_database: boolean;
  /** Whether a change of its tasks runs it again, as for a migration. */
  runs_once: boolean;
  /** The volumes that get a snapshot before such a change. */
  snapshots: string[];
  secrets: string[];
  /** Its share of the routes that it has in common with other services. */
  weight?: number | null;
  traffic: Traffic;
  requests_queued: number;
  cores_used: number;
  memory_bytes: number;
}

export interface Schedule {
  settings: { expression: string; timezone?: string; overlap: string };
  is_paused: boolean;
  next_at_ms: number | null;
  last_run: Run | null;
}

export interface Run {
  number: number;
  trigger: { cause: string; due_at: number };
  state: string;
  started_at: number;
  ended_at: number | null;
  task: string | null;
  exit_code: number | null;
}

export interface Rollout {
  state: "updating" | "paused" | "completed" | "rollback_started" | "rollback_paused" | "rollback_completed";
  started_at: number;
  completed_at: number | null;
  message: string;
}

export interface Traffic {
  requests_per_second: number;
  errors_per_second: number;
  latency_ms: number | null;
  latency_p95_ms: number | null;
}

/** An end that is `null` is outside the cluster. */
export interface Call {
  from: string | null;
  to: string | null;
  traffic: Traffic;
}

export interface Volume {
  id: string;
  name: string;
  node: string | null;
  size_bytes: number | null;
  labels: Labels;
  copies: number;
  copies_in_sync: number;
  is_incomplete: boolean;
  /** Only the overview has this and the next two. */
  used_bytes?: number | null;
  is_own?: boolean;
  /** How long its data would be kept if it were replaced. */
  kept_ms?: number;
  copy_details: VolumeCopy[];
}

export interface VolumeCopy {
  node: string;
  state: string;
  behind_since_ms: number | null;
  behind_bytes: number | null;
  repair_percent: number | null;
  problem: string | null;
}

export interface Route {
  host: string;
  path: string;
  service: string;
  url: string | null;
  problem: string | null;
}

export interface Certificate {
  id: string;
  name: string;
  source: string;
  hosts: string[];
  status: string;
  problem: string | null;
  not_after_ms: number | null;
  renew_at_ms: number | null;
}
