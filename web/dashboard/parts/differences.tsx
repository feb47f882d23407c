/**
 * The differences between two versions of a stack, one row for each setting.
 */

import type { ServiceDifference } from "../api/deployments";
import { usePoll } from "../hooks/poll";
import { differenceRows, type DifferenceRow } from "../logic/deployments";
import { printable } from "../logic/lines";
import { Empty, Pending } from "./page";
import { Table, type Column } from "./table";

interface Props {
  path: string;
  /** The names of the versions before and after the change. */
  titles: [string, string];
}

export function Differences({ path, titles }: Props) {
  const { data, error } = usePoll<ServiceDifference[]>(path);
  if (data === null || error !== null) return <Pending error={error} />;
  if (data.length === 0) return <Empty title="No differences" />;

  const columns: Column<DifferenceRow>[] = [
    {
      title: "Setting",
      cell: ({ service, setting }) => (
        <>
          {printable(setting) || service}
          <small>{setting === "" ? "the whole service" : service}</small>
        </>
      ),
    },
    { title: titles[0], kind: "prose", cell: ({ from }) => <code class="value old">{printable(from)}</code> },
    { title: titles[1], kind: "prose", cell: ({ to }) => <code class="value new">{printable(to)}</code> },
  ];
  const rows = differenceRows(data);
  return <Table label="Differences" columns={columns} rows={rows} keyOf={(row) => `${row.service} ${row.setting}`} />;
}
