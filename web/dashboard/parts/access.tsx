/**
 * Says what an action or a view needs: its role, and a session that is not restricted. The manager enforces both.
 */

import type { ComponentChildren } from "preact";
import type { Role } from "../api/types";
import { useCluster } from "../hooks/cluster";
import { sentence } from "../logic/lines";
import type { Incomplete } from "../logic/plans";
import { hasRole } from "../logic/status";
import { Icon } from "./icon";
import { Empty } from "./page";
import { Command, CommandText, Prose } from "./text";

/** Renders its children only if the session may use them, so that they send no request that would be refused. */
export function Guarded({ needs, children }: { needs: Role; children: ComponentChildren }) {
  const { role, restriction } = useCluster();
  if (hasRole(role, needs)) return restriction === undefined ? <>{children}</> : <Restriction />;

  return (
    <div class="card">
      <Empty title={`This view needs the role ${needs}`}>Your role is {role}.</Empty>
    </div>
  );
}

export function Restriction() {
  const { restriction = "" } = useCluster();
  return (
    <Caution>
      <Prose text={sentence(restriction)} />
    </Caution>
  );
}

export function Caution({ children }: { children: ComponentChildren }) {
  return (
    <div class="caution">
      <Icon name="warning" />
      <p>{children}</p>
    </div>
  );
}

export function SameCommand({ plan, needs }: { plan: { command: string } | Incomplete; needs: Role }) {
  return (
    <div class="field">
      <span class="bar">
        The same in a terminal <small>Role: {needs}</small>
      </span>
      {"reason" in plan ? <p class="command muted">{plan.reason}</p> : <Command line={plan.command} />}
    </div>
  );
}

/** The last row of a card: the command that shows the same, and its role. The children come first. */
export function CommandFoot({ line, needs, children }: { line: string; needs: Role; children?: ComponentChildren }) {
  return (
    <p class="card-foot">
      {children}
      <span class="same">
        <CommandText line={line} /> <span>Role: {needs}</span>
      </span>
    </p>
  );
}
