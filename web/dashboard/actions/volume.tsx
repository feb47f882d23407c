/**
 * The dialogs of a volume: download, take a snapshot, restore and undelete.
 */

import type { DeletedVolume, Snapshot, VolumeFile } from "../api/data";
import type { VolumeDetail } from "../api/details";
import { downloadFile } from "../api/download";
import { useCluster } from "../hooks/cluster";
import { useEdit, type Bound } from "../hooks/edit";
import { printable } from "../logic/lines";
import {
  planBackupRestore,
  planDownload,
  planSnapshot,
  planSnapshotRestore,
  planUndelete,
} from "../logic/plans/volumes";
import { bytes, dateAndTime } from "../logic/units";
import { Caution } from "../parts/access";
import { Check, TextField, TimeField } from "../parts/fields";
import { ActionDialog, DownloadDialog } from "./dialog";

interface Props {
  volume: VolumeDetail;
}

/** `source` is a volume or a snapshot. */
export function FileDialog({
  source,
  file,
}: {
  source: string;
  file: Pick<VolumeFile, "path" | "kind" | "size_bytes">;
}) {
  const plan = planDownload(source, file);
  return (
    <DownloadDialog title={`Download ${printable(plan.fileName)}`} plan={plan} download={downloadFile} isSensitive>
      <p>{file.kind === "file" ? `The file has ${bytes(file.size_bytes)}.` : "The folder becomes a tar archive."}</p>
    </DownloadDialog>
  );
}

export function SnapshotDialog({ volume: { name } }: Props) {
  const [edit, bind] = useEdit({ name: "" });
  const plan = planSnapshot(name, edit.name);
  return (
    <ActionDialog
      title={`Snapshot of ${name}`}
      verb="Create"
      done={`Took a snapshot of ${name}.`}
      plan={plan}
      isSensitive
    >
      <TextField label="Name" placeholder="the time in UTC" {...bind("name")} />
      <p class="muted">The snapshot has the volume as it is at one instant. Its task keeps running.</p>
    </ActionDialog>
  );
}

export function RestoreSnapshotDialog({ volume, snapshot }: Props & { snapshot: Snapshot }) {
  const [edit, bind] = useEdit({ snapshot: snapshot.name, force: volume.services.length > 0 });
  return (
    <ActionDialog {...restoring(volume)} plan={planSnapshotRestore(volume.name, edit)}>
      <p>
        The volume gets the data of <code>{snapshot.name}</code>, from {dateAndTime(snapshot.created_at_ms)}.
      </p>
      <Loss volume={volume} {...bind("force")} />
    </ActionDialog>
  );
}

export function RestoreBackupDialog({ volume }: Props) {
  const [edit, bind] = useEdit({ at: "", force: volume.services.length > 0 });
  const oldest_ms = volume.backup?.oldest_ms ?? null;
  return (
    <ActionDialog {...restoring(volume)} plan={planBackupRestore(volume.name, edit)}>
      <TimeField label="Time in the backup" {...bind("at")} />
      <p class="muted">
        Without a time, the volume gets the end of its backup.
        {oldest_ms !== null && ` The backup begins at ${dateAndTime(oldest_ms)}.`}
      </p>
      <Loss volume={volume} {...bind("force")} />
    </ActionDialog>
  );
}

export function UndeleteDialog({ deleted }: { deleted: DeletedVolume }) {
  const { volumes } = useCluster();
  const [edit, bind] = useEdit({ name: deleted.name, force: false });
  const name = edit.name.trim();
  const isTaken = volumes.some((volume) => volume.name === name);
  const force = isTaken && edit.force;

  const plan =
    isTaken && !force
      ? { reason: "Enter another name, or replace the volume." }
      : planUndelete(deleted, { name, force });
  return (
    <ActionDialog
      title={`Undelete ${deleted.name}`}
      verb="Undelete"
      done={`Brought back ${name}.`}
      plan={plan}
      isSensitive
      isDestructive={force}
    >
      <TextField label="Name" {...bind("name")} />
      {isTaken && <Check label={`Replace the volume ${name}, and restart its task`} {...bind("force")} />}
      {force && (
        <Caution>
          The volume {name} loses all that was written after {dateAndTime(deleted.deleted_at_ms)}. Its present data
          becomes a deleted volume.
        </Caution>
      )}
    </ActionDialog>
  );
}

function restoring({ name }: VolumeDetail) {
  return {
    title: `Restore ${name}`,
    verb: "Restore",
    done: `Restored ${name}.`,
    isSensitive: true,
    isDestructive: true,
  };
}

function Loss({ volume: { services }, ...force }: Props & Bound<boolean>) {
  return (
    <>
      {services.length > 0 && <Check label={`Restart the task of ${services.join(", ")}`} {...force} />}
      <Caution>
        The volume loses all that was written after that time. Its present data becomes a deleted volume, which you can
        bring back until it expires.
      </Caution>
    </>
  );
}
