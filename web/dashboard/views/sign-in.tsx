/**
 * Single sign-on: the provider, the rules that give its people access, and who is signed in.
 */

import { RuleDialog, WithdrawDialog } from "../actions/access";
import { Action } from "../actions/modal";
import type { SignedIn, Sso, SsoRule } from "../api/access";
import { usePoll } from "../hooks/poll";
import { SLOW_POLL_INTERVAL_MS } from "../limits";
import { printable } from "../logic/lines";
import { command } from "../logic/plans";
import { planRuleRemoval, planSignOut } from "../logic/plans/access";
import { CommandFoot } from "../parts/access";
import { Time } from "../parts/badge";
import { Card, Empty, Facts, Pending } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { lists } from "../parts/text";

const RULE_COLUMNS: Column<SsoRule>[] = [
  { title: "Who", cell: ({ who }) => printable(who) },
  { title: "Role", cell: ({ grants }) => grants?.role ?? "none" },
  {
    title: "Grants",
    kind: "prose",
    cell: ({ grants, routes, previews }) =>
      lists({
        Stacks: grants?.stacks,
        Hosts: grants?.hosts,
        Ports: grants?.ports,
        Routes: routes,
        "Previews of": previews,
      }),
  },
  {
    title: "Actions",
    kind: "actions",
    cell(rule) {
      const subject = `the rule for ${printable(rule.who)}`;
      return (
        <>
          <Action text="Change" subject={subject}>
            <RuleDialog rule={rule} />
          </Action>
          <Action text="Remove" subject={subject}>
            <WithdrawDialog
              title={`Remove ${subject}`}
              verb="Remove"
              done={`Removed ${subject}.`}
              plan={planRuleRemoval(rule.who)}
            >
              These people lose what only this rule allows, at once. That includes you, if your role comes from it.
            </WithdrawDialog>
          </Action>
        </>
      );
    },
  },
];

const PEOPLE_COLUMNS: Column<SignedIn>[] = [
  { title: "Person", cell: ({ name }) => printable(name) },
  { title: "Expires", cell: ({ expires_at_ms }) => <Time at_ms={expires_at_ms} /> },
  { title: "Details", kind: "prose", cell: ({ groups, hosts }) => lists({ Groups: groups, "Signed in at": hosts }) },
  {
    title: "Actions",
    kind: "actions",
    cell({ name }) {
      const subject = `the sessions of ${printable(name)}`;
      return (
        <Action text="Revoke" subject={subject}>
          <WithdrawDialog
            title={`Revoke ${subject}`}
            verb="Revoke"
            done={`Revoked ${subject}.`}
            plan={planSignOut(name)}
          >
            All sessions of this person end at once. The person can sign in again while a rule and the provider allow
            it.
          </WithdrawDialog>
        </Action>
      );
    },
  },
];

export function SignIn() {
  const { data, error } = usePoll<Sso>("/v1/sso", SLOW_POLL_INTERVAL_MS);
  if (data === null) return <Pending error={error} />;

  const { issuer, client_id, redirect_url, rules, people } = data;
  const code = (text: string | null) => text && <code>{printable(text)}</code>;
  const add = (
    <Action text="New rule">
      <RuleDialog />
    </Action>
  );
  return (
    <>
      <Card title="Provider">
        {issuer ? (
          <Facts facts={{ Issuer: code(issuer), "Client ID": code(client_id), "Redirect URL": code(redirect_url) }} />
        ) : (
          <Empty title="Single sign-on is off">
            Turn it on with <code>minicloud sso set --issuer URL --client-id ID --client-secret-file FILE</code>.
          </Empty>
        )}
        <CommandFoot line={command("sso", "ls")} needs="administrator" />
      </Card>
      <Card title="Rules" tools={add}>
        {rules.length > 0 ? (
          <PagedTable label="Rules" columns={RULE_COLUMNS} rows={rules} keyOf={({ who }) => who} />
        ) : (
          <Empty title="No rules">Without a rule, nobody can sign in.</Empty>
        )}
      </Card>
      <Card title="Signed in">
        {people.length > 0 ? (
          <PagedTable label="People" param="people" columns={PEOPLE_COLUMNS} rows={people} keyOf={({ name }) => name} />
        ) : (
          <Empty title="Nobody is signed in" />
        )}
      </Card>
    </>
  );
}
