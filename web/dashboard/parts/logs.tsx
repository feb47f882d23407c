/**
 * The log of a service or a task. It follows new lines, and searches the lines that it has.
 */

import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { LogLine } from "../api/details";
import { useParam } from "../hooks/browser";
import { useStream } from "../hooks/stream";
import { LOG_LINES_MAX, LOG_TAIL_LINES_MAX } from "../limits";
import { apiPath, query } from "../logic/address";
import { contains, printable, splitMatches } from "../logic/lines";
import { command } from "../logic/plans";
import { count, plural, timeOfDay } from "../logic/units";
import { Choice, Search } from "./controls";
import { Card, Empty } from "./page";
import { StreamState } from "./stream-state";

/** The log scrolls with new lines while its end is at most this far away. */
const END_DISTANCE_PX = 40;

/** `name` is a service or the id of a task. `tasks` is the number of tasks that share the buffer. */
export function Logs({ name, tasks }: { name: string; tasks: number }) {
  const search = useParam("search");
  const stream = useParam("stream");
  const [isPaused, setPaused] = useState(false);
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

  // Preact skips an element that it has rendered before, so a batch costs only its new lines.
  const rendered = useMemo(() => new WeakMap<LogLine, VNode>(), [search]);
  const lines = useMemo(() => {
    const found = entries.filter(
      ({ line }) => (stream !== "stderr" || line.stream === stream) && contains(`${line.task} ${line.text}`, search),
    );
    return found.map(({ key, line }) => {
      const element = rendered.get(line) ?? <Line key={key} line={line} search={search} />;
      rendered.set(line, element);
      return element;
    });
  }, [entries, search, stream]);

  const box = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [lines]);

  function noteScroll({ currentTarget }: { currentTarget: HTMLElement }): void {
    isAtEnd.current =
      currentTarget.scrollHeight - currentTarget.scrollTop - currentTarget.clientHeight < END_DISTANCE_PX;
  }

  function toggle(): void {
    isAtEnd.current ||= isPaused;
    setPaused(!isPaused);
  }

  const tools = (
    <>
      <Search label="Search the log" />
      <Choice label="Streams" param="stream" options={{ "": "All", stderr: "stderr" }} />
      <button type="button" onClick={toggle}>
        {isPaused ? "Follow" : "Pause"}
      </button>
    </>
  );
  return (
    <Card title="Log" tools={tools}>
      <div ref={box} class="log" role="log" aria-live="off" aria-label="Log lines" tabIndex={0} onScroll={noteScroll}>
        {lines.length > 0 ? lines : <Empty title={entries.length === 0 ? "No output yet" : "No line matches"} />}
      </div>
      <p class="card-foot">
        <StreamState state={state} />
        {lines.length < entries.length && `${count(lines.length)} of `}
        {entries.length === LOG_LINES_MAX && "the last "}
        {plural(entries.length, "line")}
        <code>{command("service", "logs", "--follow", name)}</code>
      </p>
    </Card>
  );
}

function Line({ line, search }: { line: LogLine; search: string }) {
  const parts = splitMatches(printable(line.text), search);
  return (
    <p data-stream={line.stream}>
      <time dateTime={new Date(line.at_ms).toISOString()}>{timeOfDay(line.at_ms)}</time>{" "}
      <b title={`on ${line.node}`}>{line.task}</b>{" "}
      <span>{parts.map((part, index) => (index % 2 === 1 ? <mark key={index}>{part}</mark> : part))}</span>
    </p>
  );
}
