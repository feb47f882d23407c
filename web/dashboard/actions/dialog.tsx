/**
 * The confirmation of an action. It shows the role and the command that does the same, sends the request, and reports
 * the result.
 *
 * A request that was sent cannot be taken back. The dialog then offers Close in place of Cancel, and `Notice` shows
 * that the action goes on.
 */

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { asApiError, change, type Outcome } from "../api/request";
import type { Role } from "../api/types";
import { useCluster } from "../hooks/cluster";
import { refresh } from "../hooks/poll";
import { sentence } from "../logic/lines";
import type { Download, Incomplete, Plan } from "../logic/plans";
import { Restriction, SameCommand } from "../parts/access";
import { Prose } from "../parts/text";
import { Buttons, Modal } from "./modal";
import { notify, notifyFailure } from "./notice";
import { runOnce, useRunning } from "./running";

interface Frame {
  title: string;
  /** The default is a deployer. */
  needs?: Role;
  /** Whether the manager refuses the action to a restricted session. */
  isSensitive?: boolean;
  children: ComponentChildren;
}

export interface ActionProps extends Frame {
  /** The text of the button that confirms. */
  verb: string;
  /** The notice after the cluster has accepted the change. */
  done: string | ((outcome: Outcome) => string);
  plan: Plan | Incomplete;
  /** Whether the action removes or replaces something. */
  isDestructive?: boolean;
  onDone?(outcome: Outcome): void;
}

export function ActionDialog({ done, plan, onDone, ...frame }: ActionProps) {
  async function perform(): Promise<void> {
    if ("reason" in plan) return;

    try {
      const first = await change(plan);
      const outcome = plan.next ? await change(plan.next(first)) : first;
      const text = typeof done === "string" ? done : done(outcome);
      notify([text, ...(outcome.warnings ?? []).map(sentence)].join(" "));
      onDone?.(outcome);
    } finally {
      refresh();
    }
  }

  const doubt = " The change may have been made; check before you repeat it.";
  return <Confirmation {...frame} plan={plan} busy="Sending…" whileBusy="Close" doubt={doubt} perform={perform} />;
}

/** Closing the dialog ends the download. */
export function DownloadDialog({
  plan,
  download,
  ...frame
}: Frame & { plan: Download; download(plan: Download, signal: AbortSignal): Promise<void> }) {
  const [ending] = useState(() => new AbortController());
  useEffect(() => () => ending.abort(), [ending]);

  const perform = () =>
    download(plan, ending.signal).catch((error: unknown) => {
      if (!ending.signal.aborted) throw error;
    });
  return (
    <Confirmation
      {...frame}
      plan={plan}
      verb="Download"
      busy="Downloading…"
      whileBusy="Cancel"
      doubt=""
      perform={perform}
    />
  );
}

interface ConfirmationProps extends Frame, Pick<ActionProps, "verb" | "isDestructive"> {
  plan: { command: string } | Incomplete;
  busy: string;
  /** What closing the dialog does to the action. */
  whileBusy: "Cancel" | "Close";
  /** Follows a failure that leaves the result unknown. */
  doubt: string;
  perform(): Promise<void>;
}

function Confirmation(props: ConfirmationProps) {
  const { title, verb, busy, doubt, plan, perform, needs = "deployer", isSensitive, isDestructive, children } = props;
  const { restriction } = useCluster();
  const form = useRef<HTMLFormElement>(null);
  const isSending = useRunning().includes(title);
  const isDone = useRef(false);
  const [failure, setFailure] = useState<string | null>(null);

  async function submit(): Promise<void> {
    if (isDone.current || "reason" in plan) return;

    const dialog = form.current?.closest("dialog");
    setFailure(null);
    try {
      await perform();
      isDone.current = true;
      dialog?.close();
    } catch (caught) {
      const error = asApiError(caught);
      const text = sentence(error.message) + (error.isTemporary ? doubt : "");
      if (dialog?.open && dialog.isConnected) setFailure(text);
      else notifyFailure(`${title}: ${text}`);
    }
  }

  if (isSensitive && restriction !== undefined) {
    return (
      <Modal title={title}>
        <Restriction />
        <Buttons close="Close" />
      </Modal>
    );
  }
  return (
    <Modal title={title} form={form} onSubmit={() => runOnce(title, submit)}>
      {children}
      <SameCommand plan={plan} needs={needs} />
      {failure !== null && (
        <p class="failure" role="alert">
          <Prose text={failure} />
        </p>
      )}
      <Buttons close={isSending ? props.whileBusy : "Cancel"}>
        <button
          type="submit"
          class={isDestructive ? "primary danger" : "primary"}
          aria-disabled={isSending || "reason" in plan}
        >
          {isSending ? busy : verb}
        </button>
      </Buttons>
    </Modal>
  );
}
