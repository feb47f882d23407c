/**
 * Sends requests with the token of the session, and turns every failure into an `ApiError`.
 */

import { ACTION_TIMEOUT_MS, READ_TIMEOUT_MS } from "../limits";
import { plainError, splitLines } from "../logic/lines";
import { endSession, session, SESSION_PATH } from "./session";

export class ApiError extends Error {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }

  /** Whether the same request can succeed later. */
  get isTemporary(): boolean {
    return this.status === 0 || this.status >= 500;
  }
}

export interface Change {
  method: "POST" | "PATCH" | "DELETE";
  path: string;
  body?: object;
  /** The default is `ACTION_TIMEOUT_MS`. */
  timeout_ms?: number;
}

/** The response to a change. Its other fields depend on the endpoint. */
export type Outcome = object & { warnings?: string[] };

export async function read<T>(path: string, signal: AbortSignal): Promise<T> {
  const response = await send(path, { signal: AbortSignal.any([signal, AbortSignal.timeout(READ_TIMEOUT_MS)]) });
  return (await response.json()) as T;
}

export async function change({ method, path, body, timeout_ms = ACTION_TIMEOUT_MS }: Change): Promise<Outcome> {
  const signal = AbortSignal.timeout(timeout_ms);
  const response = await send(path, { method, body: body ? JSON.stringify(body) : null, signal });
  return (JSON.parse((await response.text()) || "null") as Outcome | null) ?? {};
}

/** Opens a stream that has one JSON value per line. It yields the values in the batches in which they arrive. */
export async function stream(path: string, signal: AbortSignal): Promise<AsyncGenerator<unknown[]>> {
  return valuesOf(await send(path, { signal }));
}

/** Fails, and keeps the token for another try, unless the cluster has ended the session. */
export async function logOut(): Promise<void> {
  const current = session.get();
  await send(SESSION_PATH, { method: "DELETE", signal: AbortSignal.timeout(READ_TIMEOUT_MS) });
  if (current.kind === "active") endSession(current.token, "logged-out");
}

export function asApiError(error: unknown): ApiError {
  if (error instanceof ApiError) return error;

  const isTimeout = error instanceof DOMException && error.name === "TimeoutError";
  return new ApiError(0, isTimeout ? "the node did not answer in time" : "the node cannot be reached");
}

/** Returns only a response with a status of success. */
export async function send(path: string, init: RequestInit): Promise<Response> {
  const current = session.get();
  if (current.kind !== "active") throw new ApiError(401, "you are not logged in");

  const headers = {
    authorization: `Bearer ${current.token}`,
    ...(init.body ? { "content-type": "application/json" } : {}),
  };
  const response = await fetch(path, { ...init, headers, credentials: "omit" });
  if (response.ok) return response;

  if (response.status === 401) endSession(current.token, "ended");
  const body = (await response.json().catch(() => null)) as { error?: string } | null;
  throw new ApiError(
    response.status,
    plainError(body?.error ?? `the node answered with the status ${response.status}`),
  );
}

async function* valuesOf(response: Response): AsyncGenerator<unknown[]> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let unfinished = "";
  for (let chunk = await reader?.read(); chunk?.value !== undefined; chunk = await reader?.read()) {
    const { lines, rest } = splitLines(unfinished + chunk.value);
    unfinished = rest;
    yield lines.map((line): unknown => JSON.parse(line));
  }
}
