// Takes the place of the native addon of the package sqlite3, and of the function that loads it.

import { unavailable } from "../../core/index.ts";
import { codeName } from "../../modules/sqlite/codes.ts";
import { BUSY_TIMEOUT_MS, Connection, OPEN, OPTION } from "../../modules/sqlite/connection.ts";
import { answer, failure, FINAL, Queue } from "./queue.ts";
import { queues, Statement } from "./statement.ts";

const FLAGS = {
  OPEN_READONLY: 1,
  OPEN_READWRITE: 2,
  OPEN_CREATE: 4,
  OPEN_URI: 0x40,
  OPEN_FULLMUTEX: 0x10000,
  OPEN_SHAREDCACHE: 0x20000,
  OPEN_PRIVATECACHE: 0x40000,
};
const PRIMARY_CODES = 27;
/** A longer script runs in one piece, and cannot wait for another connection of its task. */
const STEPWISE_CHARACTERS_MAX = 64 << 10;

class Database {
  declare emit: (event: string) => void;
  declare readonly filename: string;
  readonly #queue = new Queue();

  constructor(filename: string, ...rest: Loose[]) {
    if (typeof filename !== "string") throw new TypeError("String expected");
    const mode = typeof rest[0] === "number" ? rest.shift() : OPEN.create | FLAGS.OPEN_FULLMUTEX;
    if (mode & FLAGS.OPEN_SHAREDCACHE) unavailable("the shared cache of SQLite", "use one connection")();
    Object.defineProperties(this, { filename: { value: filename }, mode: { value: mode } });
    queues.set(this, this.#queue);

    this.#schedule(rest[0], "open", () => {
      const connection = new Connection(filename, mode, BUSY_TIMEOUT_MS, (it) => failure(it.errcode, it.message));
      // This package keeps the defaults of SQLite.
      connection.raw.configure(OPTION.foreignKeys, false);
      connection.raw.configure(OPTION.quotedStringsInDdl, true);
      connection.raw.configure(OPTION.quotedStringsInDml, true);
      this.#queue.connection = connection;
    });
  }

  get open(): boolean {
    return this.#queue.connection !== undefined;
  }

  close(callback?: Callback): this {
    return this.#schedule(callback, "close", () => {
      this.#queue.open.raw.close();
      this.#queue.connection = undefined;
    });
  }

  exec(sql: string, callback?: Callback): this {
    if (typeof sql !== "string") throw new TypeError("Argument 0 must be a string");

    // After a lock, this goes on with the statement that has met it.
    return this.#schedule(callback, undefined, () => {
      const connection = this.#queue.open;
      if (sql.length > STEPWISE_CHARACTERS_MAX) return once(() => connection.execute(sql));
      while (sql) {
        const [statement, rest = ""] = connection.prepare(sql);
        if (statement) connection.all(statement, false);
        sql = rest;
      }
    });
  }

  wait(callback?: Callback): this {
    return this.#schedule(callback, undefined, () => this.#queue.open);
  }

  serialize(callback?: Callback): this {
    callback?.call(this);
    return this;
  }

  parallelize(callback?: Callback): this {
    return this.serialize(callback);
  }

  configure(name: string, value: unknown): this {
    if (name === "busyTimeout") return this.exec(`PRAGMA busy_timeout = ${Number(value) | 0}`);
    return value === false ? this : unavailable(`the setting '${name}' of sqlite3`)();
  }

  interrupt(): never {
    return unavailable("the interruption of a query")();
  }

  loadExtension(): never {
    return unavailable("an extension of SQLite", "FTS5, JSON and R-trees are built in")();
  }

  #schedule(callback: unknown, event: string | undefined, work: () => unknown): this {
    this.#queue.add(work, (error) => {
      answer(this, callback, error);
      if (event && !error) this.emit(event);
    });
    return this;
  }
}

/** A script that has met a lock halfway must not start again. */
function once(work: () => void): void {
  try {
    work();
  } catch (error) {
    throw Object.defineProperty(error, FINAL, { value: true });
  }
}

function version(): object {
  const connection = new Connection(":memory:", OPEN.create, 0);
  const [statement] = connection.prepare("SELECT sqlite_version(), sqlite_source_id()");
  const [VERSION, SOURCE_ID] = connection.first(statement as EngineStatement, false) as string[];
  return { VERSION, SOURCE_ID, VERSION_NUMBER: VERSION.split(".").reduce((sum, part) => sum * 1000 + Number(part), 0) };
}

export default {
  Database,
  Statement,
  Backup: unavailable("the class Backup of sqlite3", "use VACUUM INTO"),
  ...FLAGS,
  ...version(),
  ...Object.fromEntries(
    Array.from({ length: PRIMARY_CODES }, (_, code) => [codeName(code).slice("SQLITE_".length), code]),
  ),
};
