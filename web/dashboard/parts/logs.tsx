/**
 * The log of a service or a task. It follows new lines and searches the lines that it has, or it shows a time range.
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
import { printable, splitMatches } from "../logic/lines";
import { matches, rangeCommand, type LogFilter } from "../logic/log-range";
import { command } from "../logic/plans";
import { count, moment, plural } from "../logic/units";
import { CommandFoot } from "./access";
import { Choice, Search } from "./controls";
import { LogDownloadDialog, RangeForm, useRange } from "./log-range";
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
  const [isPaused, setPaused] = useState(false);
  const hasRange = range.since_ms !== null || range.until_ms !== null;

  function toggle(): void {
    setPaused(!isPaused && !hasRange);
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
        <LogDownloadDialog name={name} range={range} />
      </Action>
    </>
  );
  return (
    <Card title="Log" tools={tools}>
      <RangeForm key={`${range.since_ms} ${range.until_ms}`} {...range} />
      {hasRange ? (
        <Past name={name} filter={filter} />
      ) : (
        <Live name={name} tasks={tasks} filter={filter} isPaused={isPaused} />
      )}
    </Card>
  );
}

function Live({ name, tasks, filter, isPaused }: Props & { filter: LogFilter; isPaused: boolean }) {
  const share = Math.ceil(LOG_LINES_MAX / Math.max(1, tasks));
  const { entries, state } = useStream<LogLine>({
    path(since_ms) {
      const tail = since_ms === null ? Math.min(share, LOG_TAIL_LINES_MAX) : LOG_LINES_MAX;
      return `${apiPath("services", name)}/logs${query({ follow: "true", tail, since_ms })}`;
    },
    identify: (line) => `${line.task_id} ${line.at_ms} ${line.stream} ${line.text}`,
    capacity: LOG_LINES_MAX,
    isPaused,
  });
  const found = useMemo(
    () => entries.filter(({ line }) => matches(line, filter)),
    [entries, filter.search, filter.stream],
  );

  return (
    <>
      <Lines entries={found} search={filter.search ?? ""} isPaused={isPaused}>
        <Empty title={entries.length === 0 ? "No output yet" : "No line matches"} />
      </Lines>
      <CommandFoot line={command("service", "logs", "--follow", name)} needs="deployer">
        <StreamState state={state} />
        {found.length < entries.length && `${count(found.length)} of `}
        {entries.length === LOG_LINES_MAX && "the last "}
        {plural(entries.length, "line")}
      </CommandFoot>
    </>
  );
}

function Past({ name, filter }: { name: string; filter: LogFilter }) {
  const { data, error } = useLogRange(name, filter);
  return (
    <>
      <Lines entries={data?.entries ?? []} search={filter.search ?? ""} isPaused={false}>
        {data === null ? <Pending error={error} /> : <Empty title="No line in this range matches" />}
      </Lines>
      <CommandFoot line={rangeCommand(name, filter)} needs="deployer">
        {data !== null && data.total > data.entries.length && `the last ${count(data.entries.length)} of `}
        {data !== null && `${plural(data.total, "line")} in this range`}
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
