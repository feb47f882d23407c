// Response of the Fetch standard.

import { Body, contentFrom, copyBody } from "./body.ts";
import { Headers, type HeadersInit } from "./headers.ts";
import { URL } from "./url.ts";

interface ResponseInit {
  status?: number;
  statusText?: string;
  headers?: HeadersInit;
}

export const STATUSES_WITHOUT_BODY = new Set([204, 205, 304]);
export const REDIRECT_STATUSES = new Set([301, 302, 303, 307, 308]);

/** Makes a response of `fetch`. A server can send any status of three digits. */
export let fetchedResponse: (body: unknown, headers: Headers, origin: Origin) => Response;

interface Origin {
  statusText?: string;
  status: number;
  url: string;
  redirected: boolean;
}

export class Response extends Body {
  #headers: Headers;
  #status: number;
  #origin: Origin | undefined;
  readonly #statusText: string;

  static {
    fetchedResponse = (body, headers, origin) => {
      const response = new Response(body);
      response.#headers = headers;
      response.#status = origin.status;
      response.#origin = origin;
      return response;
    };
  }

  constructor(body?: unknown, init?: ResponseInit) {
    const status = Math.trunc(init?.status ?? 200);
    if (!(status >= 200 && status <= 599))
      throw new RangeError(`invalid status ${init?.status}: use one from 200 to 599`);

    const headers = new Headers(init?.headers);
    const content = contentFrom(body, headers);
    if (content && STATUSES_WITHOUT_BODY.has(status))
      throw new TypeError(`a response with status ${status} cannot have a body`);

    super(content);
    this.#headers = headers;
    this.#status = status;
    this.#statusText = `${init?.statusText ?? ""}`;
  }

  static json(value: unknown, init?: ResponseInit): Response {
    const text = JSON.stringify(value);
    if (text === undefined) throw new TypeError("the value cannot be written as JSON");

    const headers = new Headers(init?.headers);
    if (!headers.has("content-type")) headers.set("content-type", "application/json");
    return new Response(text, { status: init?.status, statusText: init?.statusText, headers });
  }

  static redirect(url: unknown, status = 302): Response {
    if (!REDIRECT_STATUSES.has(status)) throw new RangeError(`invalid status of a redirect: ${status}`);
    return new Response(null, { status, headers: { location: new URL(`${url}`).href } });
  }

  static error(): Response {
    return fetchedResponse(null, new Headers(), { status: 0, url: "", redirected: false });
  }

  get headers(): Headers {
    return this.#headers;
  }

  get status(): number {
    return this.#status;
  }

  get statusText(): string {
    return this.#origin?.statusText ?? this.#statusText;
  }

  get ok(): boolean {
    return this.#status >= 200 && this.#status <= 299;
  }

  get url(): string {
    return this.#origin?.url ?? "";
  }

  get redirected(): boolean {
    return this.#origin?.redirected ?? false;
  }

  get type(): string {
    if (!this.#origin) return "default";
    return this.#status === 0 ? "error" : "basic";
  }

  clone(): Response {
    const copy = new Response(copyBody(this), { statusText: this.#statusText, headers: this.#headers });
    copy.#status = this.#status;
    copy.#origin = this.#origin;
    return copy;
  }

  [Symbol.for("nodejs.util.inspect.custom")](): object {
    return { status: this.status, url: this.url, headers: this.headers };
  }
}
