/**
 * The dialogs for users, and for the rules and sessions of single sign-on.
 */

import type { ComponentChildren } from "preact";
import type { ChangedUser, SsoRule, User } from "../api/access";
import type { Outcome } from "../api/request";
import { useEdit, type Bind } from "../hooks/edit";
import { command, type Plan } from "../logic/plans";
import {
  grantsEdit,
  planRule,
  planUser,
  planUserUpdate,
  type GrantsEdit,
  type RuleEdit,
  type UserEdit,
} from "../logic/plans/access";
import { ROLES } from "../logic/status";
import { Caution } from "../parts/access";
import { Check, SelectField, TextField } from "../parts/fields";
import { Command } from "../parts/text";
import { ActionDialog } from "./dialog";
import { Buttons, Modal, openDialog } from "./modal";

const ADMINISTRATOR = { needs: "administrator", isSensitive: true } as const;
const ROLE_OPTIONS = ROLES.map((role) => [role, role] as const);
const NEW_USER: UserEdit = {
  ...grantsEdit(null),
  role: "viewer",
  name: "",
  expires: "",
  revoke: false,
  new_token: false,
};

export function NewUserDialog() {
  const [edit, bind] = useEdit(NEW_USER);
  const done = `Created ${edit.name}.`;
  return (
    <ActionDialog
      {...ADMINISTRATOR}
      title="New user"
      verb="Create"
      done={done}
      plan={planUser(edit)}
      onDone={showToken}
    >
      <TextField label="Name" {...bind("name")} />
      <SelectField label="Role" options={ROLE_OPTIONS} {...bind("role")} />
      {edit.role === "deployer" && <DeployerFields bind={bind} />}
      <TextField label="Expires after" placeholder="never, 12h or 30d" {...bind("expires")} />
    </ActionDialog>
  );
}

export function UserDialog({ user: { name, grants } }: { user: User }) {
  const [edit, bind] = useEdit<UserEdit>({ ...NEW_USER, ...grantsEdit(grants), name });
  const plan = planUserUpdate(grants, edit);
  return (
    <ActionDialog
      {...ADMINISTRATOR}
      title={`Change ${name}`}
      verb="Change"
      done={`Changed ${name}.`}
      plan={plan}
      onDone={showToken}
    >
      <SelectField label="Role" options={ROLE_OPTIONS} {...bind("role")} />
      {edit.role === "deployer" && <DeployerFields bind={bind} />}
      <TextField label="Expires after" placeholder="unchanged; 12h, 30d or never" {...bind("expires")} />
      <Check label="End all logins and sessions of this user" {...bind("revoke")} />
      <Check label="Create a new login token; an unused one becomes invalid" {...bind("new_token")} />
    </ActionDialog>
  );
}

/** Without a rule, the dialog creates one. */
export function RuleDialog({ rule }: { rule?: SsoRule }) {
  const [edit, bind] = useEdit<RuleEdit>({
    ...grantsEdit(rule?.grants ?? null),
    who: rule?.who ?? "",
    routes: rule?.routes.join(", ") ?? "",
    previews: rule?.previews.join(", ") ?? "",
  });
  const title = rule ? `Change the rule for ${rule.who}` : "New rule";
  return (
    <ActionDialog
      {...ADMINISTRATOR}
      title={title}
      verb="Save"
      done={`Saved the rule for ${edit.who}.`}
      plan={planRule(edit)}
    >
      {!rule && <TextField label="Who" placeholder="ADDRESS, *@DOMAIN or group:NAME" {...bind("who")} />}
      <SelectField<RuleEdit["role"]>
        label="Role in the dashboard"
        options={[["", "none"], ...ROLE_OPTIONS]}
        {...bind("role")}
      />
      {edit.role === "deployer" && <DeployerFields bind={bind} />}
      <TextField label="Private routes to visit" placeholder="HOST[/PATH], …" {...bind("routes")} />
      <TextField label="Previews to visit" placeholder="STACK, …" {...bind("previews")} />
      {!rule && <p class="muted">The rule replaces an earlier one for the same people.</p>}
    </ActionDialog>
  );
}

/** Takes access away. The children say what is lost. */
export function WithdrawDialog({
  children,
  ...action
}: {
  title: string;
  verb: string;
  done: string;
  plan: Plan;
  children: ComponentChildren;
}) {
  return (
    <ActionDialog {...ADMINISTRATOR} {...action} isDestructive>
      <Caution>{children}</Caution>
    </ActionDialog>
  );
}

function DeployerFields({ bind }: { bind: Bind<GrantsEdit> }) {
  return (
    <>
      <TextField label="Stacks" placeholder="shop, blog:previews" {...bind("stacks")} />
      <div class="fields">
        <TextField label="Hosts for its routes" placeholder="shop.example.com" {...bind("hosts")} />
        <TextField label="Ports to publish" placeholder="8000, 9000-9099" {...bind("ports")} />
      </div>
    </>
  );
}

function showToken(outcome: Outcome): void {
  const { user, token, address } = outcome as ChangedUser;
  if (!token) return;

  openDialog(
    <Modal title={`Login of ${user.name}`}>
      <p>Pass this command on. It works once, and the dashboard cannot show it again.</p>
      <Command line={command("login", token, address)} />
      <Buttons close="Close" />
    </Modal>,
  );
}
