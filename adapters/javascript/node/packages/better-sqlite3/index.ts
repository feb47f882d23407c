// Takes the place of the native addon of the package better-sqlite3, and of the function that loads it.

import { toBuffer, unavailable } from "../../core/index.ts";
import { codeName } from "../../modules/sqlite/codes.ts";
import { Connection, type Definition, OPEN, OPTION } from "../../modules/sqlite/connection.ts";
import { Statement } from "./statement.ts";
import { flagOf, fromSql, State, toSql } from "./state.ts";

/** In place of true or false, the package passes this for the setting of the database. */
const DEFAULT_INTEGERS = 2;
const ONLY_COMMENTS = /^(?:[\s;]|--[^\n]*(?:\n|$)|\/\*(?:[^*]|\*(?!\/))*(?:\*\/|\*?$))*$/;

let SqliteError: new (message: string, code: string) => Error;

class Database {
  readonly name: string;
  readonly memory: boolean;
  readonly readonly: boolean;
  readonly #state: State;

  constructor(...values: [string, string, boolean, boolean, boolean, number, Callback | null, Buffer | null, number?]) {
    const [path, name, isInMemory, isReadOnly, mustExist, timeoutMs, logger, content, descriptor] = values;
    if (typeof descriptor === "number") unavailable("a database from a file descriptor", "pass its path")();
    [this.name, this.memory, this.readonly] = [name, isInMemory, isReadOnly];

    const access = isReadOnly ? OPEN.readOnly : mustExist ? OPEN.readWrite : OPEN.create;
    const translate = (error: Loose): Error => new SqliteError(error.message, codeName(error.errcode));
    const connection = new Connection(path, content ? OPEN.create : access, timeoutMs, translate);
    connection.raw.configure(OPTION.defensive, true);

    if (content) connection.attempt(() => connection.raw.deserialize(content));
    if (content && isReadOnly) connection.execute("PRAGMA query_only = ON");
    this.#state = new State(connection, logger);
  }

  get open(): boolean {
    return this.#state.isOpen;
  }

  get inTransaction(): boolean {
    return this.open && this.#state.connection.raw.isInTransaction();
  }

  prepare(sql: unknown, database: object, isPragma: boolean, isExplained = false): Statement {
    const state = this.#state;
    const [raw, rest = ""] = (isPragma ? state.forWriting() : state.forReading()).prepare(textOf(sql));
    if (!raw) throw new RangeError("The supplied SQL string contains no statements");
    if (!ONLY_COMMENTS.test(rest)) throw new RangeError("The supplied SQL string contains more than one statement");

    const members = { database, source: sql as string, reader: raw.returnsRows || isPragma };
    // EXPLAIN needs no values.
    return new Statement(state, isExplained ? { ...raw, parameters: [] } : raw, members);
  }

  exec(sql: unknown): void {
    const [text, connection] = [textOf(sql), this.#state.forWriting()];
    this.#state.run(
      () => text,
      () => connection.execute(text),
    );
  }

  close(): void {
    if (!this.open) return;
    this.#state.forChanging().raw.close();
    this.#state.isOpen = false;
  }

  defaultSafeIntegers(...values: unknown[]): void {
    this.#state.safeIntegers = flagOf(values);
  }

  unsafeMode(...values: unknown[]): void {
    this.#state.isUnsafe = flagOf(values);
    this.#state.connection.raw.configure(OPTION.defensive, !this.#state.isUnsafe);
  }

  function(call: Callback, ...settings: Loose[]): void {
    this.#state.forChanging().defineFunction(this.#definitionOf(settings), call);
  }

  aggregate(start: unknown, step: Callback, inverse: Callback, result: Callback, ...settings: Loose[]): void {
    const keep = (next: unknown, before: unknown): unknown => (next === undefined ? before : next);
    this.#state.forChanging().defineAggregate(this.#definitionOf(settings), { start, step, inverse, result }, keep);
  }

  serialize(schema: string): Buffer {
    const connection = this.#state.forChanging();
    return toBuffer(connection.attempt(() => connection.raw.serialize(schema)));
  }

  /** The copy takes one step, so there is no progress to report. */
  backup(_database: object, schema: string, path: string): object {
    const transfer = (): object => ({ totalPages: this.#state.forReading().backUp(schema, path), remainingPages: 0 });
    return { transfer, close(): void {} };
  }

  table(): never {
    return unavailable("a virtual table in JavaScript", "use a temporary table, or json_each")();
  }

  loadExtension(): never {
    return unavailable("an extension of SQLite", "FTS5, JSON and R-trees are built in")();
  }

  #definitionOf([name, count, integers, deterministic, directOnly]: Loose[]): Definition {
    const wantsBigInts = integers === DEFAULT_INTEGERS ? this.#state.safeIntegers : Boolean(integers);
    const returned = (value: unknown): SqlValue => {
      const converted = toSql(value);
      if (converted !== undefined) return converted;
      throw typeof value === "bigint"
        ? new RangeError(`User-defined function ${name}() returned a bigint that was too big`)
        : new TypeError(`User-defined function ${name}() returned an invalid value`);
    };
    return { name, count, deterministic, directOnly, argument: (value) => fromSql(value, wantsBigInts), returned };
  }
}

function textOf(sql: unknown): string {
  if (typeof sql !== "string") throw new TypeError("Expected first argument to be a string");
  return sql;
}

function initialize(type: typeof SqliteError): void {
  SqliteError = type;
}

const addon = { Database, Statement, initialize, setErrorConstructor: initialize };
const load = (): object => addon;

// Up to version 12, the package calls the package `bindings`. Later ones call `getBinding` of their own module.
export default Object.assign(load, { getBinding: load });
