/**
 * The dialogs that change the image, the variables, the routes and the limits of a service.
 */

import { useCluster } from "../hooks/cluster";
import { useEdit, useFirstSpec } from "../hooks/edit";
import { planUpdate, type Edit } from "../logic/plans";
import { LIMITS, limitTexts, planLimits, planRoutes, splitRoute, type RouteParts } from "../logic/plans/settings";
import { Restriction } from "../parts/access";
import { Check, PairsField, TextField } from "../parts/fields";
import { Failure } from "../parts/page";
import { ChangeDialog, LOADING, type ServiceProps } from "./change";

const NO_RESOURCES = { limit_memory_bytes: 0, limit_cpu_millis: 0, reserve_memory_bytes: 0, reserve_cpu_millis: 0 };

/** A restricted session can only replace the tasks. */
export function UpdateDialog({ service }: ServiceProps) {
  const { restriction } = useCluster();
  const { spec, error } = useFirstSpec(service.name);
  const [edit, bind] = useEdit<Edit>({
    image: spec?.task.image.name ?? service.image,
    variables: Object.entries(spec?.task.env ?? {}),
    force: false,
  });

  const plan = spec === null ? LOADING : planUpdate(service.name, spec.task, edit);
  return (
    <ChangeDialog {...updating({ service })} title={`Update ${service.name}`} plan={plan}>
      <Failure error={error} />
      {restriction === undefined ? <TextField label="Image" {...bind("image")} /> : <Restriction />}
      {restriction === undefined && spec !== null && (
        <PairsField
          label="Environment"
          noun="variable"
          titles={["Name", "Value"]}
          placeholders={["NAME", "value"]}
          {...bind("variables")}
        />
      )}
      <Check label="Replace all tasks, even if nothing else changes" {...bind("force")} />
    </ChangeDialog>
  );
}

export function RoutesDialog({ service }: ServiceProps) {
  const { spec, error } = useFirstSpec(service.name);
  const before = spec?.routes ?? [];
  const [{ rows }, bind] = useEdit<{ rows: readonly RouteParts[] }>({ rows: before.map(splitRoute) });

  const plan = spec === null ? LOADING : planRoutes(service.name, before, rows);
  return (
    <ChangeDialog {...updating({ service })} title={`Routes of ${service.name}`} plan={plan} isSensitive>
      <Failure error={error} />
      {spec !== null && (
        <PairsField
          label="Routes"
          noun="route"
          titles={["Host and path", "Options"]}
          placeholders={["HOST[/PATH]", "options"]}
          {...bind("rows")}
        />
      )}
      <p class="muted">
        Separate options with commas, as in <code>port=8080,access=sso</code>. A route that you remove or rename stops
        answering at its old address.
      </p>
    </ChangeDialog>
  );
}

export function LimitsDialog({ service }: ServiceProps) {
  const { spec, error } = useFirstSpec(service.name);
  const [texts, bind] = useEdit(limitTexts(spec?.task.resources ?? NO_RESOURCES));

  const plan = spec === null ? LOADING : planLimits(service.name, spec.task.resources, texts);
  return (
    <ChangeDialog {...updating({ service })} title={`Limits of ${service.name}`} plan={plan}>
      <Failure error={error} />
      <div class="fields">
        {LIMITS.map(({ field, title, unset }) => (
          <TextField key={field} label={title} placeholder={unset} {...bind(field)} />
        ))}
      </div>
      <p class="muted">The values count for each task. Write memory as 64m or 1.5g. A change replaces the tasks.</p>
    </ChangeDialog>
  );
}

export function updating({ service }: ServiceProps) {
  return { service, verb: "Update", done: `Updating ${service.name}.` };
}
