// The modules node:http and node:https.

import { builtin, callable, INIT, lifecycle, unavailable } from "../../core/index.ts";
import { Agent, AgentBase } from "./agent.ts";
import { validateHeaderName, validateHeaderValue } from "./headers.ts";
import { IncomingMessage } from "./incoming.ts";
import { OutgoingMessage } from "./outgoing.ts";
import { HEAD_BYTES_MAX } from "./parser.ts";
import { ClientRequest, type RequestBase, requestOptions } from "./request.ts";
import { ServerResponse } from "./response.ts";
import { Server } from "./server.ts";
import { METHODS, STATUS_CODES } from "./statuses.ts";

/** Servers of Node.js close an idle connection after 5 seconds. */
const GLOBAL_AGENT = { keepAlive: true, timeout: 4000 };
const CHECKS =
  "servername rejectUnauthorized ca checkServerIdentity cert pfx ciphers crl ecdhCurve minVersion secureOptions sigalgs".split(
    " ",
  );
const NO_TLS_SERVER = unavailable("a server with TLS", "serve plain HTTP, and give the service a route");

class SecureAgentBase extends AgentBase {
  override [INIT](options?: Loose): void {
    super[INIT](options);
    this.protocol = "https:";
    this.defaultPort = 443;
  }

  /** A connection that was checked in one way must not serve a request that asks for another. */
  override getName(options: Loose = {}): string {
    const context = options.secureContext?.options;
    return super.getName(options) + CHECKS.map((name) => `${context?.[name] ?? options[name]}`).join(":");
  }

  override createConnection(options: Loose): Loose {
    return builtin("tls").connect(options);
  }
}

// An application often connects to its database before it creates its server.
lifecycle.mayServe = true;

export const http = withClient(Agent, {
  ClientRequest,
  IncomingMessage,
  OutgoingMessage,
  Server,
  ServerResponse,
  METHODS,
  STATUS_CODES,
  maxHeaderSize: HEAD_BYTES_MAX,
  createServer: (...values: unknown[]): object => new Server(...values),
  validateHeaderName,
  validateHeaderValue,
});

export const https = withClient(callable(SecureAgentBase, "Agent"), {
  Server: NO_TLS_SERVER,
  createServer: NO_TLS_SERVER,
});

function withClient(type: typeof Agent, members: object): object {
  const request = (...values: Loose[]): RequestBase => {
    const [options, onResponse] = requestOptions(values);
    return new ClientRequest({ ...options, _defaultAgent: module.globalAgent }, onResponse);
  };
  const get = (...values: Loose[]): RequestBase => request(...values).end();

  const module = { ...members, Agent: type, globalAgent: new type(GLOBAL_AGENT), request, get };
  return module;
}
