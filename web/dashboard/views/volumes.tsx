/**
 * The list of volumes, and that of the deleted ones.
 */

import type { Volume, VolumeCopy } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { useWithoutPreviews } from "../hooks/previews";
import { contains } from "../logic/lines";
import { volumeStatus, wordStatus } from "../logic/status";
import { bytes, NONE, plural } from "../logic/units";
import { Badge } from "../parts/badge";
import { Search } from "../parts/controls";
import { Problems } from "../parts/diagnosis";
import { Empty, Heading, Tabs } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Link } from "../parts/text";
import { PreviewSwitch } from "./previews";
import { DeletedVolumes } from "./recovery";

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

export function VolumesView() {
  const { volumes, problems } = useCluster();
  const search = useParam("search");
  const found = useWithoutPreviews(volumes).filter((volume) =>
    contains([volume.name, ...copiesOf(volume).map(({ node }) => node)].join(" "), search),
  );

  const list = (
    <div class="card">
      {found.length > 0 ? (
        <PagedTable label="Volumes" columns={COLUMNS} rows={found} keyOf={({ id }) => id} />
      ) : (
        <Empty title={volumes.length === 0 ? "No volumes yet" : "No volume matches"}>
          A service gets one with <code>--mount source=NAME,target=/data</code>.
        </Empty>
      )}
    </div>
  );
  return (
    <>
      <Heading title="Volumes" note={plural(volumes.length, "volume")}>
        <Search label="Search volumes" />
        <PreviewSwitch />
      </Heading>
      <Problems problems={problems.filter(({ subject }) => subject === "volume")} />
      <Tabs tabs={{ Volumes: list, Deleted: <DeletedVolumes /> }} />
    </>
  );
}

export function used({ used_bytes = null, size_bytes }: Volume): string {
  if (used_bytes === null || size_bytes === null) return bytes(used_bytes);
  return `${bytes(used_bytes)} (${Math.floor((100 * used_bytes) / size_bytes)}%)`;
}

/** The API lists no copies for a volume that has only one. */
export function copiesOf({ node, copy_details, copies_in_sync }: Volume): VolumeCopy[] {
  if (copy_details.length > 0 || node === null) return copy_details;

  const state = copies_in_sync > 0 ? "leading" : "down";
  return [{ node, state, behind_since_ms: null, behind_bytes: null, repair_percent: null, problem: null }];
}
