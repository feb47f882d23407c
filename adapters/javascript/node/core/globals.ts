// Installs the globals of Node.js. Those of the web platform load at their first use.

import { replaceLocaleMethods } from "../../runtime/locale-methods.ts";
import { createConsole } from "../../runtime/web/console.ts";
import { CARRY, CARRY_EACH, CARRY_IN_TEXT } from "../manifest.mjs";
import { carryInText } from "./dynamic-code.ts";
import { Buffer } from "./buffer.ts";
import { builtin, lazily } from "./builtins.ts";
import { engine } from "./engine.ts";
import { guard, state } from "./loop.ts";
import { process } from "./process.ts";
import { correctSorting } from "./sorting.ts";
import { clearImmediate, clearTimeout, setImmediate, setInterval, setTimeout } from "./timers.ts";

/** The globals that each script of the runtime has. */
const OF_SCRIPTS = {
  "internal/abort": "AbortController AbortSignal",
  "internal/encoding": "TextDecoder TextEncoder",
  "internal/event-target": "CustomEvent Event EventTarget",
  "internal/fetch": "fetch",
  "internal/intl": "Intl",
  "internal/ports": "MessageChannel MessageEvent MessagePort",
  "internal/url": "URL URLSearchParams",
  "internal/wasm": "WebAssembly",
  "internal/web":
    "Blob CompressionStream DecompressionStream File FormData Headers Request Response TextDecoderStream TextEncoderStream",
  "internal/web-crypto": "crypto CryptoKey",
  "internal/clone": "structuredClone",
  perf_hooks: "performance PerformanceObserver",
  "stream/web":
    "ByteLengthQueuingStrategy CountQueuingStrategy ReadableByteStreamController ReadableStream ReadableStreamBYOBReader " +
    "ReadableStreamDefaultController ReadableStreamDefaultReader TransformStream WritableStream WritableStreamDefaultWriter",
};

const { then } = Promise.prototype;
const enqueue = queueMicrotask;

for (const [script, names] of Object.entries(OF_SCRIPTS)) {
  lazily(globalThis, names.split(" "), (name) => builtin(script)[name]);
}

Object.assign(globalThis, {
  global: globalThis,
  process,
  Buffer,
  console: lazily(
    createConsole({
      writeOutput: writerTo("stdout", 1),
      writeErrors: writerTo("stderr", 2),
      format: (...values) => builtin("util").format(...values),
      inspect: (value, options) => builtin("util").inspect(value, options),
      nowMs: engine.now,
    }),
    ["Console"],
    () => builtin("internal/stdio").Console,
  ),
  navigator: { userAgent: "Node.js/22", hardwareConcurrency: 1 },

  setTimeout,
  setInterval,
  setImmediate,
  clearTimeout,
  clearInterval: clearTimeout,
  clearImmediate,
  queueMicrotask(callback: () => void): void {
    const { context } = state;
    enqueue(() => {
      state.context = context;
      guard(callback);
    });
  },
});

for (const [timer, name] of [
  [setTimeout, "setTimeout"],
  [setImmediate, "setImmediate"],
] as const) {
  Object.defineProperty(timer, Symbol.for("nodejs.util.promisify.custom"), {
    get: () => builtin("timers/promises")[name],
  });
}
Object.defineProperties(globalThis, {
  [CARRY]: { value: carry },
  [CARRY_EACH]: { value: carryEach },
  [CARRY_IN_TEXT]: { value: carryInText },
});

correctSorting();
replaceLocaleMethods(
  (type, method, receiver, values) => builtin("internal/intl").formats[type](receiver, method, values),
  process.env,
);

/** A program that has touched the stream may have replaced its method. */
function writerTo(name: string, fd: number): (text: string) => void {
  return (text) => {
    if (Object.getOwnPropertyDescriptor(process, name)?.get) engine.writeAt(fd, engine.encodeUtf8(text), undefined);
    else process[name].write(text);
  };
}

/** The reaction that this adds runs just before that of the `await` which gets the result, if `Kind` is of its realm. */
function carry(value: unknown, Kind = Promise): Promise<unknown> {
  const [promise, { context }] = [Kind.resolve(value), state];
  const restore = (): unknown => (state.context = context);
  then.call(promise, restore, restore);
  return promise;
}

function carryEach(values: Loose, Kind = Promise): AsyncIterable<unknown> {
  const inner =
    values[Symbol.asyncIterator]?.() ??
    (async function* () {
      yield* values;
    })();
  const outer = {
    next: (): Loose => carry(inner.next(), Kind),
    return: inner.return && ((value: unknown): Loose => carry(inner.return(value), Kind)),
  };
  return { [Symbol.asyncIterator]: () => outer };
}
