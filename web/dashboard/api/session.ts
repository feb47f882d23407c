/**
 * The session: exchanges the code of a login link for a token, and stores the token.
 *
 * The token is in `localStorage`, whose origin includes the port. A cookie would reach every port of the host.
 */

import { createStore } from "../hooks/store";
import { ACTION_TIMEOUT_MS, READ_TIMEOUT_MS, RECONNECT_DELAY_MS } from "../limits";

const KEY = "minicloud-session";
const SIGN_IN_PATH = "/v1/dashboard/signin";
export const SESSION_PATH = "/v1/dashboard/session";

export type Session =
  | { kind: "active"; token: string }
  | { kind: "opening"; isRetrying: boolean }
  | { kind: "none"; reason: "new" | "used-link" | "ended" | "logged-out" };

export const session = createStore<Session>(stored("new"));

/** Uses the code in the address, now and whenever a link is opened in this tab. Follows the logins of other tabs. */
export function watchLogins(): void {
  takeCode();
  addEventListener("hashchange", takeCode);
  addEventListener("storage", () => session.set(stored("logged-out")));
}

/** Forgets a token. A late response for an earlier token does not end a newer session. */
export function endSession(token: string, reason: "ended" | "logged-out"): void {
  const current = session.get();
  if (current.kind !== "active" || current.token !== token) return;

  withStorage((storage) => storage.removeItem(KEY));
  session.set({ kind: "none", reason });
}

/** Returns the address at which people sign in, or `null` without single sign-on. */
export async function signInUrl(): Promise<string | null> {
  try {
    const response = await fetch(SIGN_IN_PATH, { credentials: "omit", signal: AbortSignal.timeout(READ_TIMEOUT_MS) });
    const { url } = (await response.json()) as { url?: string | null };
    return url?.startsWith("https:") ? url : null;
  } catch {
    return null;
  }
}

function takeCode(): void {
  const code = /^#login=(.*)$/.exec(location.hash)?.[1];
  if (code === undefined) return;

  history.replaceState(null, "", `${location.pathname}#/`);
  void logIn(code);
}

async function logIn(code: string): Promise<void> {
  session.set({ kind: "opening", isRetrying: false });
  let token = await exchange(code);
  while (token === "unavailable") {
    session.set({ kind: "opening", isRetrying: true });
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_DELAY_MS));
    token = await exchange(code);
  }

  // A used link does not end the session that this browser already has.
  if (token === "refused") return session.set(stored("used-link"));

  const { value } = token;
  withStorage((storage) => storage.setItem(KEY, value));
  session.set({ kind: "active", token: value });
}

async function exchange(code: string): Promise<{ value: string } | "refused" | "unavailable"> {
  try {
    const headers = { authorization: `Bearer ${encodeURIComponent(code)}` };
    const response = await fetch(SESSION_PATH, {
      method: "POST",
      headers,
      // A code works once, so giving up on a slow node would waste it.
      signal: AbortSignal.timeout(ACTION_TIMEOUT_MS),
    });
    if (!response.ok) return response.status >= 500 ? "unavailable" : "refused";

    const { token } = (await response.json()) as { token: string };
    return { value: token };
  } catch {
    return "unavailable";
  }
}

function stored(reason: "new" | "used-link" | "logged-out"): Session {
  const token = withStorage((storage) => storage.getItem(KEY));
  return token ? { kind: "active", token } : { kind: "none", reason };
}

/** If the browser blocks storage, the session lasts until the page is reloaded. */
function withStorage<T>(use: (storage: Storage) => T): T | null {
  try {
    return use(localStorage);
  } catch {
    return null;
  }
}
