/**
 * The time range of a log: its fields, which keep it in the address, and its download.
 */

import { DownloadDialog } from "../actions/dialog";
import { notifyFailure } from "../actions/notice";
import { downloadLog } from "../api/download";
import { setParams, useParam } from "../hooks/browser";
import { useEdit } from "../hooks/edit";
import { refresh } from "../hooks/poll";
import { localText, parseTime, utcText } from "../logic/input";
import { parseRange, planLogDownload, type LogFilter, type Range } from "../logic/log-range";
import type { Download } from "../logic/plans";
import { dateAndTime } from "../logic/units";
import { TimeField } from "./fields";

/** The cluster forgets the tasks that scaling removes, and all but the last ones that have ended. */
export const REMOVED_TASKS = "Tasks that the cluster no longer lists, as after scaling down, have no log.";

export function useRange(): Range {
  return { since_ms: parseTime(useParam("since")), until_ms: parseTime(useParam("until")) };
}

/** The address has the times in UTC, so that a link means the same range everywhere. */
export function RangeForm({ since_ms, until_ms }: Range) {
  const shown = (at_ms: number | null) => (at_ms === null ? "" : localText(at_ms));
  const [edit, bind] = useEdit({ since: shown(since_ms), until: shown(until_ms) });
  const range = parseRange(edit);

  function submit(event: Event): void {
    event.preventDefault();
    if ("reason" in range) return;

    const [since, until] = [range.since_ms, range.until_ms].map((at_ms) => (at_ms === null ? "" : utcText(at_ms)));
    setParams({ since, until });
    refresh();
  }

  return (
    <form class="range tools" onSubmit={submit}>
      <TimeField label="From" {...bind("since")} />
      <TimeField label="Until" {...bind("until")} />
      <button type="submit" aria-disabled={"reason" in range}>
        Show this range
      </button>
      {"reason" in range && (
        <span class="failing" role="alert">
          {range.reason}
        </span>
      )}
    </form>
  );
}

export function LogDownloadDialog({ name, filter }: { name: string; filter: LogFilter }) {
  const { since_ms, until_ms, search = "", stream } = filter;
  const plan = planLogDownload(name, filter);

  async function download(file: Download, signal: AbortSignal): Promise<void> {
    const warnings = await downloadLog(file, filter, signal);
    if (warnings.length > 0) notifyFailure(`${file.fileName} is incomplete: ${warnings.join("; ")}.`);
  }
  return (
    <DownloadDialog title={`Download ${plan.fileName}`} plan={plan} download={download}>
      <p>
        The file has all lines {stream === "stderr" && "of stderr "}that the nodes keep
        {search.trim() !== "" && ` and that contain “${search.trim()}”`}
        {since_ms !== null && `, from ${dateAndTime(since_ms)}`}
        {until_ms !== null && `, until ${dateAndTime(until_ms)}`}. {REMOVED_TASKS}
      </p>
    </DownloadDialog>
  );
}
