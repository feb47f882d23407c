/**
 * The tasks of the cluster, a service or a node. The manager searches them, and sends one page at a time.
 */

import { useLayoutEffect } from "preact/hooks";
import type { Task, TaskPage } from "../api/details";
import { setParams, useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { usePoll } from "../hooks/poll";
import { PAGE_ROWS } from "../limits";
import { href, query } from "../logic/address";
import { paging } from "../logic/paging";
import { taskStatus } from "../logic/status";
import { plural } from "../logic/units";
import { Badge, Time } from "../parts/badge";
import { Choice, Search } from "../parts/controls";
import { Card, Empty, Failure, Heading } from "../parts/page";
import { Pager, Table, type Column } from "../parts/table";
import { Link, Prose } from "../parts/text";

const COLUMNS: Column<Task>[] = [
  { title: "Task", cell: ({ id, name }) => <a href={href("tasks", id)}>{name}</a> },
  { title: "State", cell: (task) => <State task={task} /> },
  { title: "Node", cell: ({ node }) => <Link section="nodes" name={node} /> },
  { title: "Since", cell: ({ since_ms }) => <Time at_ms={since_ms} /> },
  { title: "Image", kind: "prose", cell: ({ image }) => image },
  { title: "Message", kind: "prose", cell: ({ error }) => error && <Prose text={error} /> },
];

function State({ task }: { task: Task }) {
  return <Badge {...taskStatus(task, useCluster().nodes)} />;
}

export function TasksView() {
  return (
    <>
      <Heading title="Tasks" />
      <Tasks />
    </>
  );
}

export function Tasks({ service, node }: { service?: string; node?: string }) {
  const search = useParam("search");
  const all = useParam("ended") === "yes" ? "true" : "";
  const wanted = useParam("page");
  const { offset } = paging(wanted, Infinity);
  const { data, error } = usePoll<TaskPage>(
    `/v1/overview/tasks${query({ service, node, search, all, offset, limit: PAGE_ROWS })}`,
  );
  const pages = paging(wanted, data?.total ?? 0);

  // The page in the address disappears when a service shrinks.
  useLayoutEffect(() => {
    if (data?.tasks.length === 0 && pages.offset < offset) setParams({ page: pages.page });
  }, [data]);

  const tools = (
    <>
      <Search label="Search tasks" />
      <Choice label="Which tasks" param="ended" options={{ "": "Current", yes: "With ended" }} />
    </>
  );
  return (
    <Card title={data === null ? "Loading…" : plural(data.total, "task")} tools={tools}>
      <Failure error={error} />
      {data?.total === 0 && <Empty title={search === "" ? "No tasks" : "No task matches"} />}
      {data !== null && data.total > 0 && (
        <Table label="Tasks" columns={COLUMNS} rows={data.tasks} keyOf={({ id }) => id} />
      )}
      <Pager {...pages} label="Tasks" param="page" />
    </Card>
  );
}
