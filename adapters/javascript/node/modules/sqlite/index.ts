// The module node:sqlite.

import { coded, unavailable } from "../../core/index.ts";
import { BUSY_TIMEOUT_MS, Connection, type Definition, OPEN, OPTION } from "./connection.ts";
import { Prepared, type Settings, StatementSync } from "./statement.ts";
import { checked, invalidState, option, pathOf, toSql, withoutBigInt } from "./values.ts";

const noSessions = unavailable("a session of SQLite", "record the changes with triggers");
const noExtensions = unavailable("an extension of SQLite", "FTS5, JSON and R-trees are built in");

let connectionOf: (database: DatabaseSync) => Connection;

class DatabaseSync {
  readonly #connect: () => Connection;
  readonly #settings: Settings;
  #connection: Connection | undefined;

  static {
    connectionOf = (database) => database.#open;
  }

  constructor(location: unknown, options: Loose = {}) {
    const path = pathOf(location);
    checked("options", "object", options);
    const flag = (name: string, usual = false): boolean => option(options, name, "boolean") ?? usual;

    const access = flag("readOnly") ? OPEN.readOnly : OPEN.create;
    const timeoutMs = option(options, "timeout", "integer") ?? BUSY_TIMEOUT_MS;
    const switches = [
      [OPTION.foreignKeys, flag("enableForeignKeyConstraints", true)],
      [OPTION.quotedStringsInDdl, flag("enableDoubleQuotedStringLiterals")],
      [OPTION.quotedStringsInDml, flag("enableDoubleQuotedStringLiterals")],
      [OPTION.defensive, flag("defensive")],
    ] as const;
    this.#settings = {
      readBigInts: flag("readBigInts"),
      returnArrays: flag("returnArrays"),
      allowBareNamedParameters: flag("allowBareNamedParameters", true),
      allowUnknownNamedParameters: flag("allowUnknownNamedParameters"),
    };

    this.#connect = () => {
      const connection = new Connection(path, access, timeoutMs);
      for (const [name, isOn] of switches) connection.raw.configure(name, isOn);
      return connection;
    };
    if (flag("open", true)) this.open();
  }

  get isOpen(): boolean {
    return this.#connection !== undefined;
  }

  get isTransaction(): boolean {
    return this.#open.raw.isInTransaction();
  }

  open(): void {
    if (this.#connection) throw invalidState("database is already open");
    this.#connection = this.#connect();
  }

  close(): void {
    this.#open.raw.close();
    this.#connection = undefined;
  }

  [Symbol.dispose ?? Symbol.for("nodejs.dispose")](): void {
    if (this.#connection) this.close();
  }

  exec(sql: string): void {
    this.#open.execute(checked("sql", "string", sql));
  }

  prepare(sql: string): StatementSync {
    const connection = this.#open;
    const [raw, rest = ""] = connection.prepare(checked("sql", "string", sql));
    const isOpen = (): boolean => this.#connection === connection;

    const members = { sql: sql.slice(0, sql.length - rest.length), raw, connection, isOpen, settings: this.#settings };
    return new StatementSync(Object.assign(new Prepared(), members));
  }

  location(schema = "main"): string | null {
    return this.#open.raw.location(checked("dbName", "string", schema)) || null;
  }

  function(name: string, ...rest: Loose[]): void {
    const [options, call] = rest.length > 1 ? rest : [{}, rest[0]];
    this.#open.defineFunction(definitionOf(name, options, checked("function", "function", call).length), call);
  }

  aggregate(name: string, options: Loose): void {
    const { start } = checked("options", "object", options);
    if (start === undefined) {
      const message = 'The "options.start" argument must be a function or a primitive value.';
      throw coded("ERR_INVALID_ARG_TYPE", message, TypeError);
    }

    const step = checked("options.step", "function", options.step);
    const [inverse, result] = [option(options, "inverse", "function"), option(options, "result", "function")];
    const count = Math.max(step.length - 1, (inverse?.length ?? 0) - 1, 0);
    this.#open.defineAggregate(definitionOf(name, options, count), { start, step, inverse, result });
  }

  enableLoadExtension(isOn: boolean): void {
    if (isOn) noExtensions();
  }

  loadExtension(): never {
    return noExtensions();
  }

  createSession(): never {
    return noSessions();
  }

  applyChangeset(): never {
    return noSessions();
  }

  get #open(): Connection {
    if (!this.#connection) throw invalidState("database is not open");
    return this.#connection;
  }
}

/** The copy takes one step, so there is no progress to report. */
async function backup(database: DatabaseSync, path: unknown, options: Loose = {}): Promise<number> {
  const [source, target] = ["source", "target"].map((name) => option(options, name, "string") ?? "main");
  return connectionOf(database).backUp(source, pathOf(path), target);
}

function definitionOf(name: string, options: Loose, count: number): Definition {
  checked("options", "object", options);
  const flag = (member: string): boolean => option(options, member, "boolean") ?? false;

  return {
    name: checked("name", "string", name),
    count: flag("varargs") ? -1 : count,
    deterministic: flag("deterministic"),
    directOnly: flag("directOnly"),
    argument: flag("useBigIntArguments") ? (value) => value : withoutBigInt,
    returned(value) {
      const converted = toSql(value ?? null);
      if (converted !== undefined) return converted;

      const message =
        value instanceof Promise
          ? "Asynchronous user-defined functions are not supported"
          : "Returned JavaScript value cannot be converted to a SQLite value";
      throw Object.assign(coded("ERR_SQLITE_ERROR", message), { errcode: 1, errstr: "SQL logic error" });
    },
  };
}

export default { DatabaseSync, StatementSync, backup, constants: {} };
