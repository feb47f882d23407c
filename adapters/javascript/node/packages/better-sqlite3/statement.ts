// The class Statement of better-sqlite3.

import type { Connection } from "../../modules/sqlite/connection.ts";
import { flagOf, fromSql, type State, toSql } from "./state.ts";

type Mode = "flat" | "pluck" | "raw" | "expand";

export class Statement {
  declare readonly source: string;
  declare readonly reader: boolean;
  readonly #state: State;
  readonly #raw: EngineStatement;
  #mode: Mode = "flat";
  #safeIntegers: boolean;
  #isBound = false;
  #isIterating = false;

  constructor(state: State, raw: EngineStatement, members: { database: object; source: string; reader: boolean }) {
    [this.#state, this.#raw, this.#safeIntegers] = [state, raw, state.safeIntegers];
    Object.assign(this, members, { readonly: raw.isReadOnly });
  }

  get busy(): boolean {
    return this.#isIterating;
  }

  run(...values: unknown[]): object {
    const connection = this.#begin(values, this.#state.forWriting());
    const [, totalBefore] = connection.raw.changes(false);
    this.#state.run(this.#raw.expanded, () => connection.first(this.#raw, false));

    // SQLite keeps the count of the last statement that could change rows.
    const [changes, total, rowId] = connection.raw.changes(false);
    const lastInsertRowid = this.#safeIntegers ? BigInt(rowId) : Number(rowId);
    return { changes: total === totalBefore ? 0 : changes, lastInsertRowid };
  }

  get(...values: unknown[]): unknown {
    const connection = this.#beginReading(values);
    const row = this.#state.run(this.#raw.expanded, () => connection.first(this.#raw, this.#safeIntegers));
    return row && this.#shaper()(row);
  }

  all(...values: unknown[]): unknown[] {
    const connection = this.#beginReading(values);
    const rows = this.#state.run(this.#raw.expanded, () => connection.all(this.#raw, this.#safeIntegers));
    return rows.length > 0 ? rows.map(this.#shaper()) : rows;
  }

  iterate(...values: unknown[]): IterableIterator<unknown> {
    const [state, connection] = [this.#state, this.#beginReading(values)];
    let shape: ((row: SqlValue[]) => unknown) | undefined;
    let isDone = false;
    this.#isIterating = true;
    state.iterators++;

    const finish = (): IteratorResult<unknown> => {
      if (!isDone) {
        state.forReading();
        [isDone, this.#isIterating] = [true, false];
        state.iterators--;
        connection.reset(this.#raw);
      }
      return { value: undefined, done: true };
    };
    const next = (): IteratorResult<unknown> => {
      if (isDone) return finish();
      state.forReading();

      let row;
      try {
        row = state.run(shape ? undefined : this.#raw.expanded, () => connection.next(this.#raw, this.#safeIntegers));
      } finally {
        if (!row) finish();
      }
      return row ? { value: (shape ??= this.#shaper())(row), done: false } : finish();
    };

    const iterator = { statement: this, next, return: finish, [Symbol.iterator]: (): Loose => iterator };
    return iterator;
  }

  bind(...values: unknown[]): this {
    if (this.#isBound) throw new TypeError("The bind() method can only be invoked once per statement object");
    this.#begin(values, this.#state.forReading());
    this.#isBound = true;
    return this;
  }

  pluck(...values: unknown[]): this {
    return this.#toggle("pluck", values);
  }

  raw(...values: unknown[]): this {
    return this.#toggle("raw", values);
  }

  expand(...values: unknown[]): this {
    return this.#toggle("expand", values);
  }

  safeIntegers(...values: unknown[]): this {
    this.#requireIdle();
    this.#safeIntegers = flagOf(values);
    return this;
  }

  columns(): object[] {
    if (!this.reader) throw new TypeError("The columns() method is only for statements that return data");
    this.#state.forReading();

    const names = this.#raw.names();
    return this.#raw.origins().map(([column = null, table = null, database = null, type = null], index) => {
      return { name: names[index], column, table, database, type };
    });
  }

  toString(): string {
    return (this.#isBound && this.#state.isOpen && this.#raw.expanded()) || this.source;
  }

  #toggle(mode: Mode, values: unknown[]): this {
    if (!this.reader) throw new TypeError(`The ${mode}() method is only for statements that return data`);
    this.#requireIdle();

    if (flagOf(values)) this.#mode = mode;
    else if (this.#mode === mode) this.#mode = "flat";
    return this;
  }

  #requireIdle(): void {
    if (this.#isIterating) throw new TypeError("This statement is busy executing a query");
  }

  #beginReading(values: unknown[]): Connection {
    if (!this.reader) throw new TypeError("This statement does not return data. Use run() instead");
    return this.#begin(values, this.#state.forReading());
  }

  #begin(values: unknown[], connection: Connection): Connection {
    this.#requireIdle();
    if (!this.#isBound) connection.bind(this.#raw, arrange(this.#raw.parameters, values));
    else if (values.length > 0) throw new TypeError("This statement already has bound parameters");
    return connection;
  }

  /** The names are known only after the first step, since a change of the schema can change them. */
  #shaper(): (row: SqlValue[]) => unknown {
    const [mode, wantsBigInts] = [this.#mode, this.#safeIntegers];
    if (mode === "pluck") return (row) => fromSql(row[0], wantsBigInts);
    if (mode === "raw") return (row) => row.map((value) => fromSql(value, wantsBigInts));

    const names = this.#raw.names();
    const tables = mode === "expand" ? this.#raw.origins().map(([, table]) => table ?? "$") : undefined;
    return (row) => {
      const shaped: Loose = {};
      for (let index = 0; index < row.length; index++) {
        const target = tables ? memberOf(shaped, tables[index]) : shaped;
        target[names[index]] = fromSql(row[index], wantsBigInts);
      }
      return shaped;
    };
  }
}

function memberOf(parent: Loose, name: string): object {
  return Object.hasOwn(parent, name) ? parent[name] : (parent[name] = {});
}

/** Arguments and arrays fill the anonymous parameters in their order, and one object fills those with names. */
function arrange(parameters: (string | undefined)[], given: unknown[]): SqlValue[] {
  const anonymous: SqlValue[] = [];
  let named: Loose;
  for (const value of given) {
    if (Array.isArray(value)) {
      for (const element of value) anonymous.push(bindable(element));
    } else if (!isPlainObject(value)) {
      anonymous.push(bindable(value));
    } else if (named) {
      throw new TypeError("You cannot specify named parameters in two different objects");
    } else {
      named = value;
    }
  }

  const wanted = parameters.reduce((count, name) => (name ? count : count + 1), 0);
  if (anonymous.length > wanted) throw new RangeError("Too many parameter values were provided");
  if (!named && wanted < parameters.length) throw new TypeError("Missing named parameters");
  if (anonymous.length < wanted) throw new RangeError("Too few parameter values were provided");
  if (wanted === parameters.length) return anonymous;

  anonymous.reverse();
  return parameters.map((name): SqlValue => {
    if (!name) return anonymous.pop() as SqlValue;
    if (!Object.hasOwn(named, name.slice(1))) throw new RangeError(`Missing named parameter "${name.slice(1)}"`);
    return bindable(named[name.slice(1)]);
  });
}

function isPlainObject(value: unknown): boolean {
  return typeof value === "object" && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}

function bindable(value: unknown): SqlValue {
  const converted = toSql(value);
  if (converted !== undefined) return converted;
  throw typeof value === "bigint"
    ? new RangeError("The bound string, buffer, or bigint is too big")
    : new TypeError("SQLite3 can only bind numbers, strings, bigints, buffers, and null");
}
