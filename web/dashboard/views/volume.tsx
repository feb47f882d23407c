/**
 * One volume: its copies and settings, its files, its snapshots and its backup.
 */

import type { Snapshot } from "../api/data";
import type { VolumeDetail } from "../api/details";
import type { Volume, VolumeCopy } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { usePoll } from "../hooks/poll";
import { apiPath } from "../logic/address";
import { volumeStatus, wordStatus } from "../logic/status";
import { bytes, NONE } from "../logic/units";
import { Guarded } from "../parts/access";
import { Badge, Time } from "../parts/badge";
import { Why } from "../parts/diagnosis";
import { Card, Empty, Facts, Failure, Heading, Missing, Pending, Tabs } from "../parts/page";
import { Table, type Column } from "../parts/table";
import { Link, pairs } from "../parts/text";
import { Files } from "./files";
import { Backup, Snapshots } from "./recovery";
import { copiesOf, used } from "./volumes";

const COPY_COLUMNS: Column<VolumeCopy>[] = [
  { title: "Node", cell: ({ node }) => <Link section="nodes" name={node} /> },
  { title: "State", cell: ({ state }) => <Badge {...wordStatus(state)} /> },
  { title: "Behind since", cell: ({ behind_since_ms }) => <Time at_ms={behind_since_ms} /> },
  { title: "Unconfirmed", kind: "number", cell: ({ behind_bytes }) => bytes(behind_bytes) },
  {
    title: "Repaired",
    kind: "number",
    cell: ({ repair_percent }) => (repair_percent === null ? NONE : `${repair_percent}%`),
  },
  { title: "Problem", kind: "prose", cell: ({ problem }) => problem },
];

export function VolumeView({ name }: { name: string }) {
  const { volumes, services } = useCluster();
  const volume = volumes.find((other) => other.name === name);
  const { data, error } = usePoll<VolumeDetail>(apiPath("volumes", name));
  if (volume === undefined) return <RemovedVolume name={name} />;

  const users = services.filter((service) => data?.services.includes(service.name));
  const database = users.find(({ is_database, replicas_running }) => is_database && replicas_running > 0);
  const isOwn = volume.is_own === true;
  const files = (
    <Guarded needs="deployer">
      <Files volume={name} database={database?.name} />
    </Guarded>
  );
  const tabs = {
    Details: (
      <>
        <Copies volume={data !== null && error === null ? data : volume} />
        {data && <Settings volume={data} space={used(volume)} />}
      </>
    ),
    ...(isOwn ? { Files: data && files } : {}),
    Snapshots: data && <Snapshots volume={data} isOwn={isOwn} />,
    Backup: data && <Backup volume={data} isOwn={isOwn} />,
  };
  return (
    <>
      <Heading title={name} status={volumeStatus(volume)} />
      <Why subject="volume" name={name} />
      <Failure error={error} />
      <Tabs tabs={tabs} />
    </>
  );
}

/** The snapshots of a volume outlive it. */
function RemovedVolume({ name }: { name: string }) {
  const { data, error } = usePoll<Snapshot[]>("/v1/snapshots");
  const snapshot = useParam("snapshot");
  if (data === null) return <Pending error={error} />;

  const own = data.filter(({ volume }) => volume === name);
  if (own.length === 0) return <Missing kind="volume" name={name} />;

  const isOwn = own.some(({ is_foreign }) => !is_foreign);
  const files = (
    <Guarded needs="deployer">
      <Files volume={name} />
    </Guarded>
  );
  const tabs = {
    Snapshots: <Snapshots volume={{ name, services: [] }} isOwn={isOwn} />,
    ...(isOwn && snapshot !== "" ? { Files: files } : {}),
  };
  return (
    <>
      <Heading title={name} status={wordStatus("removed")} note="Restore a snapshot to create this volume again." />
      <Tabs tabs={tabs} />
    </>
  );
}

function Copies({ volume }: { volume: Volume }) {
  const copies = copiesOf(volume);
  return (
    <Card title="Copies">
      {copies.length === 0 ? (
        <Empty title="No task has used this volume yet" />
      ) : (
        <Table label="Copies" columns={COPY_COLUMNS} rows={copies} keyOf={({ node }) => node} />
      )}
    </Card>
  );
}

function Settings({ volume, space }: { volume: VolumeDetail; space: string }) {
  const facts = {
    Services: volume.services.map((service) => <Link key={service} section="services" name={service} />),
    Used: space,
    "Size limit": volume.size_bytes !== null && bytes(volume.size_bytes),
    Copies: `${volume.copies}, of which a task needs ${volume.min_copies}`,
    "Spread over": volume.spread,
    Labels: pairs(volume.labels),
    Created: <Time at_ms={volume.created_at_ms} />,
  };
  return (
    <Card title="Settings">
      <Facts facts={facts} />
    </Card>
  );
}
