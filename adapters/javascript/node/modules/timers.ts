// The modules node:timers and node:timers/promises.

import * as core from "../core/index.ts";

type Options = { signal?: AbortSignal; ref?: boolean };

function setTimeout<T>(delayMs?: number, value?: T, { signal, ref = true }: Options = {}): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw core.abortError(signal.reason);

    const timer = core.setTimeout(() => (signal?.removeEventListener("abort", abort), resolve(value)), delayMs);
    const abort = (): void => (timer.close(), reject(core.abortError(signal?.reason)));
    signal?.addEventListener("abort", abort);
    if (!ref) timer.unref();
  });
}

function setImmediate<T>(value?: T): Promise<T | undefined> {
  return new Promise((resolve) => core.setImmediate(resolve, value));
}

async function* setInterval<T>(delayMs?: number, value?: T, options?: Options): AsyncGenerator<T | undefined> {
  for (;;) yield setTimeout(delayMs, value, options);
}

const scheduler = {
  wait: (delayMs: number, options?: Options) => setTimeout(delayMs, undefined, options),
  yield: setImmediate,
};

export const promises = { setTimeout, setImmediate, setInterval, scheduler };

export const timers = {
  setTimeout: core.setTimeout,
  setInterval: core.setInterval,
  setImmediate: core.setImmediate,
  clearTimeout: core.clearTimeout,
  clearInterval: core.clearTimeout,
  clearImmediate: core.clearImmediate,
  promises,
};
