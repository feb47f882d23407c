/**
 * The deployments of a stack, the newest first, and the differences between them.
 */

import { Action } from "../actions/modal";
import { CancelDialog, StackRollbackDialog } from "../actions/stack";
import type { Deployment, DeploymentFailure } from "../api/deployments";
import { setParams, useParam } from "../hooks/browser";
import { usePoll } from "../hooks/poll";
import { apiPath, href } from "../logic/address";
import { deploymentCause, RESULTS, shortCommit } from "../logic/deployments";
import { printable } from "../logic/lines";
import { command } from "../logic/plans";
import { comparison } from "../logic/plans/stacks";
import { CommandFoot } from "../parts/access";
import { Badge, Time } from "../parts/badge";
import { Differences } from "../parts/differences";
import { SelectField } from "../parts/fields";
import { Card, Empty, Pending } from "../parts/page";
import { Table, type Column } from "../parts/table";
import { Prose } from "../parts/text";

const DIFFERENCES_ID = "differences";

export function History({ stack, isOwn }: { stack: string; isOwn: boolean }) {
  const { data, error } = usePoll<Deployment[]>(`${apiPath("stacks", stack)}/deployments`);
  if (data === null) return <Pending error={error} />;

  const deployments = data.toSorted((a, b) => b.number - a.number);
  const succeeded = deployments.filter(({ state }) => state === "succeeded").map(({ number }) => String(number));
  const newest = deployments[0]?.number ?? 0;
  const columns: Column<Deployment>[] = [
    {
      title: "Deployment",
      cell: (deployment) => (
        <>
          {deployment.number}
          <small>{deploymentCause(deployment)}</small>
        </>
      ),
    },
    { title: "Result", cell: ({ state }) => <Badge {...RESULTS[state]} /> },
    { title: "Started", cell: ({ started_at_ms }) => <Time at_ms={started_at_ms} /> },
    { title: "By", kind: "name", cell: ({ origin }) => printable(origin.user) || null },
    { title: "Commit", kind: "prose", cell: ({ origin }) => origin.commit && <Commit commit={origin.commit} /> },
    { title: "Notes", kind: "prose", cell: notes },
    { title: "Actions", kind: "actions", cell: (deployment) => isOwn && actions(stack, deployment, newest) },
  ];
  return (
    <>
      <Card title="Deployments">
        {deployments.length > 0 ? (
          <Table label="Deployments" columns={columns} rows={deployments} keyOf={({ id }) => id} />
        ) : (
          <Empty title="No deployments yet">
            <code>minicloud deploy</code> and <code>minicloud stack deploy</code> keep a history.
          </Empty>
        )}
        <CommandFoot line={command("stack", "history", stack)} needs="viewer" />
      </Card>
      {isOwn && succeeded.length > 0 && <Comparison stack={stack} numbers={succeeded} />}
    </>
  );
}

export function Commit({ commit }: { commit: string }) {
  return <code>{printable(shortCommit(commit))}</code>;
}

export function Causes({ failure: { causes, leftovers, log } }: { failure: DeploymentFailure }) {
  return (
    <>
      {[...causes, ...leftovers].map((text, index) => (
        <p key={index}>
          <Prose text={text} />
        </p>
      ))}
      {log.length > 0 && (
        <details>
          <summary>Last lines of the log</summary>
          <code class="value">{log.map(printable).join("\n")}</code>
        </details>
      )}
    </>
  );
}

function notes({ failure, snapshots }: Deployment) {
  const taken = snapshots.filter(({ name }) => name !== null);
  if (failure === null && taken.length === 0) return null;

  return (
    <>
      {failure && <Causes failure={failure} />}
      {taken.map(({ volume, name }) => (
        <p key={volume}>
          Snapshot <a href={href("volumes", volume, { tab: "snapshots" })}>{name}</a>
        </p>
      ))}
    </>
  );
}

function actions(stack: string, deployment: Deployment, newest: number) {
  const { number, state } = deployment;
  if (state === "running" || state === "taking_back") {
    return (
      <Action text="Cancel" subject={`deployment ${number}`}>
        <CancelDialog stack={stack} deployment={deployment} />
      </Action>
    );
  }
  if (state !== "succeeded") return null;

  function showChanges(): void {
    setParams({ from: "", to: number });
    document.getElementById(DIFFERENCES_ID)?.focus();
  }
  return (
    <>
      <button type="button" aria-label={`Changes of deployment ${number}`} onClick={showChanges}>
        Changes
      </button>
      <Action text="Roll back" subject={`to deployment ${number}`}>
        <StackRollbackDialog stack={stack} deployment={deployment} newest={newest} />
      </Action>
    </>
  );
}

/** `numbers` are those of the deployments that succeeded, the newest first. No others can be compared. */
function Comparison({ stack, numbers }: { stack: string; numbers: string[] }) {
  const [from = "", to = ""] = [useParam("from"), useParam("to")].map((text) => (numbers.includes(text) ? text : ""));
  const { path, command: line } = comparison(stack, from, to);
  const older = from === "" ? "Before" : `Deployment ${from}`;

  const options = numbers.map((number) => [number, `deployment ${number}`] as const);
  const tools = (
    <>
      <SelectField
        label="Compare"
        value={to}
        options={[["", "the services now"], ...options]}
        onChange={(value) => setParams({ from: "", to: value })}
      />
      {to !== "" && (
        <SelectField
          label="with"
          value={from}
          options={[["", "what it has replaced"], ...options.filter(([number]) => number !== to)]}
          onChange={(value) => setParams({ from: value })}
        />
      )}
    </>
  );
  return (
    <div id={DIFFERENCES_ID} tabIndex={-1}>
      <Card title="Differences" note={to === "" ? "what the next deploy would undo" : ""} tools={tools}>
        <Differences key={path} path={path} titles={to === "" ? ["Last deploy", "Now"] : [older, `Deployment ${to}`]} />
        <CommandFoot line={line} needs="deployer" />
      </Card>
    </div>
  );
}
