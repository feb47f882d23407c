/**
 * The dialogs of a volume: download, take a snapshot, restore and undelete.
 */

import type { DeletedVolume, RestoredVolume, Snapshot, VolumeFile } from "../api/data";
import type { VolumeDetail } from "../api/details";
import { downloadFile } from "../api/download";
import type { Outcome } from "../api/request";
import { useCluster } from "../hooks/cluster";
import { useEdit, type Bound } from "../hooks/edit";
import { printable } from "../logic/lines";
import {
  backupStart,
  DATABASE_FILE,
  planBackupRestore,
  planDatabaseDownload,
  planDownload,
  planSnapshot,
  planSnapshotRestore,
  planUndelete,
  type Named,
} from "../logic/plans/volumes";
import { bytes, dateAndTime, relative } from "../logic/units";
import { Caution } from "../parts/access";
import { Check, TextField, TimeField } from "../parts/fields";
import { ActionDialog, DownloadDialog } from "./dialog";

interface Props {
  volume: VolumeDetail;
}

/** A volume of which only the snapshots remain has no id and no services. */
export type Restorable = Named & Pick<VolumeDetail, "services">;

/** `source` is a volume or a snapshot. `database` is the running service that has its database there. */
export function FileDialog({
  source,
  database,
  file,
}: {
  source: string;
  database?: string | undefined;
  file: Pick<VolumeFile, "path" | "kind" | "size_bytes">;
}) {
  const isDatabase = database !== undefined && file.path === DATABASE_FILE;
  const plan = isDatabase ? planDatabaseDownload(source, database) : planDownload(source, file);
  const what = file.kind === "file" ? `The file has ${bytes(file.size_bytes)}.` : "The folder becomes a tar archive.";
  return (
    <DownloadDialog title={`Download ${printable(plan.fileName)}`} plan={plan} download={downloadFile} isSensitive>
      <p>{isDatabase ? `${database} exports its database, with all that is committed.` : what}</p>
    </DownloadDialog>
  );
}

export function SnapshotDialog({ volume: { id, name } }: { volume: Required<Named> }) {
  const [edit, bind] = useEdit({ name: "" });
  const plan = planSnapshot({ id, name }, edit.name);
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

export function RestoreSnapshotDialog({ volume, snapshot }: { volume: Restorable; snapshot: Snapshot }) {
  const [edit, bind] = useEdit({ force: volume.services.length > 0 });
  return (
    <ActionDialog {...restoring(volume)} plan={planSnapshotRestore(volume, snapshot, edit)}>
      <p>
        The volume gets the data of <code>{snapshot.name}</code>, from {dateAndTime(snapshot.created_at_ms)}.
      </p>
      <Loss volume={volume} {...bind("force")} />
    </ActionDialog>
  );
}

export function RestoreBackupDialog({ volume }: Props) {
  const [edit, bind] = useEdit({ at: "", force: volume.services.length > 0 });
  const { now_ms } = useCluster();
  const oldest_ms = volume.backup?.oldest_ms ?? null;
  return (
    <ActionDialog {...restoring(volume)} plan={planBackupRestore(volume, edit, now_ms)}>
      <TimeField label="Time in the backup" {...bind("at")} />
      <p class="muted">
        Without a time, the volume gets the end of its backup.
        {oldest_ms !== null && ` The backup begins at ${dateAndTime(backupStart(oldest_ms))}.`}
      </p>
      <Loss volume={volume} {...bind("force")} />
    </ActionDialog>
  );
}

export function UndeleteDialog({ deleted }: { deleted: DeletedVolume }) {
  // The consent is for one volume, and does not pass to the one with another name.
  const [edit, bind] = useEdit({ name: deleted.name, replaces: "" });
  const name = edit.name.trim();
  const other = useCluster().volumes.find((volume) => volume.name === name);
  const replaces = other !== undefined && other.id === edit.replaces ? other.id : null;

  const plan =
    other !== undefined && replaces === null
      ? { reason: "Enter another name, or replace the volume." }
      : planUndelete(deleted, { name, replaces });
  return (
    <ActionDialog
      title={`Undelete ${deleted.name}`}
      verb="Undelete"
      done={`Brought back ${name}.`}
      plan={plan}
      isSensitive
      isDestructive={replaces !== null}
    >
      <p>It has the data that {`${deleted.name} had on ${dateAndTime(deleted.deleted_at_ms)}`}.</p>
      <TextField label="Name" {...bind("name")} />
      {other !== undefined && (
        <Check
          label={`Replace the volume ${name}, and restart its task`}
          value={replaces !== null}
          onChange={(isChecked) => bind("replaces").onChange(isChecked ? other.id : "")}
        />
      )}
      {replaces !== null && (
        <Caution>
          All data of the volume {name} is replaced. <PresentData id={replaces} />
        </Caution>
      )}
    </ActionDialog>
  );
}

function restoring({ name }: Named) {
  return {
    title: `Restore ${name}`,
    verb: "Restore",
    done: (outcome: Outcome) => `Restored ${name} as it was on ${dateAndTime((outcome as RestoredVolume).at_ms)}.`,
    isSensitive: true,
    isDestructive: true,
  };
}

function Loss({ volume: { id, services }, ...force }: { volume: Restorable } & Bound<boolean>) {
  if (id === undefined) return null;
  return (
    <>
      {services.length > 0 && <Check label={`Restart the task of ${services.join(", ")}`} {...force} />}
      <Caution>
        The volume loses all that was written after that time, and until the restore has ended. <PresentData id={id} />
      </Caution>
    </>
  );
}

/** Says what the manager will do with the data of a volume that is replaced. */
function PresentData({ id }: { id: string }) {
  const kept_ms = useCluster().volumes.find((volume) => volume.id === id)?.kept_ms ?? 0;
  if (kept_ms === 0) return <strong>Its present data is deleted for good. To keep it, take a snapshot first.</strong>;
  return <>Its present data becomes a deleted volume, which you can bring back. That expires {relative(kept_ms, 0)}.</>;
}
