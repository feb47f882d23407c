/**
 * The list of volumes, and one volume with its copies and its backup.
 */

import type { VolumeDetail } from "../api/details";
import type { Volume, VolumeCopy } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { usePoll } from "../hooks/poll";
import { apiPath } from "../logic/address";
import { contains } from "../logic/lines";
import { volumeStatus, wordStatus } from "../logic/status";
import { bytes, NONE, plural } from "../logic/units";
import { Badge, Time } from "../parts/badge";
import { Search } from "../parts/controls";
import { Problems, Why } from "../parts/diagnosis";
import { Card, Empty, Facts, Failure, Heading, Missing } from "../parts/page";
import { PagedTable, Table, type Column } from "../parts/table";
import { Link, pairs } from "../parts/text";

const COLUMNS: Column<Volume>[] = [
  { title: "Volume", cell: ({ name }) => <Link section="volumes" name={name} />, order: ({ name }) => name },
  { title: "State", cell: (volume) => <Badge {...volumeStatus(volume)} /> },
  {
    title: "Copies",
    kind: "prose",
    cell: (volume) => (
      <span class="tools">
        {copiesOf(volume).map(({ node, state }) => (
          <Badge key={node} tone={wordStatus(state).tone} label={`${node}: ${state}`} />
        ))}
      </span>
    ),
  },
  {
    title: "In sync",
    kind: "number",
    cell: ({ node, copies, copies_in_sync }) => (node === null ? NONE : `${copies_in_sync}/${copies}`),
  },
  { title: "Used", kind: "number", cell: used, order: ({ used_bytes }) => used_bytes ?? null },
  {
    title: "Size limit",
    kind: "number",
    cell: ({ size_bytes }) => bytes(size_bytes),
    order: ({ size_bytes }) => size_bytes,
  },
];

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

export function VolumesView() {
  const { volumes, problems } = useCluster();
  const search = useParam("search");
  const found = volumes.filter((volume) =>
    contains([volume.name, ...copiesOf(volume).map(({ node }) => node)].join(" "), search),
  );

  return (
    <>
      <Heading title="Volumes" note={plural(volumes.length, "volume")}>
        <Search label="Search volumes" />
      </Heading>
      <Problems problems={problems.filter(({ subject }) => subject === "volume")} />
      <div class="card">
        {found.length > 0 ? (
          <PagedTable label="Volumes" columns={COLUMNS} rows={found} keyOf={({ id }) => id} />
        ) : (
          <Empty title={volumes.length === 0 ? "No volumes yet" : "No volume matches"}>
            A service gets one with <code>--mount source=NAME,target=/data</code>.
          </Empty>
        )}
      </div>
    </>
  );
}

export function VolumeView({ name }: { name: string }) {
  const volume = useCluster().volumes.find((other) => other.name === name);
  const { data, error } = usePoll<VolumeDetail>(apiPath("volumes", name));
  if (volume === undefined) return <Missing kind="volume" name={name} />;

  const copies = copiesOf(data !== null && error === null ? data : volume);
  return (
    <>
      <Heading title={name} status={volumeStatus(volume)} />
      <Why subject="volume" name={name} />
      <Failure error={error} />
      <Card title="Copies">
        {copies.length === 0 ? (
          <Empty title="No task has used this volume yet" />
        ) : (
          <Table label="Copies" columns={COPY_COLUMNS} rows={copies} keyOf={({ node }) => node} />
        )}
      </Card>
      {data && <Settings volume={data} space={used(volume)} />}
    </>
  );
}

function Settings({ volume, space }: { volume: VolumeDetail; space: string }) {
  const facts = {
    Services: volume.services.map((service) => <Link key={service} section="services" name={service} />),
    Used: space,
    "Size limit": volume.size_bytes !== null && bytes(volume.size_bytes),
    Copies: `${volume.copies}, of which a task needs ${volume.min_copies}`,
    "Spread over": volume.spread,
    Backup: volume.backup ? <code>{volume.backup.url}</code> : "none",
    "Last backup": volume.backup && <Time at_ms={volume.backup.saved_at_ms} />,
    "Backup problem": volume.backup?.problem,
    Labels: pairs(volume.labels),
    Created: <Time at_ms={volume.created_at_ms} />,
  };
  return (
    <Card title="Settings">
      <Facts facts={facts} />
    </Card>
  );
}

function used({ used_bytes = null, size_bytes }: Volume): string {
  if (used_bytes === null || size_bytes === null) return bytes(used_bytes);
  return `${bytes(used_bytes)} (${Math.floor((100 * used_bytes) / size_bytes)}%)`;
}

/** The API lists no copies for a volume that has only one. */
function copiesOf({ node, copy_details, copies_in_sync }: Volume): VolumeCopy[] {
  if (copy_details.length > 0 || node === null) return copy_details;

  const state = copies_in_sync > 0 ? "leading" : "down";
  return [{ node, state, behind_since_ms: null, behind_bytes: null, repair_percent: null, problem: null }];
}
