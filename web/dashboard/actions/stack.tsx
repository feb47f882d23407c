/**
 * The dialogs of a stack: roll it back, cancel its deployment, and change or remove a preview.
 */

import type { Deployment, Preview } from "../api/deployments";
import { useEdit } from "../hooks/edit";
import { apiPath, query } from "../logic/address";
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

export function StackRollbackDialog({ stack, deployment: { number } }: DeploymentProps) {
  return (
    <ActionDialog
      title={`Roll back ${stack} to deployment ${number}`}
      verb="Roll back"
      done={`Rolling back ${stack}.`}
      plan={planStackRollback(stack, number)}
      isDestructive
    >
      <Caution>
        Services that were added later are removed, and later changes of settings are lost. Volumes keep their data and
        no job runs, so no migration is undone.
      </Caution>
      <Differences
        path={`${apiPath("stacks", stack)}/differences${query({ from: number })}`}
        titles={["Now", "Afterwards"]}
        isRollback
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
      plan={planCancel(stack)}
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
  const plan = planPreviewUpdate(preview, edit);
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
  const plan = planPreviewRemoval(preview);
  return (
    <ActionDialog title={`Remove ${stack}`} verb="Remove" done={`Removing ${stack}.`} plan={plan} isDestructive>
      <Caution>
        The services, secrets and volumes of this preview are removed. Its data is deleted at once, and cannot be
        brought back. The stack {origin} does not change.
      </Caution>
    </ActionDialog>
  );
}
