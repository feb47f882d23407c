/**
 * The responses of the other endpoints, as far as the dashboard reads them. See `host/client/src/types/`.
 */

import type { Backup } from "./data";
import type { Labels, Run, Severity, Volume } from "./types";

export interface Task {
  id: string;
  name: string;
  service: string;
  image: string;
  node: string | null;
  node_id?: string | null;
  desired_state: string;
  current_state: string;
  error: string;
  networks: Record<string, string>;
  since_ms: number;
  exit_code: number | null;
  health: string | null;
  backtrace: string;
  is_sleeping?: boolean;
  destination?: string;
}

export interface TaskPage {
  total: number;
  tasks: Task[];
}

export interface ServiceSpec {
  labels: Labels;
  mode: unknown;
  /** Each has its options, as in `shop.example.com/api,port=8080`. */
  routes?: string[];
  task: {
    image: { name: string; digest: string };
    args: string[];
    env: Record<string, string>;
    mounts: { kind: string; source: string; target: string; read_only: boolean }[];
    secrets?: SecretUse[];
    constraints: string[];
    concurrency: number | null;
    settings?: { idle_timeout_ms?: number; instances?: number | "auto" };
    resources: Resources;
  };
}

/** 0 is the default limit of memory, and otherwise means none. */
export interface Resources {
  limit_memory_bytes: number;
  limit_cpu_millis: number;
  reserve_memory_bytes: number;
  reserve_cpu_millis: number;
}

export interface SecretUse {
  id: string;
  name: string;
  /** The absolute path in the task. */
  target: string;
  mode: number;
}

export interface ServiceDetail {
  spec: ServiceSpec;
  previous_spec: ServiceSpec | null;
  vips: { network: string; address: string | null }[];
  urls: string[];
  route_warnings?: string[];
  version: number;
  runs?: { history: Run[] };
  created_at_ms: number;
  updated_at_ms: number;
}

export interface VolumeDetail extends Volume {
  services: string[];
  created_at_ms: number;
  min_copies: number;
  spread: string | null;
  backup: Backup | null;
}

export type Measure =
  | "requests_per_second"
  | "errors_per_second"
  | "latency_ms"
  | "latency_p95_ms"
  | "cores_used"
  | "memory_bytes"
  | "tasks";

/** All lists have the same length. `null` is a gap. */
export type History = { at_ms: number[] } & Record<Measure, (number | null)[]>;

export interface Explanation {
  subject: string;
  name: string;
  severity: Severity;
  sentences: string[];
  advice: string[];
  failed_task: string | null;
}

export interface Forecast {
  keeps_quorum: boolean;
  moves: { task: string; from: string; to: string }[];
  volume_moves: { volume: string; from: string; to: string }[];
  outages: { subject: string; name: string; summary: string }[];
  warnings: string[];
}

export interface ClusterEvent {
  index: number;
  number: number;
  at_ms: number;
  type: string;
  action: string;
  id: string;
  name: string;
  node: string | null;
  detail: string;
}

export interface LogLine {
  task_id: string;
  task: string;
  node: string;
  at_ms: number;
  stream: "stdout" | "stderr";
  text: string;
}
