// Installs the globals of the web platform and of Node.js that QuickJS lacks.

// The order matters: the libraries behind later modules use the globals of earlier ones.
import "./atomics.ts";
import "./web/encoding.ts";
import "./web/url.ts";
import "./english.ts";

import clone from "@ungap/structured-clone";
import * as streams from "web-streams-polyfill";
import { WATCHED_PROMISE } from "../layout.mjs";
import { performance } from "./clock.ts";
import { console, reportError } from "./console.ts";
import { context, runInContext } from "./context.ts";
import { CryptoKey } from "./crypto/key.ts";
import { random } from "./crypto/random.ts";
import { crypto } from "./crypto/subtle.ts";
import { fetch } from "./http/fetch.ts";
import { Buffer } from "./node/buffer-class.ts";
import process from "./node/process.ts";
import { WatchedPromise } from "./rejections.ts";
import { installStackTraces } from "./stack.ts";
import { clearImmediate, clearInterval, clearTimeout, guard, setImmediate, setInterval, setTimeout } from "./timers.ts";
import { AbortController, AbortSignal } from "./web/abort.ts";
import { CustomEvent, Event, EventTarget } from "./web/events.ts";
import { Blob, File, FormData, Headers, Request, Response } from "./web/messages.ts";
import { URL, URLSearchParams } from "./web/url.ts";
import { nameClasses, restoreNames } from "./web/names.ts";
import * as transforms from "./web/transforms.ts";

/** Libraries such as @libsql/client refuse to load without this global, even if they only use HTTP. */
class WebSocket extends EventTarget {
  constructor(url: unknown) {
    super();
    throw new DOMException(
      `cannot connect to ${url}: WebSocket is not supported; use http: or https:`,
      "NotSupportedError",
    );
  }
}

const enqueue = queueMicrotask;

Object.assign(globalThis, streams, transforms, {
  [Symbol.for(WATCHED_PROMISE)]: WatchedPromise,
  self: globalThis,
  global: globalThis,
  navigator: { userAgent: "minicloud" },
  process,
  Buffer,
  console,
  reportError,
  crypto,
  CryptoKey,
  structuredClone: (value: unknown) => clone(value, {}),

  setTimeout,
  setInterval,
  setImmediate,
  clearTimeout,
  clearInterval,
  clearImmediate,
  queueMicrotask(callback: () => unknown): void {
    const entered = context;
    enqueue(() => guard(() => runInContext(entered, callback)));
  },

  Event,
  CustomEvent,
  EventTarget,
  AbortController,
  AbortSignal,

  fetch,
  Headers,
  Request,
  Response,
  Blob,
  File,
  FormData,
  WebSocket,
});

Object.defineProperty(globalThis, "performance", { value: performance, writable: true, configurable: true });

// The state of the engine's own generator is part of the snapshot, so all instances would draw the same numbers.
Math.random = random;

nameClasses({ CryptoKey });
restoreNames({ Buffer, URL, URLSearchParams, ...streams });
Reflect.deleteProperty(globalThis, "Atomics");
installStackTraces();
