// The part of `fetch` that does not depend on how a request is sent: defaults, redirects and content codings.

import { REDIRECTS_MAX } from "../limits.ts";
import type { AbortSignal } from "./abort.ts";
import { Source, streamOf, takeBody } from "./body.ts";
import { checkGlobalDispatcher } from "./dispatcher.ts";
import { Headers } from "./headers.ts";
import { Request, type RequestInit, signalOf } from "./request.ts";
import { fetchedResponse, REDIRECT_STATUSES, type Response, STATUSES_WITHOUT_BODY } from "./response.ts";
import { DecompressionStream } from "./transforms.ts";
import { URL } from "./url.ts";

/** One request of a chain of redirects. */
export interface Hop {
  url: URL;
  method: string;
  headers: Headers;
  content: Bytes | Source | null;
}

/** The head of a response. Exactly one of its functions must be called. */
export interface Answer {
  status: number;
  statusText?: string;
  headers: Headers;
  body(): Source;
  discard(): void;
}

export type Exchange = (hop: Hop, signal?: AbortSignal) => Promise<Answer>;

/** These would check the content, or choose the authorities and the proxy. */
const UNSUPPORTED_OPTIONS = ["integrity", "dispatcher"];
const METHODS_WITH_BODY = new Set(["POST", "PUT", "PATCH"]);
const BODY_HEADERS = ["content-encoding", "content-language", "content-length", "content-location", "content-type"];

export async function fetchWith(exchange: Exchange, input: unknown, init?: RequestInit): Promise<Response> {
  for (const name of UNSUPPORTED_OPTIONS) {
    if (init && Reflect.get(init, name)) throw new TypeError(`the option ${name} of fetch is not supported: remove it`);
  }
  checkGlobalDispatcher();

  const request = input instanceof Request && !init ? input : new Request(input, init);
  const signal = signalOf(request);

  const headers = new Headers(request.headers);
  if (!headers.has("accept")) headers.set("accept", "*/*");
  if (!headers.has("user-agent")) headers.set("user-agent", "minicloud");
  let hop: Hop = { url: new URL(request.url), method: request.method, headers, content: takeBody(request) };

  for (let redirects = 0; ; redirects++) {
    signal?.throwIfAborted();
    const { protocol, username, password } = hop.url;
    if (protocol !== "http:" && protocol !== "https:") throw failure(hop, "only http: and https: are supported");
    if (username || password) throw failure(hop, "pass credentials in the header Authorization, not in the URL");

    const answer = await exchange(hop, signal);
    const { status, statusText, headers: fields } = answer;
    const location = REDIRECT_STATUSES.has(status) && request.redirect !== "manual" ? fields.get("location") : null;
    const hasBody = location === null && hop.method !== "HEAD" && !STATUSES_WITHOUT_BODY.has(status);
    if (!hasBody) answer.discard();

    if (location === null) {
      const origin = { status, statusText, url: hop.url.href.split("#")[0], redirected: redirects > 0 };
      return fetchedResponse(hasBody ? decoded(answer.body(), fields) : null, fields, origin);
    }

    if (request.redirect === "error") throw failure(hop, "unexpected redirect");
    if (redirects === REDIRECTS_MAX) throw failure(hop, `more than ${REDIRECTS_MAX} redirects`);
    hop = redirected(hop, status, location);
  }
}

/** The value of Content-Length, if it is known. */
export function lengthOf({ method, content }: Hop): number | undefined {
  return content instanceof Source ? undefined : (content?.length ?? (METHODS_WITH_BODY.has(method) ? 0 : undefined));
}

function decoded(body: Source, headers: Headers): unknown {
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
export function failure(hop: Hop, reason: string): TypeError {
  return new TypeError(`fetch failed: ${hop.url.protocol}//${hop.url.host}: ${reason}`);
}
