// The class Statement of the package sqlite3.

import { toBuffer } from "../../core/index.ts";
import { fitsInteger } from "../../modules/sqlite/connection.ts";
import { answer, failure, MISUSE, type Queue } from "./queue.ts";

/** Each value with its name, or with its position from 1. */
type Bindings = [string | number, SqlValue][];

const RANGE = 25;

export const queues = new WeakMap<object, Queue>();

export class Statement {
  declare lastID: number;
  declare changes: number;
  readonly #queue: Queue;
  readonly #database: object;
  #raw: EngineStatement | undefined;
  #stage: "usable" | "invalid" | "finalized" = "usable";
  /** The rows that `get` has returned since the last reset, and the result from which its further calls take theirs. */
  #position = 0;
  #rows: object[] | undefined;

  constructor(database: object, sql: string, callback?: Callback) {
    const queue = queues.get(database);
    if (!queue) throw new TypeError("Database object expected");
    if (typeof sql !== "string") throw new TypeError("SQL query expected");
    [this.#queue, this.#database] = [queue, database];
    Object.defineProperty(this, "sql", { value: sql });

    queue.add(
      () => ([this.#raw] = queue.open.prepare(sql)),
      (error) => {
        if (error) this.#stage = "invalid";
        answer(this, callback, error);
      },
    );
  }

  bind(...values: unknown[]): this {
    return this.#schedule(values, () => []);
  }

  reset(callback?: Callback): this {
    return this.#schedule(callback ? [callback] : [], () => (this.#rewind(), []));
  }

  run(...values: unknown[]): this {
    return this.#schedule(values, (raw) => {
      this.#rewind();
      if (raw) this.#queue.open.first(raw, false);
      const [changes, , rowId] = this.#queue.open.raw.changes(false);
      [this.lastID, this.changes] = [Number(rowId), Number(changes)];
      return [];
    });
  }

  /** No call leaves the statement open, because that would keep the database locked. */
  get(...values: unknown[]): this {
    return this.#schedule(values, (raw) => {
      if (!raw || (this.#position > 0 && !raw.isReadOnly)) return [];
      if (this.#position > 0) return (this.#rows ??= this.#all(raw)).slice(this.#position, ++this.#position);

      const row = this.#queue.open.first(raw, false);
      this.#position = 1;
      return row ? [shaped(raw.names(), row)] : [];
    });
  }

  all(...values: unknown[]): this {
    return this.#schedule(values, (raw) => (this.#rewind(), [this.#all(raw)]));
  }

  each(...values: Loose[]): this {
    const complete = typeof values.at(-1) === "function" && typeof values.at(-2) === "function" && values.pop();
    const callback = typeof values.at(-1) === "function" && values.pop();
    const deliver = (error: Error | null, rows: object[] = []): void => {
      if (error) answer(this, callback, error);
      for (const row of rows) answer(this, callback, null, row);
      answer(this, complete, null, rows.length);
    };
    return this.#schedule([...values, deliver], (raw) => (this.#rewind(), [this.#all(raw)]));
  }

  finalize(callback?: Callback): object {
    this.#queue.add(
      () => (this.#raw = undefined),
      () => {
        if (this.#stage === "invalid") return;
        this.#stage = "finalized";
        callback?.call(this);
      },
    );
    return this.#database;
  }

  /** `work` returns what the callback gets after the error. A statement that has reported invalid SQL stays silent. */
  #schedule(values: unknown[], work: (raw: EngineStatement | undefined) => unknown[]): this {
    const callback = typeof values.at(-1) === "function" ? values.pop() : undefined;
    const bindings = bindingsOf(values);

    const bindAndWork = (): unknown[] | undefined => {
      if (this.#stage === "invalid") return undefined;
      if (this.#stage === "finalized") throw failure(MISUSE, "Statement is already finalized");
      if (this.#raw && bindings.length > 0) {
        this.#rewind();
        this.#queue.open.bind(this.#raw, arrange(this.#raw.parameters, bindings));
      }
      return work(this.#raw);
    };
    this.#queue.add(bindAndWork, (error, results) => {
      if (error || results) answer(this, callback, error, ...(results ?? []));
    });
    return this;
  }

  #rewind(): void {
    [this.#position, this.#rows] = [0, undefined];
  }

  #all(raw: EngineStatement | undefined): object[] {
    if (!raw) return [];
    const [rows, names] = [this.#queue.open.all(raw, false), raw.names()];
    return rows.map((row) => shaped(names, row));
  }
}

function shaped(names: string[], row: SqlValue[]): object {
  const object: Record<string, unknown> = {};
  for (let index = 0; index < row.length; index++) {
    const value = row[index];
    object[names[index]] =
      typeof value === "bigint" ? Number(value) : value instanceof Uint8Array ? toBuffer(value) : value;
  }
  return object;
}

function bindingsOf(values: unknown[]): Bindings {
  const [first] = values;
  const isValue = typeof first !== "object" || !first || [Date, RegExp, Uint8Array].some((it) => first instanceof it);
  const entries: [string | number, unknown][] =
    isValue || Array.isArray(first)
      ? Array.from(isValue ? values : (first as unknown[]), (value, index) => [index + 1, value])
      : Object.entries(first).map(([name, value]) => [/^\d+$/.test(name) ? Number(name) : name, value]);
  return entries.filter(([, value]) => value !== undefined).map(([name, value]) => [name, toSql(value)]);
}

function arrange(parameters: (string | undefined)[], bindings: Bindings): SqlValue[] {
  const values: SqlValue[] = parameters.map(() => null);
  for (const [name, value] of bindings) {
    const index = typeof name === "number" ? name - 1 : parameters.indexOf(name);
    if (index < 0 || index >= values.length) throw failure(RANGE, "column index out of range");
    values[index] = value;
  }
  return values;
}

/** The package binds a number as an integer only if it has 32 bits. */
function toSql(value: unknown): SqlValue {
  if (typeof value === "string" || value === null) return value;
  if (typeof value === "number") return value === (value | 0) ? BigInt(value) : value;
  if (typeof value === "boolean") return BigInt(value);
  if (typeof value === "bigint" && fitsInteger(value)) return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (value instanceof Date) return value.getTime();
  if (typeof value !== "object") throw new TypeError("Data type is not supported");
  return value instanceof RegExp ? `${value}` : "[object Object]";
}
