// What a database of better-sqlite3 shares with its statements, and how it converts values.

import { bytesOf, toBuffer } from "../../core/index.ts";
import { type Connection, fitsInteger } from "../../modules/sqlite/connection.ts";

const BUSY = "This database connection is busy executing a query";

export class State {
  readonly connection: Connection;
  readonly #logger: Callback | null;
  isOpen = true;
  isUnsafe = false;
  safeIntegers = false;
  iterators = 0;
  #isBusy = false;

  constructor(connection: Connection, logger: Callback | null) {
    [this.connection, this.#logger] = [connection, logger];
  }

  forReading(): Connection {
    if (!this.isOpen) throw new TypeError("The database connection is not open");
    if (this.#isBusy) throw new TypeError(BUSY);
    return this.connection;
  }

  forWriting(): Connection {
    return this.isUnsafe ? this.forReading() : this.forChanging();
  }

  /** For a change of the connection itself, which no iterator may see. */
  forChanging(): Connection {
    if (this.iterators > 0) throw new TypeError(BUSY);
    return this.forReading();
  }

  /** Logs a query and runs it. Meanwhile, callbacks cannot use the database. */
  run<T>(sqlOf: (() => unknown) | undefined, call: () => T): T {
    this.#isBusy = true;
    try {
      if (sqlOf) this.#logger?.call(undefined, sqlOf());
      return call();
    } finally {
      this.#isBusy = false;
    }
  }
}

/** Returns nothing for a value that SQLite cannot hold. */
export function toSql(value: unknown): SqlValue | undefined {
  if (typeof value === "number" || typeof value === "string") return value;
  if (value === null || value === undefined) return null;
  if (typeof value === "bigint") return fitsInteger(value) ? value : undefined;
  return ArrayBuffer.isView(value) ? bytesOf(value) : undefined;
}

export function fromSql(value: SqlValue, wantsBigInts: boolean): SqlValue {
  if (typeof value === "bigint") return wantsBigInts ? value : Number(value);
  return typeof value === "object" && value !== null ? toBuffer(value) : value;
}

/** A method without an argument turns its setting on. */
export function flagOf(values: unknown[]): boolean {
  if (values.length === 0) return true;
  if (typeof values[0] !== "boolean") throw new TypeError("Expected first argument to be a boolean");
  return values[0];
}
