/**
 * Shows the progress of an update or a rollback.
 */

import type { Rollout as Progress, Service } from "../api/types";
import { sentence } from "../logic/lines";
import type { Status } from "../logic/status";
import { count, plural } from "../logic/units";
import { Badge, Meter, Time } from "./badge";
import { Link, Prose } from "./text";

const STATES: Record<Progress["state"], Status> = {
  updating: { tone: "busy", label: "updating" },
  paused: { tone: "warning", label: "update paused" },
  completed: { tone: "ok", label: "update completed" },
  rollback_started: { tone: "busy", label: "rolling back" },
  rollback_paused: { tone: "warning", label: "rollback paused" },
  rollback_completed: { tone: "ok", label: "rollback completed" },
};

export function isRollingOut({ update }: Service): boolean {
  return update !== null && STATES[update.state].tone !== "ok";
}

export function Rollout({ service }: { service: Service }) {
  const { update, name, tasks_updated, replicas_desired } = service;
  if (update === null) return null;

  const status = STATES[update.state];
  return (
    <div class="card rollout">
      <p class="bar">
        <span>
          <Link section="services" name={name} /> <Badge {...status} />
        </span>
        <span class="muted">
          {count(tasks_updated)} of {plural(replicas_desired, "task")} up to date ·{" "}
          {update.completed_at === null ? "started" : "ended"} <Time at_ms={update.completed_at ?? update.started_at} />
        </span>
      </p>
      {isRollingOut(service) && <Meter share={tasks_updated / replicas_desired} tone={status.tone} />}
      {update.message !== "" && update.message !== status.label && (
        <p class="muted">
          <Prose text={sentence(update.message)} />
        </p>
      )}
    </div>
  );
}
