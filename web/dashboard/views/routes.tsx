/**
 * The routes and their certificates, for all hosts or for one.
 */

import type { Certificate, Route } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { href } from "../logic/address";
import { contains } from "../logic/lines";
import { wordStatus } from "../logic/status";
import { NONE, plural } from "../logic/units";
import { Badge, Time } from "../parts/badge";
import { Search } from "../parts/controls";
import { Problems, Why } from "../parts/diagnosis";
import { Card, Empty, Heading, Missing } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Link, Prose, WebLink } from "../parts/text";

const ROUTE_COLUMNS: Column<Route>[] = [
  { title: "Route", cell: ({ host, path }) => <a href={href("routes", host)}>{host + (path === "/" ? "" : path)}</a> },
  { title: "Service", cell: ({ service }) => <Backend name={service} /> },
  { title: "Address", kind: "prose", cell: ({ url }) => (url === null ? NONE : <WebLink url={url} />) },
  { title: "Problem", kind: "prose", cell: ({ problem }) => problem && <Prose text={problem} /> },
];

const CERTIFICATE_COLUMNS: Column<Certificate>[] = [
  { title: "Certificate", cell: ({ name }) => name },
  { title: "State", cell: ({ status }) => <Badge {...wordStatus(status)} /> },
  { title: "Source", cell: ({ source }) => source },
  { title: "Expires", cell: ({ not_after_ms }) => <Time at_ms={not_after_ms} /> },
  { title: "Renewal", cell: ({ renew_at_ms }) => <Time at_ms={renew_at_ms} /> },
  { title: "Hosts", kind: "prose", cell: ({ hosts }) => hosts.join(", ") },
  { title: "Problem", kind: "prose", cell: ({ problem }) => problem && <Prose text={problem} /> },
];

function Backend({ name }: { name: string }) {
  const service = useCluster().services.find((other) => other.name === name);
  return (
    <>
      <Link section="services" name={name} />{" "}
      {service?.replicas_running === 0 && <Badge tone="problem" label="no tasks" />}
    </>
  );
}

export function RoutesView() {
  const { routes, certificates, problems } = useCluster();
  const search = useParam("search");

  return (
    <>
      <Heading
        title="Routes and certificates"
        note={`${plural(routes.length, "route")}, ${plural(certificates.length, "certificate")}`}
      >
        <Search label="Search hosts" />
      </Heading>
      <Problems problems={problems.filter(({ subject }) => subject === "route")} />
      <Tables
        routes={routes.filter(({ host, path, service }) => contains(`${host}${path} ${service}`, search))}
        certificates={certificates.filter(({ name, hosts }) => contains([name, ...hosts].join(" "), search))}
      />
    </>
  );
}

/** The name is a host, which a path can follow. */
export function RouteView({ name }: { name: string }) {
  const cluster = useCluster();
  const host = name.replace(/\/.*/, "");
  const routes = cluster.routes.filter((route) => route.host === host);
  if (routes.length === 0) return <Missing kind="route" name={name} />;

  const wildcard = host.replace(/^[^.]*/, "*");
  return (
    <>
      <Heading title={name} />
      <Why subject="route" name={name} />
      <Tables
        routes={routes}
        certificates={cluster.certificates.filter(({ hosts }) => hosts.includes(host) || hosts.includes(wildcard))}
      />
    </>
  );
}

function Tables({ routes, certificates }: { routes: Route[]; certificates: Certificate[] }) {
  return (
    <>
      <Card title="Routes">
        {routes.length > 0 ? (
          <PagedTable
            label="Routes"
            columns={ROUTE_COLUMNS}
            rows={routes}
            keyOf={({ host, path, service }) => `${host}${path} ${service}`}
          />
        ) : (
          <Empty title="No routes">
            A service gets one with <code>minicloud service update --route-add HOST SERVICE</code>.
          </Empty>
        )}
      </Card>
      <Card title="Certificates">
        {certificates.length > 0 ? (
          <PagedTable
            label="Certificates"
            param="certificates"
            columns={CERTIFICATE_COLUMNS}
            rows={certificates}
            keyOf={({ id, name }) => `${id} ${name}`}
          />
        ) : (
          <Empty title="No certificates" />
        )}
      </Card>
    </>
  );
}
