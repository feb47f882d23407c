/**
 * The actions of a service: run, scale, update and roll back. Only the owner of the service sees them.
 */

import { useState } from "preact/hooks";
import { useShown } from "../hooks/edit";
import { differences, readable, type Difference } from "../logic/differences";
import { printable } from "../logic/lines";
import { planRollback, planScale } from "../logic/plans";
import { planRun } from "../logic/plans/settings";
import { count, NONE, plural } from "../logic/units";
import { Failure } from "../parts/page";
import { Table, type Column } from "../parts/table";
import { ChangeDialog, LOADING, type ServiceProps } from "./change";
import { ActionDialog } from "./dialog";
import { Action } from "./modal";
import { UpdateDialog } from "./update";

const DIFFERENCE_COLUMNS: Column<Difference>[] = [
  { title: "Setting", cell: ({ setting }) => printable(setting) },
  { title: "Now", kind: "prose", cell: ({ from }) => printable(from ?? NONE) },
  { title: "Afterwards", kind: "prose", cell: ({ to }) => printable(to ?? NONE) },
];

export function ServiceActions({ service }: ServiceProps) {
  if (!service.is_own) return null;

  return (
    <>
      {service.mode.endsWith("job") && (
        <Action text="Run now">
          <RunDialog service={service} />
        </Action>
      )}
      {service.mode.startsWith("replicated") && (
        <Action text="Scale">
          <ScaleDialog service={service} />
        </Action>
      )}
      <Action text="Update">
        <UpdateDialog service={service} />
      </Action>
      {service.can_roll_back && (
        <Action text="Roll back">
          <RollbackDialog service={service} />
        </Action>
      )}
    </>
  );
}

function RunDialog({ service: { id, name, schedule } }: ServiceProps) {
  return (
    <ActionDialog title={`Run ${name}`} verb="Run" done={`Started a run of ${name}.`} plan={planRun({ id, name })}>
      <p>The job runs once with its current settings. {schedule && "Its schedule does not change."}</p>
    </ActionDialog>
  );
}

function ScaleDialog({ service }: ServiceProps) {
  const { name, job, replicas_running, replicas_desired } = service;
  const [input, setInput] = useState(String(job?.total ?? replicas_desired));
  const done = `Scaling ${name} to ${plural(Number(input), "replica")}.`;
  const plan = planScale(service, input);

  return (
    <ChangeDialog service={service} title={`Scale ${name}`} verb="Scale" done={done} plan={plan} keepsTasks>
      <label class="field">
        <span>Replicas</span>
        <input
          type="number"
          min="0"
          value={input}
          onFocus={(event) => event.currentTarget.select()}
          onInput={(event) => setInput(event.currentTarget.value)}
        />
      </label>
      <p class="muted">
        Running now: {count(replicas_running)} of {plural(replicas_desired, "task")}.{" "}
        {input !== "" && Number(input) === 0 && <strong>With 0 replicas, the service stops.</strong>}
        {service.runs_once && Number(input) > (job?.total ?? replicas_desired) && (
          <strong>Each further replica runs {name} again at once, without a snapshot.</strong>
        )}
      </p>
    </ChangeDialog>
  );
}

function RollbackDialog({ service }: ServiceProps) {
  const { name } = service;
  const { detail, target, error } = useShown(service);
  const changes = detail?.previous_spec ? differences(detail.spec, detail.previous_spec).map(readable) : [];

  return (
    <ChangeDialog
      service={service}
      title={`Roll back ${name}`}
      verb="Roll back"
      done={`Rolling back ${name}.`}
      plan={detail === null ? LOADING : planRollback(target)}
    >
      <p>The service returns to the settings that it had before its last change.</p>
      <Failure error={error} />
      {changes.length > 0 && (
        <Table label="Changes" columns={DIFFERENCE_COLUMNS} rows={changes} keyOf={({ setting }) => setting} />
      )}
    </ChangeDialog>
  );
}
