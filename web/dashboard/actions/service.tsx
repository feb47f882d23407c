/**
 * The actions of a service: scale, update and roll back. Only the owner of the service sees them.
 */

import { useState } from "preact/hooks";
import type { ServiceDetail } from "../api/details";
import type { Service } from "../api/types";
import { usePoll } from "../hooks/poll";
import { apiPath } from "../logic/address";
import { differences, type Difference } from "../logic/differences";
import { printable } from "../logic/lines";
import { planRollback, planScale } from "../logic/plans";
import { count, NONE, plural } from "../logic/units";
import { Failure } from "../parts/page";
import { Table, type Column } from "../parts/table";
import { ActionDialog } from "./dialog";
import { UpdateDialog } from "./update";

export interface DialogProps {
  service: Service;
  onClose(): void;
}

const DIFFERENCE_COLUMNS: Column<Difference>[] = [
  { title: "Setting", cell: ({ setting }) => printable(setting) },
  { title: "Now", kind: "prose", cell: ({ from }) => printable(from ?? NONE) },
  { title: "Afterwards", kind: "prose", cell: ({ to }) => printable(to ?? NONE) },
];

export function ServiceActions({ service }: { service: Service }) {
  const [open, setOpen] = useState<"scale" | "update" | "rollback" | null>(null);
  if (!service.is_own) return null;

  const props = { service, onClose: () => setOpen(null) };
  const button = (action: typeof open, text: string) => (
    <button type="button" aria-haspopup="dialog" onClick={() => setOpen(action)}>
      {text}
    </button>
  );
  return (
    <>
      {service.mode.startsWith("replicated") && button("scale", "Scale")}
      {button("update", "Update")}
      {service.can_roll_back && button("rollback", "Roll back")}

      {open === "scale" && <ScaleDialog {...props} />}
      {open === "update" && <UpdateDialog {...props} />}
      {open === "rollback" && <RollbackDialog {...props} />}
    </>
  );
}

function ScaleDialog({ service, onClose }: DialogProps) {
  const { name, job, replicas_running, replicas_desired } = service;
  const [input, setInput] = useState(String(job?.total ?? replicas_desired));
  const done = `Scaling ${name} to ${plural(Number(input), "replica")}.`;

  return (
    <ActionDialog title={`Scale ${name}`} verb="Scale" done={done} plan={planScale(name, input)} onClose={onClose}>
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
      </p>
    </ActionDialog>
  );
}

function RollbackDialog({ service: { name }, onClose }: DialogProps) {
  const { data, error } = usePoll<ServiceDetail>(apiPath("services", name));
  const changes = data?.previous_spec ? differences(data.spec, data.previous_spec) : [];

  return (
    <ActionDialog
      title={`Roll back ${name}`}
      verb="Roll back"
      done={`Rolling back ${name}.`}
      plan={planRollback(name)}
      onClose={onClose}
    >
      <p>The service returns to the settings that it had before its last change.</p>
      <Failure error={error} />
      {changes.length > 0 && (
        <Table label="Changes" columns={DIFFERENCE_COLUMNS} rows={changes} keyOf={({ setting }) => setting} />
      )}
    </ActionDialog>
  );
}
