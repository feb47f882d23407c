/**
 * One stack or preview: its map and services, its history and its previews.
 */

import type { Service } from "../api/types";
import { useCluster } from "../hooks/cluster";
import { usePreviews } from "../hooks/previews";
import { previewStatus } from "../logic/deployments";
import { stackStatus } from "../logic/status";
import { plural } from "../logic/units";
import { CallMap } from "../map/map";
import { Problems } from "../parts/diagnosis";
import { Card, Empty, Heading, Missing, Tabs } from "../parts/page";
import { isRollingOut, Rollout } from "../parts/rollout";
import { History } from "./history";
import { PreviewCard, Previews } from "./previews";
import { ServiceTable } from "./services";

export function StackView({ name }: { name: string }) {
  const cluster = useCluster();
  const previews = usePreviews();
  const preview = previews.find((other) => other.stack === name);
  const services = cluster.services.filter((service) => service.stack === name);
  const stack = cluster.stacks.find((other) => other.name === name);
  const exists = services.length > 0 || stack || preview || previews.some(({ origin }) => origin === name);
  if (!exists) return <Missing kind="stack" name={name} />;

  const names = new Set(services.map((service) => service.name));
  const isOwn = stack?.is_own ?? false;
  const history = <History stack={name} isOwn={isOwn} />;
  const tabs = {
    Services: (
      <>
        {preview && <PreviewCard preview={preview} />}
        {services.length === 0 && stack && !preview ? history : <Services services={services} />}
      </>
    ),
    History: history,
    ...(preview ? {} : { Previews: <Previews origin={name} /> }),
  };
  return (
    <>
      <Heading
        title={name}
        status={preview ? previewStatus(preview) : stackStatus(name, cluster)}
        note={`${preview ? `preview of ${preview.origin} · ` : ""}${plural(services.length, "service")}`}
      />
      <Problems
        problems={cluster.problems.filter((problem) =>
          problem.subject === "stack"
            ? problem.name === name
            : problem.subject === "service" && names.has(problem.name),
        )}
      />
      {services.filter(isRollingOut).map((service) => (
        <Rollout key={service.id} service={service} />
      ))}
      <Tabs tabs={tabs} />
    </>
  );
}

function Services({ services }: { services: Service[] }) {
  return (
    <>
      {services.length > 0 && <CallMap services={services} />}
      <Card title="Services">
        {services.length > 0 ? <ServiceTable services={services} /> : <Empty title="No services" />}
      </Card>
    </>
  );
}
