// The global `fetch`, on wasi:http. The node provides TLS and keeps connections open.

import { send } from "wasi:http/client@0.3.2";
import { Request as HostRequest, Response as HostResponse } from "wasi:http/types@0.3.2";
import { Gate } from "../gate.ts";
import { whileHeld } from "../lifetime.ts";
import { REDIRECTS_MAX } from "../limits.ts";
import type { AbortSignal } from "../web/abort.ts";
import { Source, streamOf, takeBody } from "../web/body.ts";
import { Headers } from "../web/headers.ts";
import { Request, type RequestInit, signalOf } from "../web/request.ts";
import { fetchedResponse, REDIRECT_STATUSES, type Response, STATUSES_WITHOUT_BODY } from "../web/response.ts";
import { DecompressionStream } from "../web/transforms.ts";
import { URL } from "../web/url.ts";
import { describe, headersFrom, IncomingBody, listOf, OutgoingBody, toFields } from "./wire.ts";

/** One request of a chain of redirects. */
interface Hop {
  url: URL;
  method: string;
  headers: Headers;
  content: Bytes | Source | null;
}

const NAMED_METHODS = new Set(["GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"]);
const METHODS_WITH_BODY = new Set(["POST", "PUT", "PATCH"]);
const BODY_HEADERS = ["content-encoding", "content-language", "content-length", "content-location", "content-type"];

export function fetch(input: unknown, init?: RequestInit): Promise<Response> {
  // The engine has no asynchronous stack traces. Without this, a failure would not name the caller.
  const caller = new Error();

  return follow(input, init).catch((error) => {
    if (error instanceof TypeError && error.stack === `${error}`)
      error.stack += `${caller.stack}`.slice("Error".length);
    throw error;
  });
}

async function follow(input: unknown, init?: RequestInit): Promise<Response> {
  const request = input instanceof Request && !init ? input : new Request(input, init);
  const signal = signalOf(request);

  const headers = new Headers(request.headers);
  if (!headers.has("accept")) headers.set("accept", "*/*");
  if (!headers.has("user-agent")) headers.set("user-agent", "minicloud");
  let hop: Hop = { url: new URL(request.url), method: request.method, headers, content: takeBody(request) };

  for (let redirects = 0; ; redirects++) {
    signal?.throwIfAborted();
    const received = await whileHeld(exchange(hop, signal));
    const status = received.getStatusCode();
    const fields = headersFrom(listOf(received.getHeaders()));

    const location = REDIRECT_STATUSES.has(status) && request.redirect !== "manual" ? fields.get("location") : null;
    const hasBody = location === null && hop.method !== "HEAD" && !STATUSES_WITHOUT_BODY.has(status);
    if (!hasBody) received[Symbol.dispose]();

    if (location === null) {
      const origin = { status, url: hop.url.href.split("#")[0], redirected: redirects > 0 };
      return fetchedResponse(hasBody ? bodyOf(received, fields, signal) : null, fields, origin);
    }

    if (request.redirect === "error") throw failure(hop, "unexpected redirect");
    if (redirects === REDIRECTS_MAX) throw failure(hop, `more than ${REDIRECTS_MAX} redirects`);
    hop = redirected(hop, status, location);
  }
}

async function exchange(hop: Hop, signal?: AbortSignal): Promise<HostResponse> {
  const { url, method, content } = hop;
  if (url.protocol !== "http:" && url.protocol !== "https:") throw failure(hop, "only http: and https: are supported");
  if (url.username || url.password) throw failure(hop, "pass credentials in the header Authorization, not in the URL");

  const length =
    content instanceof Source ? undefined : (content?.length ?? (METHODS_WITH_BODY.has(method) ? 0 : undefined));
  const fields = toFields(hop.headers, length);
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

function bodyOf(received: HostResponse, headers: Headers, signal?: AbortSignal): unknown {
  const body = new IncomingBody(received, HostResponse.consumeBody);
  body.isInterruptible = Boolean(signal) || !headers.has("content-length");

  if (signal) {
    const cancel = (): void => body.cancel(signal.reason);
    body.onEnd = () => signal.removeEventListener("abort", cancel);
    signal.addEventListener("abort", cancel);
    if (signal.aborted) cancel();
  }

  const encoding = headers.get("content-encoding")?.toLowerCase();
  if (encoding !== "gzip" && encoding !== "deflate") return body;

  // Without these headers, the response stays correct if the application passes it on.
  headers.delete("content-encoding");
  headers.delete("content-length");
  return streamOf(body).pipeThrough(new DecompressionStream(encoding));
}

/** Follows the section "HTTP-redirect fetch" of the Fetch standard. */
function redirected(hop: Hop, status: number, location: string): Hop {
  const next = { ...hop, url: new URL(location, hop.url.href) };

  if (status === 303 ? hop.method !== "HEAD" : status <= 302 && hop.method === "POST") {
    next.method = "GET";
    next.content = null;
    for (const name of BODY_HEADERS) next.headers.delete(name);
  }
  if (next.content instanceof Source) throw failure(hop, "a streamed body cannot be sent again after a redirect");

  if (next.url.origin !== hop.url.origin) {
    next.headers.delete("authorization");
    next.headers.delete("cookie");
  }
  return next;
}

/** The message names only the host, because the rest of a URL can contain secrets. */
function failure(hop: Hop, reason: string): TypeError {
  return new TypeError(`fetch failed: ${hop.url.protocol}//${hop.url.host}: ${reason}`);
}
