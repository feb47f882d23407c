/**
 * The frame of all dialogs that change a service. It warns if the change runs a job, or if a deployment would undo it.
 */

import type { Service } from "../api/types";
import { Caution } from "../parts/access";
import { ActionDialog, type ActionProps } from "./dialog";

export interface ServiceProps {
  service: Service;
}

export const LOADING = { reason: "Loading the settings…" };

interface Props extends ServiceProps, ActionProps {
  /** Whether the change leaves the settings of the tasks as they are. */
  keepsTasks?: boolean;
}

export function ChangeDialog({ service, keepsTasks, children, ...action }: Props) {
  const { name, runs_once, snapshots } = service;
  return (
    <ActionDialog {...action}>
      {children}
      {runs_once && !keepsTasks && (
        <Caution>
          This change runs {name} again at once.{" "}
          {snapshots.length > 0
            ? `Before that, the cluster takes a snapshot of ${snapshots.join(", ")}.`
            : "No volume gets a snapshot before that."}
        </Caution>
      )}
      {service.stack !== null && (
        <Caution>
          The next <code>minicloud deploy</code> of {service.stack} undoes this change, unless you also make it in the
          compose file.
        </Caution>
      )}
    </ActionDialog>
  );
}
