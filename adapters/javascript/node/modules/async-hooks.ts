// The module node:async_hooks.
//
// The engine has no hook for promises. So `then` carries the context to its callbacks, and the build wraps each `await`
// if it has seen AsyncLocalStorage in the code.

import { type Context, manifest, state, unavailable, warnOnce } from "../core/index.ts";

const { then } = Promise.prototype;

class AsyncLocalStorage<T> {
  constructor() {
    if (!manifest.carriesContext) unavailable("AsyncLocalStorage", "the build has not found its name in the code")();
    // oxlint-disable-next-line no-thenable -- See the top of the file.
    Promise.prototype.then = thenInContext as typeof then;
  }

  static bind(callback: Callback): Callback {
    return bind(callback, state.context);
  }

  static snapshot(): Callback {
    return bind((callback: Callback, ...values: unknown[]) => callback(...values), state.context);
  }

  getStore(): T | undefined {
    return state.context?.get(this) as T | undefined;
  }

  run(store: T | undefined, callback: Callback, ...values: unknown[]): unknown {
    return bind(callback, new Map(state.context).set(this, store))(...values);
  }

  exit(callback: Callback, ...values: unknown[]): unknown {
    return this.run(undefined, callback, ...values);
  }

  enterWith(store: T | undefined): void {
    state.context = new Map(state.context).set(this, store);
  }

  disable(): void {
    this.enterWith(undefined);
  }
}

class AsyncResource {
  readonly #context = state.context;

  static bind(callback: Callback): Callback {
    return bind(callback, state.context);
  }

  runInAsyncScope(callback: Callback, receiver?: unknown, ...values: unknown[]): unknown {
    return bind(callback, this.#context).apply(receiver, values);
  }

  bind(callback: Callback): Callback {
    return bind(callback, this.#context);
  }

  emitDestroy(): this {
    return this;
  }

  asyncId(): number {
    return 0;
  }
}

function createHook(): object {
  const hook = {
    enable: (): object => (warnOnce("the callbacks of async_hooks.createHook never run"), hook),
    disable: (): object => hook,
  };
  return hook;
}

function thenInContext(this: Promise<unknown>, onFulfilled?: Callback, onRejected?: Callback): Promise<unknown> {
  const carried = (callback?: Callback): Callback | undefined =>
    typeof callback === "function" ? bind(callback, state.context) : undefined;
  return then.call(this, carried(onFulfilled), carried(onRejected));
}

function bind(callback: Callback, context: Context): Callback {
  return function (this: unknown, ...values) {
    const previous = state.context;
    state.context = context;
    try {
      return callback.apply(this, values);
    } finally {
      state.context = previous;
    }
  };
}

export default {
  AsyncLocalStorage,
  AsyncResource,
  createHook,
  executionAsyncId: (): number => 0,
  triggerAsyncId: (): number => 0,
};
