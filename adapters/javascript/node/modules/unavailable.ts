// The modules that a task cannot have. They load, so that a package which only imports them works.

import { builtin, EventEmitter, lazily, unavailable } from "../core/index.ts";
import { UNAVAILABLE } from "../manifest.mjs";

declare const __HTTP2_CONSTANTS: object;

function moduleOf(name: keyof typeof UNAVAILABLE, functions: string, values: object = {}): object {
  const refusing = functions.split(" ").map((member) => [member, unavailable(`${name}.${member}`, UNAVAILABLE[name])]);
  return Object.assign(values, Object.fromEntries(refusing));
}

const primary = Object.assign(new EventEmitter(), { isPrimary: true, isMaster: true, isWorker: false, workers: {} });

const mainThread = lazily(
  { isMainThread: true, parentPort: null, workerData: null, threadId: 0, markAsUncloneable(): void {} },
  ["MessageChannel", "MessagePort", "receiveMessageOnPort"],
  (name) => builtin("internal/ports")[name],
);

export default {
  child_process: moduleOf("child_process", "ChildProcess exec execFile execFileSync execSync fork spawn spawnSync"),
  cluster: moduleOf("cluster", "fork setupMaster setupPrimary", primary),
  dgram: moduleOf("dgram", "Socket createSocket"),
  domain: moduleOf("domain", "Domain create createDomain", { active: null }),
  http2: moduleOf("http2", "Http2ServerRequest Http2ServerResponse connect createSecureServer createServer", {
    constants: __HTTP2_CONSTANTS,
  }),
  inspector: moduleOf("inspector", "Session open", { url: (): undefined => undefined }),
  repl: moduleOf("repl", "start"),
  test: moduleOf("test", "describe it test"),
  worker_threads: moduleOf("worker_threads", "BroadcastChannel Worker", mainThread),
};
