// The class StatementSync of node:sqlite.

import { coded } from "../../core/index.ts";
import type { Connection } from "./connection.ts";
import { checked, invalidState, toSql, withoutBigInt } from "./values.ts";

export interface Settings {
  readBigInts: boolean;
  returnArrays: boolean;
  allowBareNamedParameters: boolean;
  allowUnknownNamedParameters: boolean;
}

/** What the database gives to a new statement. */
export class Prepared {
  declare sql: string;
  declare raw: EngineStatement | undefined;
  declare connection: Connection;
  declare isOpen: () => boolean;
  declare settings: Settings;
}

export class StatementSync {
  readonly #prepared: Prepared;
  readonly #connection: Connection;
  readonly #settings: Settings;

  constructor(prepared: Prepared) {
    if (!(prepared instanceof Prepared)) throw coded("ERR_ILLEGAL_CONSTRUCTOR", "Illegal constructor");
    [this.#prepared, this.#connection, this.#settings] = [prepared, prepared.connection, { ...prepared.settings }];
  }

  get sourceSQL(): string {
    return this.#raw && this.#prepared.sql;
  }

  get expandedSQL(): string | undefined {
    return this.#raw.expanded();
  }

  run(...values: unknown[]): object {
    const { readBigInts } = this.#settings;
    this.#connection.first(this.#bound(values), readBigInts);

    const [changes, , rowId] = this.#connection.raw.changes(readBigInts);
    return { lastInsertRowid: readBigInts ? rowId : Number(rowId), changes };
  }

  get(...values: unknown[]): unknown {
    const row = this.#connection.first(this.#bound(values), this.#settings.readBigInts);
    return row && this.#shaper()(row);
  }

  all(...values: unknown[]): unknown[] {
    return this.#connection.all(this.#bound(values), this.#settings.readBigInts).map(this.#shaper());
  }

  iterate(...values: unknown[]): Iterator<unknown> {
    this.#bound(values);
    let shape: ((row: SqlValue[]) => unknown) | undefined;
    let isDone = false;

    const finish = (): IteratorResult<unknown> => {
      if (!isDone) this.#connection.reset(this.#raw);
      isDone = true;
      return { __proto__: null, done: true, value: null } as Loose;
    };
    const next = (): IteratorResult<unknown> => {
      try {
        const row = !isDone && this.#connection.next(this.#raw, this.#settings.readBigInts);
        if (row) return { __proto__: null, done: false, value: (shape ??= this.#shaper())(row) } as Loose;
      } catch (error) {
        finish();
        throw error;
      }
      return finish();
    };
    return Object.assign(Object.create(Iterator.prototype), { next, return: finish });
  }

  columns(): object[] {
    const names = this.#raw.names();
    return this.#raw.origins().map(([column = null, table = null, database = null, type = null], index) => {
      return { __proto__: null, column, database, name: names[index], table, type };
    });
  }

  setReadBigInts(isOn: boolean): void {
    this.#settings.readBigInts = checked("readBigInts", "boolean", isOn);
  }

  setReturnArrays(isOn: boolean): void {
    this.#settings.returnArrays = checked("returnArrays", "boolean", isOn);
  }

  setAllowBareNamedParameters(isOn: boolean): void {
    this.#settings.allowBareNamedParameters = checked("allowBareNamedParameters", "boolean", isOn);
  }

  setAllowUnknownNamedParameters(isOn: boolean): void {
    this.#settings.allowUnknownNamedParameters = checked("enabled", "boolean", isOn);
  }

  get #raw(): EngineStatement {
    const { raw, isOpen } = this.#prepared;
    if (!raw || !isOpen()) throw invalidState("statement has been finalized");
    return raw;
  }

  #bound(given: unknown[]): EngineStatement {
    const raw = this.#raw;
    const values: SqlValue[] = raw.parameters.map(() => null);
    const set = (index: number, value: unknown): void => {
      const converted = toSql(value);
      if (converted === undefined) {
        const message = `Provided value cannot be bound to SQLite parameter ${index + 1}.`;
        throw coded("ERR_INVALID_ARG_TYPE", message, TypeError);
      }
      values[index] = converted;
    };

    if (typeof given[0] === "object" && given[0] !== null && !ArrayBuffer.isView(given[0])) {
      for (const [name, value] of Object.entries(given.shift() as object)) {
        const index = this.#indexOf(name, raw.parameters);
        if (index >= 0) set(index, value);
        else if (!this.#settings.allowUnknownNamedParameters) throw invalidState(`Unknown named parameter '${name}'`);
      }
    }

    let index = 0;
    for (const value of given) {
      while ((raw.parameters[index]?.[0] ?? "?") !== "?") index++;
      set(index++, value);
    }
    this.#connection.bind(raw, values);
    return raw;
  }

  #indexOf(name: string, parameters: (string | undefined)[]): number {
    if (parameters.includes(name) || !this.#settings.allowBareNamedParameters) return parameters.indexOf(name);

    const [first, second] = parameters.filter((it) => it?.slice(1) === name);
    if (second) {
      const reason = `because of conflicting names '${first}' and '${second}'`;
      throw invalidState(`Cannot create bare named parameter '${name}' ${reason}.`);
    }
    return first ? parameters.indexOf(first) : -1;
  }

  /** The names are known only after the first step, since a change of the schema can change them. */
  #shaper(): (row: SqlValue[]) => unknown {
    const { readBigInts, returnArrays } = this.#settings;
    const names = returnArrays ? [] : this.#raw.names();

    return (row) => {
      const shaped = returnArrays ? row : Object.create(null);
      for (let index = 0; index < row.length; index++) {
        const value = row[index];
        shaped[returnArrays ? index : names[index]] =
          typeof value === "bigint" && !readBigInts ? withoutBigInt(value) : value;
      }
      return shaped;
    };
  }
}
