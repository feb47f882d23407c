/**
 * The one open dialog, and the buttons that open it. A dialog outlives its button, whose row can disappear.
 */

import type { ComponentChildren, Ref, VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { createStore, useStore } from "../hooks/store";

const current = createStore<{ key: number; dialog: VNode } | null>(null);
let nextKey = 0;

export function openDialog(dialog: VNode): void {
  current.set({ key: nextKey++, dialog });
}

export function useIsDialogOpen(): boolean {
  return useStore(current) !== null;
}

/** `subject` tells screen readers which row the button belongs to. The child is the dialog. */
export function Action({ text, subject, children }: { text: string; subject?: string; children: VNode }) {
  const label = subject === undefined ? undefined : `${text} ${subject}`;
  return (
    <button type="button" aria-haspopup="dialog" aria-label={label} onClick={() => openDialog(children)}>
      {text}
    </button>
  );
}

/** Shows the open dialog, and closes it when the view goes away. */
export function OpenDialog() {
  const open = useStore(current);
  useLayoutEffect(() => () => current.set(null), []);
  return open && <Keyed key={open.key} dialog={open.dialog} />;
}

export function Modal({ title, form, onSubmit, children }: ModalProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const own = useRef(current.get());
  useLayoutEffect(() => dialog.current?.showModal(), []);

  // The event comes late, when the next dialog can already be open.
  const onClose = () => current.get() === own.current && current.set(null);
  function submit(event: Event): void {
    event.preventDefault();
    onSubmit?.();
  }

  return (
    <dialog ref={dialog} class="card" aria-labelledby="dialog-title" onClose={onClose}>
      <form ref={form ?? null} class="stack" onSubmit={submit}>
        <h2 id="dialog-title">{title}</h2>
        {children}
      </form>
    </dialog>
  );
}

/** The last row of a dialog. Its first button closes the dialog. */
export function Buttons({ close, children }: { close: "Cancel" | "Close"; children?: ComponentChildren }) {
  return (
    <footer class="tools">
      <button type="button" onClick={(event) => event.currentTarget.closest("dialog")?.close()}>
        {close}
      </button>
      {children}
    </footer>
  );
}

interface ModalProps {
  title: string;
  form?: Ref<HTMLFormElement>;
  onSubmit?(): void;
  children: ComponentChildren;
}

function Keyed({ dialog }: { dialog: VNode }) {
  return dialog;
}
