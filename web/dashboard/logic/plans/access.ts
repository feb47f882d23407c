/**
 * The plans for users, and for the rules and sessions of single sign-on.
 */

import type { Grants } from "../../api/access";
import type { Role } from "../../api/types";
import { apiPath, query } from "../address";
import { durationText, parseDuration, parseList } from "../input";
import { command, operands, option, UNCHANGED, type Incomplete, type Plan } from "../plans";

/** The lists are as they were typed. Only a rule can have no role. */
export interface GrantsEdit {
  role: Role | "";
  stacks: string;
  hosts: string;
  ports: string;
}

export interface UserEdit extends GrantsEdit {
  name: string;
  /** A duration, `never`, or empty for no change. */
  expires: string;
  revoke: boolean;
  new_token: boolean;
}

export interface RuleEdit extends GrantsEdit {
  who: string;
  routes: string;
  previews: string;
}

const LISTS = [
  ["stacks", "--stack"],
  ["hosts", "--hosts"],
  ["ports", "--ports"],
] as const;
const INVALID_EXPIRY = { reason: "Enter an expiry such as 12h, 30d or never." };

export function grantsEdit(grants: Grants | null): GrantsEdit {
  const text = (list: readonly string[] = []) => list.join(", ");
  return {
    role: grants?.role ?? "",
    stacks: text(grants?.stacks),
    hosts: text(grants?.hosts),
    ports: text(grants?.ports),
  };
}

export function planUser(edit: UserEdit): Plan | Incomplete {
  const name = edit.name.trim();
  const expiry = expiryOf(edit.expires);
  if (name === "") return { reason: "Enter the name of the user." };
  if (expiry === null) return INVALID_EXPIRY;

  const grants = grantsOf(edit);
  return {
    method: "POST",
    path: "/v1/users",
    body: { name, grants, expires_in_ms: expiry.expires_in_ms || null },
    command: command("user", "create", ...grantOptions(grants), ...expiry.options, ...operands(name)),
  };
}

/** Sends only what differs from `before`, so that it does not undo what somebody else changes meanwhile. */
export function planUserUpdate(before: Grants, edit: UserEdit): Plan | Incomplete {
  const { name, revoke, new_token } = edit;
  const expiry = expiryOf(edit.expires);
  if (expiry === null) return INVALID_EXPIRY;

  const grants = grantsOf(edit);
  const role = grants.role === before.role ? null : grants.role;
  const lists = LISTS.filter(([list]) => grants[list].join() !== before[list].join());
  const options = [
    ...(role === null ? [] : ["--role", role]),
    ...lists.flatMap(([list, flag]) => option(flag, grants[list].join())),
    ...expiry.options,
    ...(revoke ? ["--revoke"] : []),
    ...(new_token ? ["--new-token"] : []),
  ];
  if (options.length === 0) return UNCHANGED;

  const changed = Object.fromEntries(lists.map(([list]) => [list, grants[list]]));
  return {
    method: "POST",
    path: `${apiPath("users", name)}/update`,
    body: { role, ...changed, expires_in_ms: expiry.expires_in_ms, revoke, new_token },
    command: command("user", "update", ...options, name),
  };
}

export function planUserRemoval(name: string): Plan {
  return { method: "DELETE", path: apiPath("users", name), command: command("user", "rm", name) };
}

export function planRule(edit: RuleEdit): Plan | Incomplete {
  const who = edit.who.trim();
  if (who === "") return { reason: "Enter an address, a domain or a group." };

  const grants = edit.role === "" ? null : grantsOf(edit);
  const [routes, previews] = [parseList(edit.routes), parseList(edit.previews)];
  const options = [
    ...(grants === null ? [] : grantOptions(grants)),
    ...listOption("--routes", routes),
    ...listOption("--previews", previews),
  ];
  if (options.length === 0) return { reason: "Allow a role, routes or previews." };

  const line = command("sso", "allow", ...options, ...operands(who));
  return { method: "POST", path: "/v1/sso/rules", body: { who, grants, routes, previews }, command: line };
}

export function planRuleRemoval(who: string): Plan {
  const line = command("sso", "rm", ...operands(who));
  return { method: "DELETE", path: `/v1/sso/rules${query({ name: who })}`, command: line };
}

export function planSignOut(name: string): Plan {
  const line = command("sso", "revoke", ...operands(name));
  return { method: "DELETE", path: `/v1/sso/sessions${query({ name })}`, command: line };
}

/** Only a deployer has lists. The form hides them for the other roles. */
function grantsOf(edit: GrantsEdit): Grants {
  const list = (text: string) => (edit.role === "deployer" ? parseList(text) : []);
  return { role: edit.role || "viewer", stacks: list(edit.stacks), hosts: list(edit.hosts), ports: list(edit.ports) };
}

function grantOptions(grants: Grants): string[] {
  return ["--role", grants.role, ...LISTS.flatMap(([list, flag]) => listOption(flag, grants[list]))];
}

function listOption(flag: string, values: readonly string[]): string[] {
  return values.length === 0 ? [] : option(flag, values.join());
}

function expiryOf(input: string): { expires_in_ms: number | null; options: string[] } | null {
  if (input.trim() === "") return { expires_in_ms: null, options: [] };
  if (input.trim() === "never") return { expires_in_ms: 0, options: ["--expires", "never"] };

  const expires_in_ms = parseDuration(input);
  return expires_in_ms === null ? null : { expires_in_ms, options: ["--expires", durationText(expires_in_ms)] };
}
