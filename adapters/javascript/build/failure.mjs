// The error of a build that the user can fix. build.mjs prints its message without a stack trace.

export class Failure extends Error {}

/** The code needs something that the engine for fetch handlers lacks. */
export class Unsupported extends Failure {}

/** The project has no fetch handler, and runs on the engine for Node.js. */
export class NeedsNode extends Error {
  /** @param {string} [main] The module that seems to be the main one. */
  constructor(main) {
    super();
    this.main = main;
  }
}
