/**
 * The frame of all dialogs that change a service. It warns if the next deployment would undo the change.
 */

import type { Service } from "../api/types";
import { Caution } from "../parts/access";
import { ActionDialog, type ActionProps } from "./dialog";

export interface ServiceProps {
  service: Service;
}

export const LOADING = { reason: "Loading the settings…" };

export function ChangeDialog({ service, children, ...action }: ServiceProps & ActionProps) {
  return (
    <ActionDialog {...action}>
      {children}
      {service.stack !== null && (
        <Caution>
          The next <code>minicloud deploy</code> of {service.stack} undoes this change, unless you also make it in the
          compose file.
        </Caution>
      )}
    </ActionDialog>
  );
}
