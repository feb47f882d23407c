/**
 * The confirmation of an action. It shows the command that does the same, sends the request, and reports the result.
 */

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { asApiError, change } from "../api/request";
import { refresh } from "../hooks/poll";
import { sentence } from "../logic/lines";
import type { Incomplete, Plan } from "../logic/plans";
import { Command, Prose } from "../parts/text";
import { notify } from "./notice";

interface Props {
  title: string;
  /** The text of the button that confirms. */
  verb: string;
  /** The notice after the cluster has accepted the change. */
  done: string;
  plan: Plan | Incomplete;
  onClose(): void;
  children: ComponentChildren;
}

export function ActionDialog({ title, verb, done, plan, onClose, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isSending, setSending] = useState(false);
  const [failure, setFailure] = useState<string | null>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);

  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    if (isSending || "reason" in plan) return;

    setSending(true);
    setFailure(null);
    try {
      const warnings = await change(plan);
      dialog.current?.close();
      notify([done, ...warnings.map(sentence)].join(" "));
    } catch (caught) {
      const error = asApiError(caught);
      const text =
        sentence(error.message) +
        (error.isTemporary ? " The change may have been made; check before you repeat it." : "");
      if (dialog.current?.open) setFailure(text);
      else notify(text);
    }
    setSending(false);
    refresh();
  }

  return (
    <dialog ref={dialog} class="card" aria-labelledby="dialog-title" onClose={onClose}>
      <form class="stack" onSubmit={submit}>
        <h2 id="dialog-title">{title}</h2>
        {children}
        <div class="field">
          <span>The same in a terminal</span>
          {"reason" in plan ? <p class="command muted">{plan.reason}</p> : <Command line={plan.command} />}
        </div>
        {failure !== null && (
          <p class="failure" role="alert">
            <Prose text={failure} />
          </p>
        )}
        <footer class="tools">
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" class="primary" aria-disabled={isSending || "reason" in plan}>
            {isSending ? "Sending…" : verb}
          </button>
        </footer>
      </form>
    </dialog>
  );
}
