/**
 * Describes the state of an object in a word or two, with a tone for its badge.
 */

import type { Snapshot } from "../api/data";
import type { Task } from "../api/details";
import type { ClusterNode, Overview, Problem, Role, Service, Volume } from "../api/types";
import { count } from "./units";

export type Tone = "ok" | "busy" | "warning" | "problem" | "neutral";

export interface Status {
  tone: Tone;
  label: string;
}

/** The most urgent tone comes first. */
export const TONES: readonly Tone[] = ["problem", "warning", "busy", "ok", "neutral"];

/** Each role may do what the roles before it may. */
export const ROLES: readonly Role[] = ["viewer", "deployer", "administrator"];

const ENDED_STATES = ["complete", "shutdown", "failed", "rejected", "remove", "orphaned"];
const PROBLEM_LABELS: Record<string, string> = { lacks_tasks: "lacks tasks", errors: "failing requests" };
const WORDS: [Tone, string[]][] = [
  [
    "ok",
    ["running", "ready", "healthy", "valid", "leading", "in sync", "issued", "renewed", "active", "update_completed"],
  ],
  ["busy", ["new", "assigned", "accepted", "preparing", "starting", "repairing", "update_started", "rollback_started"]],
  ["ok", ["run_completed", "update_approved", "disk_recovered"]],
  ["busy", ["moving", "run_started"]],
  ["warning", ["scaling_blocked", "run_skipped"]],
  ["problem", ["run_failed", "timed_out"]],
  ["warning", ["pending", "behind", "drained", "paused", "update_paused", "rollback_paused", "orphaned"]],
  ["problem", ["failed", "rejected", "down", "unhealthy", "expired", "missing", "copy_refused", "disk_failed"]],
];

/** Returns the status for a word of the API, such as the state of a task or the action of an event. */
export function wordStatus(word: string): Status {
  const tone = WORDS.find(([, words]) => words.includes(word))?.[0] ?? "neutral";
  return { tone, label: word.replaceAll("_", " ") };
}

export function serviceStatus(service: Service, cluster: Pick<Overview, "problems" | "bottleneck">): Status {
  const problem = cluster.problems.find(({ subject, name }) => subject === "service" && name === service.name);
  if (problem?.severity === "problem") return problemStatus(problem);
  if (cluster.bottleneck === service.name) return { tone: "warning", label: "bottleneck" };
  if (problem !== undefined) return problemStatus(problem);

  if (service.update?.state === "updating") return { tone: "busy", label: "updating" };
  if (service.update?.state === "rollback_started") return { tone: "busy", label: "rolling back" };
  if (service.schedule !== undefined && service.schedule.last_run?.state !== "running") {
    return wordStatus(service.schedule.is_paused ? "paused" : "scheduled");
  }
  if (service.job !== null) {
    // A deployment that is cancelled scales its job to 0.
    if (service.job.total === 0) return wordStatus("stopped");
    return service.job.completed >= service.job.total ? wordStatus("complete") : { tone: "busy", label: "running" };
  }

  if (service.replicas_running < service.replicas_desired) return wordStatus("starting");
  if (service.tasks_sleeping > 0 && service.tasks_sleeping >= service.replicas_running) return wordStatus("sleeping");
  return wordStatus(service.replicas_desired === 0 ? "stopped" : "running");
}

export function stackStatus(name: string, cluster: Overview): Status {
  const services = cluster.services.filter(({ stack }) => stack === name);
  const state = cluster.stacks.find((stack) => stack.name === name)?.state;
  if (services.length === 0 && (state === "failed" || state === "taken_back")) return wordStatus("failed");
  return worst(services.map((service) => serviceStatus(service, cluster)));
}

export function nodeStatus(node: ClusterNode): Status {
  if (node.status !== "ready") return wordStatus(node.status);
  if (node.manager_status === "unreachable") return { tone: "problem", label: "unreachable" };
  if (node.availability === "drain" && node.tasks_running > 0) return { tone: "warning", label: "draining" };
  return wordStatus({ active: "ready", pause: "paused", drain: "drained" }[node.availability]);
}

/** The state of such a task is the last one that its node has reported. */
export function isLost({ node_id, current_state }: Task, nodes: readonly ClusterNode[]): boolean {
  return !ENDED_STATES.includes(current_state) && nodes.some(({ id, status }) => id === node_id && status === "down");
}

export function taskStatus(task: Task, nodes: readonly ClusterNode[]): Status {
  if (isLost(task, nodes)) return { tone: "problem", label: "lost with its node" };
  if (task.destination !== undefined) return wordStatus("moving");
  if (task.is_sleeping === true) return wordStatus("sleeping");
  if (task.current_state === "ready") return { tone: "busy", label: "ready" };
  return wordStatus(task.current_state === "running" && task.health === "unhealthy" ? "unhealthy" : task.current_state);
}

export function volumeStatus(volume: Volume): Status {
  if (volume.is_incomplete) return { tone: "warning", label: "incomplete" };
  if (volume.node === null) return wordStatus("unused");
  if (volume.copies_in_sync === 0) return { tone: "problem", label: "unavailable" };
  return volume.copies_in_sync < volume.copies ? { tone: "warning", label: "lacks copies" } : wordStatus("in sync");
}

export function snapshotStatus({ is_complete, copies_in_sync }: Snapshot): Status {
  if (!is_complete) return { tone: "warning", label: "incomplete" };
  return copies_in_sync === 0 ? { tone: "problem", label: "unavailable" } : { tone: "ok", label: "complete" };
}

export function hasRole(role: Role, needed: Role): boolean {
  return ROLES.indexOf(role) >= ROLES.indexOf(needed);
}

export function worst(statuses: readonly Status[]): Status {
  return statuses.toSorted((a, b) => TONES.indexOf(a.tone) - TONES.indexOf(b.tone))[0] ?? wordStatus("empty");
}

/** Formats `3/5`: the running and the desired tasks, or the completed and the total tasks of a job. */
export function replicas({ job, replicas_running, replicas_desired }: Service): string {
  return job === null
    ? `${count(replicas_running)}/${count(replicas_desired)}`
    : `${count(job.completed)}/${count(job.total)}`;
}

/** Returns the name by which commands and addresses find a node. Two nodes can have the same hostname. */
export function nodeName(node: ClusterNode, nodes: readonly ClusterNode[]): string {
  return nodes.some((other) => other.hostname === node.hostname && other.id !== node.id) ? node.id : node.hostname;
}

/** A stack whose first deployment has failed has only its history. */
export function stackNames({ services, stacks }: Pick<Overview, "services" | "stacks">): string[] {
  return [...new Set([...services.flatMap(({ stack }) => stack ?? []), ...stacks.map(({ name }) => name)])].sort();
}

function problemStatus({ severity, kind }: Problem): Status {
  return { tone: severity, label: PROBLEM_LABELS[kind] ?? kind.replaceAll("_", " ") };
}
