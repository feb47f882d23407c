/**
 * The dialog that changes the image and the environment of a service.
 */

import { useRef, useState } from "preact/hooks";
import type { ServiceDetail, ServiceSpec } from "../api/details";
import { usePoll } from "../hooks/poll";
import { apiPath } from "../logic/address";
import { planUpdate, type Edit, type Variable } from "../logic/plans";
import { Failure } from "../parts/page";
import { ActionDialog } from "./dialog";
import type { DialogProps } from "./service";

export function UpdateDialog({ service: { name, image }, onClose }: DialogProps) {
  const { data, error } = usePoll<ServiceDetail>(apiPath("services", name));
  const [edited, setEdited] = useState<Partial<Edit>>({});

  // The form is compared with the first response, so that it does not undo what somebody else changes meanwhile.
  const first = useRef<ServiceSpec["task"] | null>(null);
  const before = (first.current ??= data?.spec.task ?? null);
  const edit: Edit = {
    image: before?.image.name ?? image,
    variables: Object.entries(before?.env ?? {}),
    force: false,
    ...edited,
  };
  const set = (change: Partial<Edit>) => setEdited((current) => ({ ...current, ...change }));
  const plan = before === null ? { reason: "Loading the settings…" } : planUpdate(name, before, edit);

  return (
    <ActionDialog title={`Update ${name}`} verb="Update" done={`Updating ${name}.`} plan={plan} onClose={onClose}>
      <Failure error={error} />
      <label class="field">
        <span>Image</span>
        <input
          type="text"
          spellcheck={false}
          value={edit.image}
          onInput={(event) => set({ image: event.currentTarget.value })}
        />
      </label>
      {before !== null && <Variables variables={edit.variables} onChange={(variables) => set({ variables })} />}
      <label class="check">
        <input type="checkbox" checked={edit.force} onChange={(event) => set({ force: event.currentTarget.checked })} />
        Replace all tasks, even if nothing else changes
      </label>
    </ActionDialog>
  );
}

/** There is always an empty row at the end, for a new variable. */
function Variables({ variables, onChange }: { variables: readonly Variable[]; onChange(variables: Variable[]): void }) {
  const rows: Variable[] = [...variables, ["", ""]];
  const set = (index: number, variable: Variable) => onChange(variables.toSpliced(index, 1, variable));

  return (
    <fieldset class="field">
      <legend>Environment</legend>
      {rows.map(([name, value], index) => (
        <div key={index} class="variable">
          <input
            type="text"
            spellcheck={false}
            aria-label={`Name of variable ${index + 1}`}
            placeholder="NAME"
            value={name}
            onInput={(event) => set(index, [event.currentTarget.value, value])}
          />
          <input
            type="text"
            spellcheck={false}
            aria-label={`Value of variable ${index + 1}`}
            placeholder="value"
            value={value}
            onInput={(event) => set(index, [name, event.currentTarget.value])}
          />
          <button
            type="button"
            aria-label={`Remove variable ${index + 1}`}
            aria-disabled={index === variables.length}
            onClick={() => onChange(variables.toSpliced(index, 1))}
          >
            Remove
          </button>
        </div>
      ))}
    </fieldset>
  );
}
