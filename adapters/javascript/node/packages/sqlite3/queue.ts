// The order of the calls of one database of the package sqlite3, and their errors.
//
// The addon runs calls on threads. Here they run one after another, as in its mode `serialize`, each in its own turn of
// the event loop. A call that meets a lock waits with a timer, so that another connection can end its transaction.

import { engine, state } from "../../core/index.ts";
import { codeName } from "../../modules/sqlite/codes.ts";
import type { Connection } from "../../modules/sqlite/connection.ts";

export const MISUSE = 21;
/** Marks an error after which a call must not run again. */
export const FINAL = Symbol("final");
const BUSY = 5;
const RETRY_INTERVAL_MS = 2;

/** `work` runs again if it meets a lock. `report` gets its error or its result. */
interface Job {
  work(): unknown;
  report(error: Error | null, result?: Loose): void;
  context: typeof state.context;
  startMs?: number;
}

export class Queue {
  connection: Connection | undefined;
  readonly #jobs: Job[] = [];

  get open(): Connection {
    if (!this.connection) throw failure(MISUSE, "Database is closed");
    return this.connection;
  }

  add(work: Job["work"], report: Job["report"]): void {
    if (this.#jobs.push({ work, report, context: state.context }) === 1) setImmediate(this.#runFirst);
  }

  readonly #runFirst = (): void => {
    const [job] = this.#jobs;
    job.startMs ??= engine.now();

    let [error, result]: Loose[] = [null];
    try {
      result = job.work();
    } catch (thrown) {
      error = thrown;
    }
    if (error?.errno === BUSY && !error[FINAL] && engine.now() - job.startMs < this.#timeoutMs()) {
      return void setTimeout(this.#runFirst, RETRY_INTERVAL_MS);
    }

    this.#jobs.shift();
    if (this.#jobs.length > 0) setImmediate(this.#runFirst);
    state.context = job.context;
    job.report(error, result);
  };

  #timeoutMs(): number {
    const [statement] = this.connection?.prepare("PRAGMA busy_timeout") ?? [];
    return statement ? Number(this.open.first(statement, false)?.[0]) : 0;
  }
}

export function failure(extendedCode: number, message: string): Error {
  const errno = extendedCode & 0xff;
  return Object.assign(new Error(`${codeName(errno)}: ${message}`), { errno, code: codeName(errno) });
}

/** An error without a callback becomes an event. */
export function answer(owner: Loose, callback: unknown, error: Error | null, ...results: unknown[]): void {
  if (typeof callback === "function") callback.call(owner, error, ...(error ? [] : results));
  else if (error) owner.emit("error", error);
}
