/**
 * What brings earlier data back: the snapshots and the backup of a volume, and the deleted volumes.
 */

import { Action } from "../actions/modal";
import {
  RestoreBackupDialog,
  RestoreSnapshotDialog,
  SnapshotDialog,
  UndeleteDialog,
  type Restorable,
} from "../actions/volume";
import type { DeletedVolume, Snapshot } from "../api/data";
import type { VolumeDetail } from "../api/details";
import { useParam } from "../hooks/browser";
import { usePoll } from "../hooks/poll";
import { href } from "../logic/address";
import { contains, sentence } from "../logic/lines";
import { command } from "../logic/plans";
import { backupStart } from "../logic/plans/volumes";
import { snapshotStatus } from "../logic/status";
import { dateAndTime, plural } from "../logic/units";
import { CommandFoot } from "../parts/access";
import { Badge, Time } from "../parts/badge";
import { Card, Empty, Facts, Pending } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Link, Prose } from "../parts/text";

interface Props {
  volume: VolumeDetail;
  isOwn: boolean;
}

export function Snapshots({ volume, isOwn }: { volume: Restorable; isOwn: boolean }) {
  const { data, error } = usePoll<Snapshot[]>("/v1/snapshots");
  if (data === null) return <Pending error={error} />;

  const snapshots = data.filter((one) => one.volume === volume.name).sort((a, b) => b.created_at_ms - a.created_at_ms);
  const columns: Column<Snapshot>[] = [
    { title: "Snapshot", cell: ({ name }) => name.slice(name.indexOf("@") + 1) },
    { title: "State", cell: (snapshot) => <Badge {...snapshotStatus(snapshot)} /> },
    { title: "Taken", cell: ({ created_at_ms }) => <Time at_ms={created_at_ms} /> },
    { title: "In sync", kind: "number", cell: ({ copies, copies_in_sync }) => `${copies_in_sync}/${copies}` },
    {
      title: "Actions",
      kind: "actions",
      cell: (snapshot) =>
        isOwn &&
        snapshot.is_complete && (
          <>
            <a
              class="button"
              aria-label={`Files of ${snapshot.name}`}
              href={href("volumes", volume.name, { tab: "files", snapshot: snapshot.name })}
            >
              Files
            </a>
            <Action text="Restore" subject={snapshot.name}>
              <RestoreSnapshotDialog volume={volume} snapshot={snapshot} />
            </Action>
          </>
        ),
    },
  ];
  const take = isOwn && volume.id !== undefined && (
    <Action text="Take a snapshot">
      <SnapshotDialog volume={{ id: volume.id, name: volume.name }} />
    </Action>
  );
  return (
    <Card title="Snapshots" tools={take}>
      {snapshots.length > 0 ? (
        <PagedTable label="Snapshots" columns={columns} rows={snapshots} keyOf={({ id }) => id} />
      ) : (
        <Empty title="No snapshots yet" />
      )}
      <CommandFoot line={command("volume", "snapshot", "ls", volume.name)} needs="viewer" />
    </Card>
  );
}

export function Backup({ volume, isOwn }: Props) {
  const { backup, name } = volume;
  if (!backup) {
    return (
      <Card title="Backup">
        <Empty title="This volume has no backup">
          It gets one with <code>{command("volume", "update", "--backup", "s3://BUCKET/PATH", name)}</code>.
        </Empty>
      </Card>
    );
  }

  const facts = {
    Bucket: <code>{backup.url}</code>,
    "Last saved": <Time at_ms={backup.saved_at_ms} />,
    "Reaches back to": backup.oldest_ms !== null && dateAndTime(backupStart(backup.oldest_ms)),
    "Upload of all data": backup.upload_percent !== null && `${backup.upload_percent}%`,
    Problem: backup.problem && (
      <span class="failing">
        <Prose text={sentence(backup.problem)} />
      </span>
    ),
  };
  const restore = isOwn && (
    <Action text="Restore">
      <RestoreBackupDialog volume={volume} />
    </Action>
  );
  return (
    <Card title="Backup" tools={restore}>
      <Facts facts={facts} />
      <CommandFoot line={command("volume", "inspect", name)} needs="viewer" />
    </Card>
  );
}

export function DeletedVolumes() {
  const snapshots = usePoll<Snapshot[]>("/v1/snapshots").data ?? [];
  const search = useParam("search");
  const { data, error } = usePoll<DeletedVolume[]>("/v1/deleted-volumes");
  if (data === null) return <Pending error={error} />;

  const found = data.filter(({ name }) => contains(name, search)).sort((a, b) => b.deleted_at_ms - a.deleted_at_ms);
  const columns: Column<DeletedVolume>[] = [
    {
      title: "Volume",
      cell: ({ id, name }) => (
        <>
          {name}
          <small>{id}</small>
        </>
      ),
    },
    { title: "Node", cell: ({ node }) => <Link section="nodes" name={node} /> },
    { title: "Deleted", cell: ({ deleted_at_ms }) => dateAndTime(deleted_at_ms) },
    { title: "Expires", cell: ({ expires_at_ms }) => <Time at_ms={expires_at_ms} /> },
    {
      title: "Snapshots",
      kind: "prose",
      cell({ name }) {
        const { length } = snapshots.filter(({ volume }) => volume === name);
        return length > 0 && <a href={href("volumes", name, { tab: "snapshots" })}>{plural(length, "snapshot")}</a>;
      },
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (deleted) =>
        !deleted.is_foreign && (
          <Action text="Undelete" subject={deleted.name}>
            <UndeleteDialog deleted={deleted} />
          </Action>
        ),
    },
  ];
  return (
    <Card title="Deleted volumes" note="they expire earlier if a disk is full">
      {found.length > 0 ? (
        <PagedTable label="Deleted volumes" columns={columns} rows={found} keyOf={({ id }) => id} />
      ) : (
        <Empty title={data.length === 0 ? "No deleted volumes" : "No deleted volume matches"}>
          The data that a removal or a restore takes away stays here for a while.
        </Empty>
      )}
      <CommandFoot line={command("volume", "ls", "--deleted")} needs="viewer" />
    </Card>
  );
}
