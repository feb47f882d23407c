// The global `fetch`, on wasi:http. The node provides TLS and keeps connections open.

import { send } from "wasi:http/client@0.3.2";
import { Request as HostRequest, Response as HostResponse } from "wasi:http/types@0.3.2";
import { Gate } from "../gate.ts";
import { whileHeld } from "../lifetime.ts";
import type { AbortSignal } from "../web/abort.ts";
import type { Source } from "../web/body.ts";
import { type Answer, failure, fetchWith, type Hop, lengthOf } from "../web/fetching.ts";
import type { Headers } from "../web/headers.ts";
import type { RequestInit } from "../web/request.ts";
import type { Response } from "../web/response.ts";
import { describe, headersFrom, IncomingBody, listOf, OutgoingBody, toFields } from "./wire.ts";

const NAMED_METHODS = new Set(["GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"]);

export function fetch(input: unknown, init?: RequestInit): Promise<Response> {
  // The engine has no asynchronous stack traces. Without this, a failure would not name the caller.
  const caller = new Error();

  return fetchWith(exchange, input, init).catch((error) => {
    if (error instanceof TypeError && error.stack === `${error}`)
      error.stack += `${caller.stack}`.slice("Error".length);
    throw error;
  });
}

async function exchange(hop: Hop, signal?: AbortSignal): Promise<Answer> {
  const received = await whileHeld(transmit(hop, signal));
  const headers = headersFrom(listOf(received.getHeaders()));
  return {
    status: received.getStatusCode(),
    headers,
    body: () => bodyOf(received, headers, signal),
    discard: () => received[Symbol.dispose](),
  };
}

async function transmit(hop: Hop, signal?: AbortSignal): Promise<HostResponse> {
  const { url, method, content } = hop;
  const fields = toFields(hop.headers, lengthOf(hop));
  const body = new OutgoingBody(content);
  const [request, transmission] = HostRequest.new(fields, body.stream, body.trailers, null);
  transmission.drop();

  let bodyError: unknown;
  whileHeld(body.send()).catch((error) => (bodyError = error));

  try {
    request.setMethod(NAMED_METHODS.has(method) ? { tag: method.toLowerCase() } : { tag: "other", val: method });
    request.setScheme({ tag: url.protocol === "https:" ? "HTTPS" : "HTTP" });
    request.setAuthority(url.host);
    request.setPathWithQuery(url.pathname + url.search);
  } catch {
    request[Symbol.dispose]();
    throw failure(hop, "the URL has characters that HTTP does not allow");
  }

  try {
    return await (signal ? sendUntilAborted(request, signal) : send(request));
  } catch (error) {
    signal?.throwIfAborted();
    const { payload } = error as { payload?: Variant };
    throw bodyError ?? (payload ? failure(hop, describe(payload)) : error);
  }
}

async function sendUntilAborted(request: HostRequest, signal: AbortSignal): Promise<HostResponse> {
  const sending = send(request);
  const gate = new Gate();
  const open = (): void => gate.open();
  gate.opened.then(() => sending.cancel?.());
  signal.addEventListener("abort", open);

  try {
    return await sending;
  } finally {
    signal.removeEventListener("abort", open);
    open();
  }
}

function bodyOf(received: HostResponse, headers: Headers, signal?: AbortSignal): Source {
  const body = new IncomingBody(received, HostResponse.consumeBody);
  body.isInterruptible = Boolean(signal) || !headers.has("content-length");

  if (signal) {
    const cancel = (): void => body.cancel(signal.reason);
    body.onEnd = () => signal.removeEventListener("abort", cancel);
    signal.addEventListener("abort", cancel);
    if (signal.aborted) cancel();
  }
  return body;
}
