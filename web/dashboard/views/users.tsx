/**
 * Who may use the cluster: its users, and the people who sign in at a provider.
 */

import { NewUserDialog, UserDialog, WithdrawDialog } from "../actions/access";
import { Action } from "../actions/modal";
import type { User } from "../api/access";
import { useParam } from "../hooks/browser";
import { usePoll } from "../hooks/poll";
import { SLOW_POLL_INTERVAL_MS } from "../limits";
import { contains } from "../logic/lines";
import { command } from "../logic/plans";
import { planUserRemoval } from "../logic/plans/access";
import { count, plural } from "../logic/units";
import { CommandFoot, Guarded } from "../parts/access";
import { Time } from "../parts/badge";
import { Search } from "../parts/controls";
import { Card, Empty, Heading, Pending, Tabs } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { lists } from "../parts/text";
import { SignIn } from "./sign-in";

const COLUMNS: Column<User>[] = [
  { title: "User", cell: ({ name }) => name },
  { title: "Role", cell: ({ grants }) => grants.role },
  { title: "Logins", cell: ({ logins, has_token }) => count(logins) + (has_token ? ", token unused" : "") },
  {
    title: "Expires",
    cell: ({ expires_at_ms }) => (expires_at_ms === null ? "never" : <Time at_ms={expires_at_ms} />),
  },
  {
    title: "Grants",
    kind: "prose",
    cell: ({ grants: { stacks, hosts, ports }, founded_stacks }) =>
      lists({ Stacks: stacks, "Founded stacks": founded_stacks, Hosts: hosts, Ports: ports }),
  },
  {
    title: "Actions",
    kind: "actions",
    cell: (user) => (
      <>
        <Action text="Change" subject={user.name}>
          <UserDialog user={user} />
        </Action>
        <Action text="Remove" subject={user.name}>
          <WithdrawDialog
            title={`Remove ${user.name}`}
            verb="Remove"
            done={`Removed ${user.name}.`}
            plan={planUserRemoval(user.name)}
          >
            All logins and sessions of {user.name} end at once. A new user with this name inherits nothing. The stacks
            keep running.
          </WithdrawDialog>
        </Action>
      </>
    ),
  },
];

export function UsersView() {
  return (
    <>
      <Heading title="Users" />
      <Guarded needs="administrator">
        <Tabs tabs={{ Users: <Users />, "Sign-in": <SignIn /> }} />
      </Guarded>
    </>
  );
}

function Users() {
  const search = useParam("search");
  const { data, error } = usePoll<User[]>("/v1/users", SLOW_POLL_INTERVAL_MS);
  if (data === null) return <Pending error={error} />;

  const found = data.filter(({ name, grants }) => contains([name, grants.role, ...grants.stacks].join(" "), search));
  const tools = (
    <>
      <Search label="Search users" />
      <Action text="New user">
        <NewUserDialog />
      </Action>
    </>
  );
  return (
    <Card title={plural(data.length, "user")} tools={tools}>
      {found.length > 0 ? (
        <PagedTable label="Users" columns={COLUMNS} rows={found} keyOf={({ name }) => name} />
      ) : (
        <Empty title={data.length === 0 ? "No users yet" : "No user matches"}>
          A user is a person or a program that runs commands from another machine.
        </Empty>
      )}
      <CommandFoot line={command("user", "ls")} needs="administrator" />
    </Card>
  );
}
