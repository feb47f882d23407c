// The class that a program sees as `Promise`. It reports a rejection that nobody handles, which the engine would drop.
//
// The build turns the asynchronous functions of such a program into calls of this class. Even `await` calls the method
// `then` of a subclass, so no handler goes unnoticed. A server does without this, because it makes promises slower.

import { fetch } from "./http/fetch.ts";
import { uncaught } from "./lifetime.ts";
import { setImmediate } from "./timers.ts";

const Plain = Promise;
const { then } = Plain.prototype;
let isWatching = false;

export class WatchedPromise<T> extends Plain<T> {
  #isHandled = false;

  constructor(executor: ConstructorParameters<typeof Promise<T>>[0]) {
    super(executor);
    if (isWatching) return;

    // This call makes a further promise of this class, which needs no watching.
    isWatching = true;
    then.call(this, undefined, (error) => {
      if (!this.#isHandled) setImmediate(() => this.#isHandled || uncaught(error, "unhandledRejection"));
    });
    isWatching = false;
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return this === WatchedPromise ? value instanceof Plain : Function.prototype[Symbol.hasInstance].call(this, value);
  }

  // oxlint-disable-next-line no-thenable -- It is a promise.
  override then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#isHandled = true;
    return super.then(onFulfilled, onRejected);
  }
}

Object.defineProperty(WatchedPromise, "name", { value: "Promise" });

/** A request is what programs most often forget to await. */
export function watchFetch(): void {
  Object.assign(globalThis, { fetch: (...args: Parameters<typeof fetch>) => WatchedPromise.resolve(fetch(...args)) });
}
