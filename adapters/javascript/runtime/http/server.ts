// Passes the request of a client to the application, and its response to the host.

import { type Request as HostRequest, Response as HostResponse } from "wasi:http/types@0.3.2";
import { reportError } from "../console.ts";
import { runInContext } from "../context.ts";
import { Gate } from "../gate.ts";
import { env } from "../node/process.ts";
import type { Application } from "../program.ts";
import { Source, takeBody } from "../web/body.ts";
import { Request } from "../web/request.ts";
import { Response, STATUSES_WITHOUT_BODY } from "../web/response.ts";
import { IncomingRequest, Refusal } from "./incoming.ts";
import { withLastRoute } from "./last-route.ts";
import { requestBegins, requestEnds } from "./open-requests.ts";
import { findAsset, serveFile, withoutNeedlessEscapes } from "./static.ts";
import { OutgoingBody, toFields } from "./wire.ts";

/** The third argument of `fetch`, as on Cloudflare. All work continues after the response, with or without it. */
const EXECUTION_CONTEXT = Object.freeze({
  waitUntil: (work: unknown): void => void Promise.resolve(work).catch(reportError),
  passThroughOnException(): void {},
  props: {},
});

/** Always answers: an exception goes to the log, and the client gets the status 500. */
export function serve(application: Application, hostRequest: HostRequest): HostResponse | Promise<HostResponse> {
  const incoming = new IncomingRequest(hostRequest);
  requestBegins();

  let answer: unknown;
  try {
    const request = new Request(incoming);
    answer = answerTo(request, incoming.target, application);
  } catch (error) {
    answer = responseToError(error);
  }
  if (answer instanceof Response) return respond(incoming, answer);

  const gate = new Gate();
  const finish = (result: unknown): void => {
    answer = result;
    gate.open();
  };
  Promise.resolve(answer).then(finish, (error) => finish(responseToError(error)));
  return gate.opened.then(() => respond(incoming, answer));
}

function answerTo(request: Request, target: string, application: Application): unknown {
  const ask = (): unknown => runInContext(undefined, () => application.fetch(request, env, EXECUTION_CONTEXT));
  const file = application.assets && findAsset(application.assets.folder, target, request);
  if (!file) return ask();
  if (!application.hono || application.assets?.comeFirst) return serveFile(file, request);

  const location = withoutNeedlessEscapes(target);
  const answer = (): Response =>
    location === target ? serveFile(file, request) : new Response(null, { status: 308, headers: { location } });
  return withLastRoute(application.hono, answer, ask);
}

function respond(incoming: IncomingRequest, answer: unknown): HostResponse {
  try {
    if (!(answer instanceof Response)) throw new TypeError(`the handler of ${incoming.url} did not return a Response`);
    if (answer.status < 200) throw new TypeError(`the handler of ${incoming.url} returned a network error`);
    return send(incoming, answer);
  } catch (error) {
    return send(incoming, responseToError(error));
  }
}

function send(incoming: IncomingRequest, response: Response): HostResponse {
  let content = takeBody(response);
  const isDescribedOnly = incoming.method === "HEAD" || STATUSES_WITHOUT_BODY.has(response.status);

  const known = content instanceof Source ? undefined : content?.length;
  const length = content || isDescribedOnly ? known : 0;
  if (isDescribedOnly) {
    if (content instanceof Source) content.cancel();
    content = null;
  }

  const fields = toFields(response.headers, length);
  const body = new OutgoingBody(content);
  const [sent, transmission] = HostResponse.new(fields, body.stream, body.trailers);
  transmission.drop();
  if (response.status !== 200) sent.setStatusCode(response.status);

  body.send().then(
    (isComplete) => (incoming.finish(isComplete ? "complete" : "cut off"), requestEnds()),
    (error) => {
      reportError(error);
      incoming.finish("cut off");
      requestEnds();
    },
  );
  return sent;
}

function responseToError(error: unknown): Response {
  if (error instanceof Refusal) return error.getResponse();

  reportError(error);
  return new Response("Internal Server Error", { status: 500 });
}
