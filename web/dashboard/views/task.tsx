/**
 * One task: its explanation, facts and log.
 */

import type { Task } from "../api/details";
import { useCluster } from "../hooks/cluster";
import { usePoll } from "../hooks/poll";
import { apiPath } from "../logic/address";
import { printable } from "../logic/lines";
import { isLost, taskStatus } from "../logic/status";
import { Time } from "../parts/badge";
import { Why } from "../parts/diagnosis";
import { Logs } from "../parts/logs";
import { Card, Facts, Failure, Heading, Missing } from "../parts/page";
import { Link, pairs, Prose } from "../parts/text";

export function TaskView({ name }: { name: string }) {
  const { services, nodes } = useCluster();
  const { data: task, error } = usePoll<Task>(apiPath("tasks", name));
  if (error?.status === 404) return <Missing kind="task" name={name} />;

  // The heading keeps its place while the task loads, so that it keeps the focus.
  return (
    <>
      <Heading title={task?.name ?? "Task"} {...(task ? { status: taskStatus(task, nodes) } : {})} />
      <Failure error={error} />
      {task && <Why subject="task" name={task.id} />}
      {task && <Details task={task} />}
      {task && services.some((service) => service.name === task.service && service.is_own) && (
        <Logs key={task.id} name={task.id} tasks={1} />
      )}
    </>
  );
}

function Details({ task }: { task: Task }) {
  const { nodes } = useCluster();
  const facts = {
    Service: <Link section="services" name={task.service} />,
    Node: <Link section="nodes" name={task.node} />,
    State: (
      <span>
        {isLost(task, nodes) && "lost with its node; the last report was "}
        {task.is_sleeping === true && "sleeping; "}
        {task.destination !== undefined && `moving to ${task.destination}; `}
        {task.current_state} (<Time at_ms={task.since_ms} />)
        {task.desired_state !== task.current_state && `; the desired state is ${task.desired_state}`}
      </span>
    ),
    Health: task.health,
    Message: task.error && (
      <span>
        <Prose text={task.error} />
      </span>
    ),
    "Exit code": task.exit_code?.toString(),
    Backtrace: task.backtrace && <code>{printable(task.backtrace)}</code>,
    Image: <code>{task.image}</code>,
    Addresses: pairs(task.networks),
    ID: <code>{task.id}</code>,
  };
  return (
    <Card title="Details">
      <Facts facts={facts} />
    </Card>
  );
}
