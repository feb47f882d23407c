/**
 * The dialogs of a stack: roll it back, cancel its deployment, and change or remove a preview.
 */

import type { Deployment, Preview } from "../api/deployments";
import { useEdit } from "../hooks/edit";
import { usePreviews } from "../hooks/previews";
import { apiPath, href, parseAddress, query } from "../logic/address";
import type { Incomplete, Plan } from "../logic/plans";
import { planCancel, planPreviewRemoval, planPreviewUpdate, planStackRollback } from "../logic/plans/stacks";
import { Caution } from "../parts/access";
import { Time } from "../parts/badge";
import { Differences } from "../parts/differences";
import { Check, TextField } from "../parts/fields";
import { ActionDialog } from "./dialog";

interface DeploymentProps {
  stack: string;
  deployment: Deployment;
}

export function StackRollbackDialog({ stack, deployment: { number }, newest }: DeploymentProps & { newest: number }) {
  return (
    <ActionDialog
      title={`Roll back ${stack} to deployment ${number}`}
      verb="Roll back"
      done={`Rolling back ${stack}.`}
      plan={planStackRollback(stack, number, newest)}
      isDestructive
    >
      <Caution>
        Services that were added later are removed, and later changes of settings are lost. Volumes keep their data. A
        job without a schedule keeps its version and does not run, so no migration is undone.
      </Caution>
      <Differences
        path={`${apiPath("stacks", stack)}/differences${query({ rollback: number })}`}
        titles={["Now", "Afterwards"]}
      />
    </ActionDialog>
  );
}

export function CancelDialog({ stack, deployment: { number, kind, state } }: DeploymentProps) {
  const isTakenBack = state === "running" && (kind === "deploy" || kind === "rollback");
  return (
    <ActionDialog
      title={`Cancel deployment ${number} of ${stack}`}
      verb="Cancel the deployment"
      done={`Cancelling deployment ${number}.`}
      plan={planCancel(stack, { number, state })}
      isDestructive
    >
      <p>
        {isTakenBack
          ? "The services return to their earlier versions. What a job has written stays in the volumes."
          : "The deployment stops where it is. Some services can keep the new version, and others the old one."}
      </p>
    </ActionDialog>
  );
}

export function PreviewDialog({ preview }: { preview: Preview }) {
  const [edit, bind] = useEdit({ expires: "", new_link: false });
  const plan = useWhileExists(preview, planPreviewUpdate(preview, edit));
  return (
    <ActionDialog title={`Change ${preview.stack}`} verb="Change" done={`Changed ${preview.stack}.`} plan={plan}>
      <TextField label="Expires after" placeholder="48h or 7d" {...bind("expires")} />
      <p class="muted">
        The preview expires <Time at_ms={preview.expires_at_ms} />. A new time counts from now, and from each later
        deployment.
      </p>
      <Check label="Replace the link to share; all who have used the old one lose access" {...bind("new_link")} />
    </ActionDialog>
  );
}

export function RemovePreviewDialog({ preview }: { preview: Preview }) {
  const { stack, origin } = preview;
  const plan = useWhileExists(preview, planPreviewRemoval(preview));

  function leaveItsPage(): void {
    const { section, name } = parseAddress(location.hash);
    if (section === "stacks" && name === stack) location.hash = href("stacks", origin, { tab: "previews" });
  }
  return (
    <ActionDialog
      title={`Remove ${stack}`}
      verb="Remove"
      done={`Removing ${stack}.`}
      plan={plan}
      onDone={leaveItsPage}
      isDestructive
    >
      <Caution>
        The services, secrets and volumes of this preview are removed. Its data is deleted at once, and cannot be
        brought back. The stack {origin} does not change.
      </Caution>
    </ActionDialog>
  );
}

/** Requests name a preview, and a new one can have the name of one that was removed. */
function useWhileExists({ id }: Preview, plan: Plan | Incomplete): Plan | Incomplete {
  return usePreviews().some((other) => other.id === id) ? plan : { reason: "This preview was removed meanwhile." };
}
