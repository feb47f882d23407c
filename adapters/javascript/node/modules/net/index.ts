// The module node:net, and what node:tls and node:http need of it.

import { unavailable } from "../../core/index.ts";
import { isIP, isIPv4, isIPv6 } from "./addresses.ts";
import { Server } from "./server.ts";
import { connectOptions, Socket, type SocketBase } from "./socket.ts";

export { Server, ServerBase } from "./server.ts";
export { connectOptions, OPEN, Socket, SocketBase } from "./socket.ts";

export function connect(...values: Loose[]): SocketBase {
  const [options, onConnect] = connectOptions(values);
  const socket = new Socket(options);
  if (options.timeout) socket.setTimeout(options.timeout);
  return socket.connect(options, onConnect);
}

export const net = {
  Server,
  Socket,
  Stream: Socket,
  BlockList: unavailable("net.BlockList"),
  connect,
  createConnection: connect,
  createServer: (...values: unknown[]): object => new Server(...values),
  isIP,
  isIPv4,
  isIPv6,
  getDefaultAutoSelectFamily: (): boolean => true,
  setDefaultAutoSelectFamily(): void {},
  setDefaultAutoSelectFamilyAttemptTimeout(): void {},
};
