/**
 * The differences between two versions of a stack, one row for each setting.
 */

import type { ServiceDifference } from "../api/deployments";
import { usePoll } from "../hooks/poll";
import { SLOW_POLL_INTERVAL_MS } from "../limits";
import { differenceRows, type DifferenceRow } from "../logic/deployments";
import { printable } from "../logic/lines";
import { Empty, Pending } from "./page";
import { Table, type Column } from "./table";

interface Props {
  path: string;
  /** The names of the versions before and after the change. */
  titles: [string, string];
  /** Whether the change leads from the newer version to the older one. */
  isRollback?: boolean;
}

export function Differences({ path, titles, isRollback }: Props) {
  const { data, error } = usePoll<ServiceDifference[]>(path, SLOW_POLL_INTERVAL_MS);
  if (data === null) return <Pending error={error} />;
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
  const rows = differenceRows(data).map((row) => (isRollback ? { ...row, from: row.to, to: row.from } : row));
  return <Table label="Differences" columns={columns} rows={rows} keyOf={(row) => `${row.service} ${row.setting}`} />;
}
