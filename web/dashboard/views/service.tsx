/**
 * One service: its explanation, rollout, load, tasks, log, events, settings, secrets and SQL console.
 */

import type { VNode } from "preact";
import { Action } from "../actions/modal";
import { ServiceActions } from "../actions/service";
import { LimitsDialog, RoutesDialog, UpdateDialog } from "../actions/update";
import type { ServiceDetail } from "../api/details";
import type { Service } from "../api/types";
import { Graphs } from "../graphs/graphs";
import { useCluster } from "../hooks/cluster";
import { usePoll } from "../hooks/poll";
import { apiPath } from "../logic/address";
import { printable, sentence } from "../logic/lines";
import { serviceStatus } from "../logic/status";
import { bytes, count, cpu, errorShare, figure, latency, plural } from "../logic/units";
import { CallMap } from "../map/map";
import { Guarded } from "../parts/access";
import { Time } from "../parts/badge";
import { Why } from "../parts/diagnosis";
import { Logs } from "../parts/logs";
import { Card, Facts, Failure, Figure, Heading, Missing, Tabs } from "../parts/page";
import { Rollout } from "../parts/rollout";
import { Link, pairs, Prose, WebLink } from "../parts/text";
import { Events } from "./events";
import { Runs } from "./runs";
import { ServiceSecrets } from "./secrets";
import { SqlConsole } from "./sql";
import { Tasks } from "./tasks";

export function ServiceView({ name }: { name: string }) {
  const cluster = useCluster();
  const service = cluster.services.find((other) => other.name === name);
  if (service === undefined) return <Missing kind="service" name={name} />;

  const guarded = (view: VNode) => <Guarded needs="deployer">{view}</Guarded>;
  const tabs = {
    ...(service.schedule === undefined ? {} : { Runs: <Runs job={name} /> }),
    Load: <Load service={service} />,
    Tasks: <Tasks service={name} />,
    ...(service.is_own ? { Logs: <Logs name={name} tasks={service.replicas_running} /> } : {}),
    Events: <Events service={name} />,
    Settings: <Settings service={service} />,
    ...(service.is_own ? { Secrets: guarded(<ServiceSecrets service={service} />) } : {}),
    ...(service.is_own && service.is_database ? { SQL: guarded(<SqlConsole key={service.id} service={name} />) } : {}),
  };
  return (
    <>
      <Heading
        title={name}
        status={serviceStatus(service, cluster)}
        note={`${service.mode.replace("-", " ")} · image ${service.image}`}
      >
        <ServiceActions service={service} />
      </Heading>
      <Why subject="service" name={name} />
      <Rollout service={service} />
      <Tabs tabs={tabs} />
    </>
  );
}

function Load({ service }: { service: Service }) {
  const { traffic, job } = service;
  return (
    <>
      <dl class="figures">
        <Figure
          title={job ? "Tasks completed" : "Tasks running"}
          value={count(job?.completed ?? service.replicas_running)}
          of={count(job?.total ?? service.replicas_desired)}
        >
          {plural(service.requests_queued, "request")} queued
          {service.tasks_sleeping > 0 && `, ${count(service.tasks_sleeping)} sleeping`}
        </Figure>
        <Figure title="Requests per second" value={figure(traffic.requests_per_second)}>
          {traffic.errors_per_second === 0 ? "no errors" : <strong class="failing">{errorShare(traffic)} fail</strong>}
        </Figure>
        <Figure title="Mean latency" value={latency(traffic.latency_ms)}>
          {traffic.latency_p95_ms === null ? "no requests" : `95% within ${latency(traffic.latency_p95_ms)}`}
        </Figure>
        <Figure title="Memory" value={bytes(service.memory_bytes)}>
          and {cpu(service.cores_used)} of a core
        </Figure>
      </dl>
      <CallMap services={[service]} />
      <Graphs service={service.name} />
    </>
  );
}

function Settings({ service }: { service: Service }) {
  const { data, error } = usePoll<ServiceDetail>(apiPath("services", service.name));
  if (data === null) return <Failure error={error} />;

  const { image, args, env, mounts, constraints, concurrency, resources, settings } = data.spec.task;
  const { autoscale, schedule } = service;
  const lines = (texts: string[]) => texts.map((text, index) => <code key={index}>{printable(text)}</code>);
  const facts = {
    Stack: service.stack && <Link section="stacks" name={service.stack} />,
    Image: lines([image.name, image.digest]),
    Arguments: lines(args),
    Environment: pairs(env),
    Labels: pairs(data.spec.labels),
    "Published ports": lines(
      service.ports.map(({ published, target, protocol }) => `${published}:${target}/${protocol}`),
    ),
    Routes: data.urls.map((url) => <WebLink key={url} url={url} />),
    "Route warnings": (data.route_warnings ?? []).map((text) => (
      <span key={text}>
        <Prose text={sentence(text)} />
      </span>
    )),
    "Route options": lines((data.spec.routes ?? []).filter((route) => route.includes(","))),
    Networks: lines(data.vips.map(({ network, address }) => `${network} ${address ?? ""}`)),
    Mounts: lines(mounts.map(({ source, target, read_only }) => `${source}:${target}${read_only ? ":ro" : ""}`)),
    Constraints: lines(constraints),
    Instances: settings?.instances && `${settings.instances} per task`,
    "Concurrent requests": concurrency && `${count(concurrency)} per task`,
    Autoscaling: autoscale && `${count(autoscale.min)} to ${plural(autoscale.max, "task")}`,
    "Idle timeout": settings?.idle_timeout_ms && latency(settings.idle_timeout_ms),
    Schedule: schedule && lines([`${schedule.settings.expression} (${schedule.settings.timezone ?? "UTC"})`]),
    "Memory limit": resources.limit_memory_bytes > 0 && bytes(resources.limit_memory_bytes),
    "CPU limit": resources.limit_cpu_millis > 0 && `${cpu(resources.limit_cpu_millis / 1000)} of a core`,
    "Reserved memory": resources.reserve_memory_bytes > 0 && bytes(resources.reserve_memory_bytes),
    "Reserved CPU": resources.reserve_cpu_millis > 0 && `${cpu(resources.reserve_cpu_millis / 1000)} of a core`,
    Created: <Time at_ms={data.created_at_ms} />,
    Changed: <Time at_ms={data.updated_at_ms} />,
    ID: <code>{service.id}</code>,
  };
  const tools = service.is_own && (
    <>
      <Action text="Change variables">
        <UpdateDialog service={service} />
      </Action>
      <Action text="Change routes">
        <RoutesDialog service={service} />
      </Action>
      <Action text="Change limits">
        <LimitsDialog service={service} />
      </Action>
    </>
  );
  return (
    <Card title="Settings" tools={tools}>
      <Facts facts={facts} />
    </Card>
  );
}
