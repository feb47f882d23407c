// Many packages extend a class of Node.js with `Parent.call(this)`, which a class of JavaScript forbids.

/** The method that takes the place of a constructor. */
export const INIT = Symbol("init");

type Initialized = { [INIT](...values: Loose[]): void };

/** Returns a function with the prototype of the class. The class must have no constructor, and only declared fields. */
export function callable<T extends Initialized>(type: new () => T, name: string): new (...values: Loose[]) => T {
  const { prototype } = type;
  const init = prototype[INIT];

  function Constructor(this: T, ...values: unknown[]): T | undefined {
    if (!(this instanceof Constructor)) return Reflect.construct(Constructor, values);
    init.apply(this, values);
    return undefined;
  }
  Constructor.prototype = prototype;
  Object.defineProperty(Constructor, "name", { value: name });
  Object.setPrototypeOf(Constructor, Object.getPrototypeOf(type));

  // Mocks copy the methods in a loop.
  for (const key of Object.getOwnPropertyNames(prototype)) {
    const { value } = Object.getOwnPropertyDescriptor(prototype, key) ?? {};
    if (value && key !== "constructor") Object.defineProperty(prototype, key, { enumerable: true });
  }
  prototype.constructor = Constructor;
  return Constructor as Loose;
}
