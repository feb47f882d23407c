/**
 * The log of a service or a task. It follows new lines, or shows a time range. A search covers all that the nodes keep.
 */

import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Action } from "../actions/modal";
import type { LogLine } from "../api/details";
import { setParams, useParam } from "../hooks/browser";
import { useLogRange } from "../hooks/log-range";
import { useStream } from "../hooks/stream";
import { LOG_LINES_MAX, LOG_TAIL_LINES_MAX } from "../limits";
import { apiPath, query } from "../logic/address";
import type { Entry } from "../logic/backlog";
import { printable, sentence, splitMatches } from "../logic/lines";
import { isWarning, matches, rangeCommand, type LogFilter } from "../logic/log-range";
import { command } from "../logic/plans";
import { count, moment, plural } from "../logic/units";
import { Caution, CommandFoot } from "./access";
import { Choice, Search } from "./controls";
import { LogDownloadDialog, RangeForm, REMOVED_TASKS, useRange } from "./log-range";
import { Card, Empty, Pending } from "./page";
import { StreamState } from "./stream-state";

/** The log scrolls with new lines while its end is at most this far away. */
const END_DISTANCE_PX = 40;

interface Props {
  /** A service, or the id of a task. */
  name: string;
  /** The number of tasks that share the buffer. */
  tasks: number;
}

export function Logs({ name, tasks }: Props) {
  const range = useRange();
  const filter = { ...range, search: useParam("search"), stream: useParam("stream") };
  // Another filter needs another stream, so it ends a pause.
  const selection = `${filter.stream} ${filter.search}`;
  const [paused, setPaused] = useState<string | null>(null);
  const isPaused = paused === selection;
  useLayoutEffect(() => setPaused(null), [selection]);
  const hasRange = range.since_ms !== null || range.until_ms !== null;

  function toggle(): void {
    setPaused(isPaused || hasRange ? null : selection);
    setParams({ since: "", until: "" });
  }

  const tools = (
    <>
      <Search label="Search the log" />
      <Choice label="Streams" param="stream" options={{ "": "All", stderr: "stderr" }} />
      <button type="button" onClick={toggle}>
        {isPaused || hasRange ? "Follow" : "Pause"}
      </button>
      <Action text="Download">
        <LogDownloadDialog name={name} filter={filter} />
      </Action>
    </>
  );
  return (
    <Card title="Log" tools={tools}>
      <RangeForm key={`${range.since_ms} ${range.until_ms}`} {...range} />
      {hasRange ? (
        <Past name={name} filter={filter} />
      ) : (
        <Live key={selection} name={name} tasks={tasks} filter={filter} isPaused={isPaused} />
      )}
    </Card>
  );
}

function Live({ name, tasks, filter, isPaused }: Props & { filter: LogFilter; isPaused: boolean }) {
  const share = Math.ceil(LOG_LINES_MAX / Math.max(1, tasks));
  const isFiltered = Boolean(filter.search?.trim() || filter.stream);
  const { entries, state } = useStream<LogLine>({
    path(since_ms) {
      const last = since_ms === null ? Math.min(share, LOG_TAIL_LINES_MAX) : LOG_LINES_MAX;
      const tail = isFiltered ? null : last;
      return `${apiPath("services", name)}/logs${query({ follow: "true", tail, since_ms })}`;
    },
    accepts: (line) => isWarning(line) || matches(line, filter),
    identify: (line) => `${line.task_id} ${line.at_ms} ${line.stream} ${line.text}`,
    capacity: LOG_LINES_MAX,
    isPaused,
  });

  return (
    <>
      <Lines entries={entries} search={filter.search ?? ""} isPaused={isPaused}>
        <Empty title={isFiltered ? "No line matches so far" : "No output yet"} />
      </Lines>
      <CommandFoot line={command("service", "logs", "--follow", name)} needs="deployer">
        <StreamState state={state} />
        {(entries.length === LOG_LINES_MAX || (!isFiltered && entries.length > 0)) && "the last "}
        {plural(entries.length, isFiltered ? "matching line" : "line")}
      </CommandFoot>
    </>
  );
}

function Past({ name, filter }: { name: string; filter: LogFilter }) {
  const { data, error } = useLogRange(name, filter);
  return (
    <>
      {data !== null && data.warnings.length > 0 && (
        <div class="card-body" role="alert">
          <Caution>This range is incomplete. {data.warnings.map(sentence).map(printable).join(" ")}</Caution>
        </div>
      )}
      <Lines entries={data?.entries ?? []} search={filter.search ?? ""} isPaused={false}>
        {data === null ? <Pending error={error} /> : <Empty title="No line in this range matches" />}
      </Lines>
      <CommandFoot line={rangeCommand(name, filter)} needs="deployer">
        {data !== null && data.total > data.entries.length && `the last ${count(data.entries.length)} of `}
        {data !== null && `${plural(data.total, "line")} in this range. ${REMOVED_TASKS}`}
      </CommandFoot>
    </>
  );
}

interface LinesProps {
  entries: readonly Entry<LogLine>[];
  search: string;
  isPaused: boolean;
  /** Shown while there are no entries. */
  children: ComponentChildren;
}

function Lines({ entries, search, isPaused, children }: LinesProps) {
  // Preact skips an element that it has rendered before, so a batch costs only its new lines.
  const rendered = useMemo(() => new WeakMap<LogLine, VNode>(), [search]);
  const lines = useMemo(
    () =>
      entries.map(({ key, line }) => {
        const element = rendered.get(line) ?? <Line key={key} line={line} search={search} />;
        rendered.set(line, element);
        return element;
      }),
    [entries, search],
  );

  const box = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    isAtEnd.current ||= !isPaused;
  }, [isPaused]);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [lines]);

  function noteScroll({ currentTarget }: { currentTarget: HTMLElement }): void {
    isAtEnd.current =
      currentTarget.scrollHeight - currentTarget.scrollTop - currentTarget.clientHeight < END_DISTANCE_PX;
  }

  return (
    <div ref={box} class="log" role="log" aria-live="off" aria-label="Log lines" tabIndex={0} onScroll={noteScroll}>
      {lines.length > 0 ? lines : children}
    </div>
  );
}

function Line({ line, search }: { line: LogLine; search: string }) {
  const parts = splitMatches(printable(line.text), search);
  return (
    <p data-stream={line.stream}>
      <time dateTime={new Date(line.at_ms).toISOString()}>{moment(line.at_ms, Date.now())}</time>{" "}
      <b title={`on ${line.node}`}>{line.task}</b>{" "}
      <span>{parts.map((part, index) => (index % 2 === 1 ? <mark key={index}>{part}</mark> : part))}</span>
    </p>
  );
}
