/**
 * The page for a browser without a session. It says how to get a login link.
 */

import { useLayoutEffect } from "preact/hooks";
import type { Session } from "../api/session";
import { Alert, Brand } from "../parts/frame";
import { Command } from "../parts/text";

const TITLES = {
  new: "Log in from your terminal",
  "used-link": "This link was used, or has expired",
  ended: "Your session has ended",
  "logged-out": "You are logged out",
};

export function Login({ session }: { session: Exclude<Session, { kind: "active" }> }) {
  const title = session.kind === "none" ? TITLES[session.reason] : "Logging in…";
  useLayoutEffect(() => {
    document.title = `${title} · minicloud`;
  }, [title]);

  return (
    <main class="card login stack">
      <Brand />
      <h1>{title}</h1>
      {session.kind === "none" ? (
        <>
          <p>Run this command on a manager, or on a machine that is logged in to the cluster:</p>
          <Command line="minicloud dashboard" />
          <p class="muted">It opens a link that works once. The dashboard then has the same role as you.</p>
        </>
      ) : (
        session.isRetrying && (
          <Alert title="The cluster cannot check the link." text="This page keeps trying. See 'minicloud why'." />
        )
      )}
    </main>
  );
}
