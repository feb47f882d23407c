/**
 * The dialogs that create a secret, and that change the secrets of a service. No dialog can show a stored content.
 */

import type { Secret } from "../api/data";
import type { SecretUse } from "../api/details";
import { useEdit } from "../hooks/edit";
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
  const [{ source, target }, bind] = useEdit({ source: "", target: "" });
  const options = (data ?? []).map(({ name }) => [name, name] as const);

  const plan = planSecretAdd(service.name, source, target);
  return (
    <ChangeDialog {...updating({ service })} title={`Add a secret to ${service.name}`} plan={plan} isSensitive>
      <Failure error={error} />
      <SelectField label="Secret" options={[["", "Choose…"], ...options]} {...bind("source")} />
      <TextField label="Path in the task" placeholder={`/run/secrets/${source || "NAME"}`} {...bind("target")} />
    </ChangeDialog>
  );
}

/** `uses` are all places at which the service has the secret `name`. */
export function ChangeSecretDialog({ service, name, uses }: ServiceProps & { name: string; uses: SecretUse[] }) {
  const { data, error } = useRead<Secret[]>("/v1/secrets");
  const [{ content }, bind] = useEdit({ content: "" });

  const plan = data === null ? LOADING : planSecretChange(service.name, uses, data, content);
  return (
    <ChangeDialog {...updating({ service })} title={`Change ${name}`} plan={plan} isSensitive>
      <Failure error={error} />
      <LinesField label="New content" {...bind("content")} />
      <p class="muted">
        The content becomes a new secret, which new tasks of {service.name} get at the same path. Other services keep
        the old one.
      </p>
    </ChangeDialog>
  );
}

export function RemoveSecretDialog({ service, name }: ServiceProps & { name: string }) {
  const plan = planSecretRemoval(service.name, name);
  return (
    <ChangeDialog
      {...updating({ service })}
      title={`Remove ${name}`}
      verb="Remove"
      plan={plan}
      isSensitive
      isDestructive
    >
      <p>
        The tasks of {service.name} are replaced by ones that cannot read this secret. The cluster keeps the secret.
      </p>
    </ChangeDialog>
  );
}
