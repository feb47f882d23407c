/**
 * The page for a browser without a session. It offers the sign-in, and says how to get a login link.
 */

import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { signInUrl, type Session } from "../api/session";
import { Alert, Brand } from "../parts/frame";
import { Command } from "../parts/text";

const TITLES = {
  new: "Log in from your terminal",
  "used-link": "This link was used, or has expired",
  ended: "Your session has ended",
  "logged-out": "You are logged out",
};

export function Login({ session }: { session: Exclude<Session, { kind: "active" }> }) {
  const [url, setUrl] = useState<string | null>(null);
  useEffect(() => void signInUrl().then(setUrl), []);

  const titles = url === null ? TITLES : { ...TITLES, new: "Sign in to the dashboard" };
  const title = session.kind === "none" ? titles[session.reason] : "Logging in…";
  useLayoutEffect(() => {
    document.title = `${title} · minicloud`;
  }, [title]);

  return (
    <main class="card login stack">
      <Brand />
      <h1>{title}</h1>
      {session.kind === "none" ? (
        <>
          {url !== null && (
            <a class="button primary" href={url}>
              Sign in
            </a>
          )}
          <p>
            {url === null ? "Run" : "Or run"} this command on a manager, or on a machine that is logged in to the
            cluster:
          </p>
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
