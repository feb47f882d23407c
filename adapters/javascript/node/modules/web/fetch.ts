// The global `fetch`, on node:http.

import type { IncomingMessage } from "node:http";
import { builtin } from "../../core/index.ts";

const { Headers, Source, failure, fetchWith, lengthOf } = builtin("internal/web");

class Received extends Source {
  readonly #message: IncomingMessage;
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #signal: AbortSignal | undefined;

  constructor(message: IncomingMessage, signal?: AbortSignal) {
    super();
    [this.#message, this.#chunks, this.#signal] = [message, message[Symbol.asyncIterator](), signal];
  }

  async read(): Promise<Uint8Array | null> {
    try {
      const { done, value } = await this.#chunks.next();
      return done ? null : new Uint8Array(value.buffer, value.byteOffset, value.length);
    } catch (cause) {
      this.#signal?.throwIfAborted();
      throw new TypeError("terminated", { cause });
    }
  }

  cancel(): void {
    this.#message.destroy();
  }
}

export function fetch(input: unknown, init?: RequestInit): Promise<Response> {
  return fetchWith(exchange, input, init);
}

async function exchange(hop: Loose, signal?: AbortSignal): Promise<object> {
  const headers = Object.fromEntries<string>(hop.headers);
  const length = lengthOf(hop);
  if (length !== undefined) headers["content-length"] = `${length}`;
  delete headers.host;

  const request = builtin(hop.url.protocol.slice(0, -1)).request(hop.url, { method: hop.method, headers, signal });
  const message: IncomingMessage = await new Promise<Loose>((resolve, reject) => {
    request.on("response", resolve).on("error", reject);
    send(request, hop.content).catch((error) => request.destroy(error));
  }).catch((cause) => {
    signal?.throwIfAborted();
    throw Object.assign(failure(hop, cause.message), { cause });
  });

  const fields = new Headers();
  for (let index = 0; index < message.rawHeaders.length; index += 2) {
    fields.append(message.rawHeaders[index], message.rawHeaders[index + 1]);
  }
  return {
    status: message.statusCode,
    statusText: message.statusMessage,
    headers: fields,
    body: () => new Received(message, signal),
    discard: () => message.resume(),
  };
}

async function send(request: Loose, content: Loose): Promise<void> {
  if (!(content instanceof Source)) return request.end(content ?? undefined);

  for (let chunk; (chunk = await content.read());) {
    await new Promise((resolve) => request.write(chunk, resolve));
    if (request.destroyed) return content.cancel();
  }
  request.end();
}
