/**
 * The dialogs that change the image, the variables, the routes and the limits of a service.
 */

import type { Service } from "../api/types";
import { useCluster } from "../hooks/cluster";
import { useEdit, useShown } from "../hooks/edit";
import { planUpdate, type Edit, type Target } from "../logic/plans";
import { LIMITS, limitTexts, planLimits, planRoutes, splitRoute, type RouteParts } from "../logic/plans/settings";
import { Restriction } from "../parts/access";
import { Check, PairsField, TextField } from "../parts/fields";
import { Failure } from "../parts/page";
import { ChangeDialog, LOADING, type ServiceProps } from "./change";

const NO_RESOURCES = { limit_memory_bytes: 0, limit_cpu_millis: 0, reserve_memory_bytes: 0, reserve_cpu_millis: 0 };

/** A restricted session can only replace the tasks. */
export function UpdateDialog({ service }: ServiceProps) {
  const { restriction } = useCluster();
  const { detail, target, error } = useShown(service);
  const spec = detail?.spec ?? null;
  const [edit, bind] = useEdit<Edit>({
    image: spec?.task.image.name ?? service.image,
    variables: Object.entries(spec?.task.env ?? {}),
    force: false,
  });

  const plan = spec === null ? LOADING : planUpdate(unlessScaling(service, target), spec.task, edit);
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
          hasLines
          {...bind("variables")}
        />
      )}
      <Check label="Replace all tasks, even if nothing else changes" {...bind("force")} />
    </ChangeDialog>
  );
}

export function RoutesDialog({ service }: ServiceProps) {
  const { detail, target, error } = useShown(service);
  const spec = detail?.spec ?? null;
  const before = spec?.routes ?? [];
  const [{ rows }, bind] = useEdit<{ rows: readonly RouteParts[] }>({ rows: before.map(splitRoute) });
  // Only a service with a weight gets requests for a route that another one has too.
  const taken = useCluster().routes.filter((route) => route.service !== service.name && !service.weight);

  const plan = spec === null ? LOADING : planRoutes(target, before, rows, taken);
  return (
    <ChangeDialog
      {...updating({ service })}
      title={`Routes of ${service.name}`}
      plan={plan}
      keepsTasks={before.length > 0}
      isSensitive
    >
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
  const { detail, target, error } = useShown(service);
  const spec = detail?.spec ?? null;
  const [texts, bind] = useEdit(limitTexts(spec?.task.resources ?? NO_RESOURCES));

  const plan = spec === null ? LOADING : planLimits(unlessScaling(service, target), spec.task.resources, texts);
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

/** The autoscaler can make a new version at any time. A request with only the changed values does not undo its work. */
function unlessScaling({ id, name, autoscale }: Service, target: Target): Target {
  return autoscale === undefined ? target : { id, name };
}
