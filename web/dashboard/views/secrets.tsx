/**
 * The list of secrets, and the secrets of one service. The manager never returns their contents.
 */

import { Action } from "../actions/modal";
import { AddSecretDialog, ChangeSecretDialog, NewSecretDialog, RemoveSecretDialog } from "../actions/secrets";
import type { Secret } from "../api/data";
import type { SecretUse, ServiceDetail } from "../api/details";
import type { Service } from "../api/types";
import { useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { usePoll } from "../hooks/poll";
import { useWithoutPreviews } from "../hooks/previews";
import { SLOW_POLL_INTERVAL_MS } from "../limits";
import { apiPath, href } from "../logic/address";
import { contains, printable } from "../logic/lines";
import { command } from "../logic/plans";
import { bytes, plural } from "../logic/units";
import { CommandFoot, Guarded } from "../parts/access";
import { Time } from "../parts/badge";
import { Search } from "../parts/controls";
import { Card, Empty, Heading, Pending } from "../parts/page";
import { PagedTable, Table, type Column } from "../parts/table";
import { Link, pairs } from "../parts/text";
import { PreviewSwitch } from "./previews";

const COLUMNS: Column<Secret>[] = [
  { title: "Secret", cell: ({ name }) => name, order: ({ name }) => name },
  { title: "Services", kind: "name", cell: ({ name }) => <Users secret={name} /> },
  { title: "Created", cell: ({ created_at_ms }) => <Time at_ms={created_at_ms} /> },
  { title: "Size", kind: "number", cell: ({ size_bytes }) => bytes(size_bytes) },
  {
    title: "Labels",
    kind: "prose",
    cell: ({ labels }) => Object.keys(labels).length > 0 && <span class="lines">{pairs(labels)}</span>,
  },
];

export function SecretsView() {
  return (
    <>
      <Heading title="Secrets" note="To change a secret, open the service that uses it." />
      <Guarded needs="deployer">
        <Secrets />
      </Guarded>
    </>
  );
}

function Secrets() {
  const search = useParam("search");
  const { data, error } = usePoll<Secret[]>("/v1/secrets", SLOW_POLL_INTERVAL_MS);
  const found = useWithoutPreviews(data ?? []).filter(({ name }) => contains(name, search));
  if (data === null) return <Pending error={error} />;

  const tools = (
    <>
      <Search label="Search secrets" />
      <PreviewSwitch />
      <Action text="New secret">
        <NewSecretDialog />
      </Action>
    </>
  );
  return (
    <Card title={plural(found.length, "secret")} tools={tools}>
      {found.length > 0 ? (
        <PagedTable label="Secrets" columns={COLUMNS} rows={found} keyOf={({ id }) => id} />
      ) : (
        <Empty title={data.length === 0 ? "No secrets yet" : "No secret matches"} />
      )}
      <CommandFoot line={command("secret", "ls")} needs="deployer" />
    </Card>
  );
}

function Users({ secret }: { secret: string }) {
  const users = useCluster().services.filter(({ secrets }) => secrets.includes(secret));
  return (
    <span class="lines">
      {users.length === 0 ? "none" : users.map(({ name }) => <Link key={name} section="services" name={name} />)}
    </span>
  );
}

export function ServiceSecrets({ service }: { service: Service }) {
  const { data, error } = usePoll<ServiceDetail>(apiPath("services", service.name));
  if (data === null) return <Pending error={error} />;

  const uses = data.spec.task.secrets ?? [];
  const columns: Column<SecretUse>[] = [
    { title: "Secret", cell: ({ name }) => name },
    { title: "Path in the task", kind: "prose", cell: ({ target }) => <code>{printable(target)}</code> },
    {
      title: "Actions",
      kind: "actions",
      cell: (use) => (
        <>
          <Action text="Change" subject={use.name}>
            <ChangeSecretDialog service={service} use={use} />
          </Action>
          <Action text="Remove" subject={`${use.name} from ${use.target}`}>
            <RemoveSecretDialog service={service} use={use} />
          </Action>
        </>
      ),
    },
  ];
  const add = (
    <Action text="Add a secret">
      <AddSecretDialog service={service} />
    </Action>
  );
  return (
    <Card title="Secrets" tools={add}>
      {uses.length > 0 ? (
        <Table label="Secrets" columns={columns} rows={uses} keyOf={({ target }) => target} />
      ) : (
        <Empty title="This service has no secrets">
          Create one in the <a href={href("secrets")}>list of secrets</a>, and add it here.
        </Empty>
      )}
    </Card>
  );
}
