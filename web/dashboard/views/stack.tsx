/**
 * One stack or preview: its map and services, its history and its previews.
 */

import type { Service } from "../api/types";
import { useCluster } from "../hooks/cluster";
import { usePreviews } from "../hooks/previews";
import { previewStatus } from "../logic/deployments";
import { serviceStatus, worst } from "../logic/status";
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
  const preview = previews.find(({ stack }) => stack === name);
  const services = cluster.services.filter(({ stack }) => stack === name);
  const exists = services.length > 0 || preview !== undefined || previews.some(({ origin }) => origin === name);
  if (!exists) return <Missing kind="stack" name={name} />;

  const names = new Set(services.map((service) => service.name));
  const isOwn = cluster.role === "administrator" || services.some(({ is_own }) => is_own);
  const tabs = {
    Services: (
      <>
        {preview && <PreviewCard preview={preview} />}
        <Services services={services} />
      </>
    ),
    History: <History stack={name} isOwn={isOwn} />,
    ...(preview ? {} : { Previews: <Previews origin={name} /> }),
  };
  return (
    <>
      <Heading
        title={name}
        status={preview ? previewStatus(preview) : worst(services.map((service) => serviceStatus(service, cluster)))}
        note={`${preview ? `preview of ${preview.origin} · ` : ""}${plural(services.length, "service")}`}
      />
      <Problems
        problems={cluster.problems.filter((problem) => problem.subject === "service" && names.has(problem.name))}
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
