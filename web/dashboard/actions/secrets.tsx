/**
 * The dialogs that create a secret, and that change the secrets of a service. No dialog can show a stored content.
 */

import type { Secret } from "../api/data";
import type { SecretUse } from "../api/details";
import { useEdit, useShown, type Shown } from "../hooks/edit";
import { useRead } from "../hooks/poll";
import { planSecret, planSecretAdd, planSecretChange, planSecretRemoval } from "../logic/plans/secrets";
import { LinesField, SelectField, TextField } from "../parts/fields";
import { Failure } from "../parts/page";
import { ChangeDialog, LOADING, type ServiceProps } from "./change";
import { ActionDialog } from "./dialog";
import { updating } from "./update";

export function NewSecretDialog() {
  const [{ name, content }, bind] = useEdit({ name: "", content: "" });
  return (
    <ActionDialog
      title="New secret"
      verb="Create"
      done={`Created ${name}.`}
      plan={planSecret(name, content)}
      isSensitive
    >
      <TextField label="Name" placeholder="STACK_NAME" {...bind("name")} />
      <LinesField label="Content" {...bind("content")} />
      <p class="muted">Only tasks can read the content afterwards. The command reads it from a file.</p>
    </ActionDialog>
  );
}

export function AddSecretDialog({ service }: ServiceProps) {
  const { data, error } = useRead<Secret[]>("/v1/secrets");
  const shown = useShown(service);
  const [edit, bind] = useEdit({ source: "", target: "" });
  const options = (data ?? []).map(({ name }) => [name, name] as const);

  const plan = shown.detail === null ? LOADING : planSecretAdd(shown.target, usesOf(shown), edit);
  return (
    <ChangeDialog {...updating({ service })} title={`Add a secret to ${service.name}`} plan={plan} isSensitive>
      <Failure error={error ?? shown.error} />
      <SelectField label="Secret" options={[["", "Choose…"], ...options]} {...bind("source")} />
      <TextField label="Path in the task" placeholder={`/run/secrets/${edit.source || "NAME"}`} {...bind("target")} />
    </ChangeDialog>
  );
}

export function ChangeSecretDialog({ service, use: { id, name } }: ServiceProps & { use: SecretUse }) {
  const shown = useShown(service);
  const uses = usesOf(shown).filter((use) => use.id === id);
  const { data, error } = useRead<Secret[]>("/v1/secrets");
  const [{ content }, bind] = useEdit({ content: "" });

  const plan = data === null || shown.detail === null ? LOADING : planSecretChange(shown.target, uses, data, content);
  return (
    <ChangeDialog {...updating({ service })} title={`Change ${name}`} plan={plan} isSensitive>
      <Failure error={error ?? shown.error} />
      <LinesField label="New content" {...bind("content")} />
      <p class="muted">
        The content becomes a new secret, which new tasks of {service.name} get at{" "}
        {uses.map(({ target }) => target).join(" and ")}. Other services keep the old one. The new secret stays until
        somebody removes it.
      </p>
    </ChangeDialog>
  );
}

export function RemoveSecretDialog({ service, use }: ServiceProps & { use: SecretUse }) {
  const shown = useShown(service);
  const plan = shown.detail === null ? LOADING : planSecretRemoval(shown.target, usesOf(shown), use);
  return (
    <ChangeDialog
      {...updating({ service })}
      title={`Remove ${use.name}`}
      verb="Remove"
      plan={plan}
      isSensitive
      isDestructive
    >
      <Failure error={shown.error} />
      <p>
        The tasks of {service.name} are replaced by ones without <code>{use.target}</code>. The cluster keeps the
        secret.
      </p>
    </ChangeDialog>
  );
}

function usesOf({ detail }: Shown): SecretUse[] {
  return detail?.spec.task.secrets ?? [];
}
