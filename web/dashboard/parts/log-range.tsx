/**
 * The time range of a log: its fields, which keep it in the address, and its download.
 */

import { DownloadDialog } from "../actions/dialog";
import { downloadLog } from "../api/download";
import { setParams, useParam } from "../hooks/browser";
import { useEdit } from "../hooks/edit";
import { localText, parseTime, utcText } from "../logic/input";
import { planLogDownload, type Range } from "../logic/log-range";
import { dateAndTime } from "../logic/units";
import { TimeField } from "./fields";

export function useRange(): Range {
  return { since_ms: parseTime(useParam("since")), until_ms: parseTime(useParam("until")) };
}

/** The address has the times in UTC, so that a link means the same range everywhere. */
export function RangeForm({ since_ms, until_ms }: Range) {
  const shown = (at_ms: number | null) => (at_ms === null ? "" : localText(at_ms));
  const [edit, bind] = useEdit({ since: shown(since_ms), until: shown(until_ms) });

  function submit(event: Event): void {
    event.preventDefault();
    const [since, until] = [edit.since, edit.until]
      .map(parseTime)
      .map((at_ms) => (at_ms === null ? "" : utcText(at_ms)));
    setParams({ since, until });
  }

  return (
    <form class="range tools" onSubmit={submit}>
      <TimeField label="From" {...bind("since")} />
      <TimeField label="Until" {...bind("until")} />
      <button type="submit">Show this range</button>
    </form>
  );
}

export function LogDownloadDialog({ name, range }: { name: string; range: Range }) {
  const { since_ms, until_ms } = range;
  const plan = planLogDownload(name, range);
  return (
    <DownloadDialog
      title={`Download ${plan.fileName}`}
      plan={plan}
      download={(file, signal) => downloadLog(file, range, signal)}
    >
      <p>
        The file has all lines that the nodes keep
        {since_ms !== null && `, from ${dateAndTime(since_ms)}`}
        {until_ms !== null && `, until ${dateAndTime(until_ms)}`}. The search does not apply to it.
      </p>
    </DownloadDialog>
  );
}
