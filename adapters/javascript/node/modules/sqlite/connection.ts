// What the interfaces to SQLite share: a connection with its user-defined functions, and the order of calls for a query.

import { absolute, engine, hostPath } from "../../core/index.ts";

export const OPEN = { readOnly: 1, readWrite: 2, create: 6 };
export const OPTION = { foreignKeys: 1002, defensive: 1010, quotedStringsInDml: 1013, quotedStringsInDdl: 1014 };
/** Even a reader waits for other tasks, so each interface needs a timeout by default. */
export const BUSY_TIMEOUT_MS = 5000;

const DETERMINISTIC = 0x800;
const DIRECT_ONLY = 0x80000;

export interface Definition {
  name: string;
  /** -1 allows any number of arguments. */
  count: number;
  deterministic: boolean;
  directOnly: boolean;
  /** Converts an argument, whose integers are bigints. */
  argument(value: SqlValue): unknown;
  returned(value: unknown): SqlValue;
}

export interface Aggregate {
  start: unknown;
  step: Callback;
  inverse?: Callback | null;
  result?: Callback | null;
}

type Handler = (event: SqlEvent, group: number, values: SqlValue[]) => SqlValue;

interface Calls {
  handlers: Handler[];
  /** What a user-defined function has thrown. */
  thrown?: [unknown];
}

let workingFolder: string | undefined;

export class Connection {
  readonly raw: EngineDatabase;
  readonly #translate: (error: Loose) => unknown;
  readonly #calls: Calls = { handlers: [] };
  readonly #dispatch = dispatcherOf(this.#calls);

  /** `translate` converts an error of SQLite. */
  constructor(path: string, flags: number, timeoutMs: number, translate = (error: Loose): unknown => error) {
    this.#translate = translate;
    this.raw = this.attempt(() => engine.openDatabase(located(path), flags));
    this.execute(`PRAGMA busy_timeout = ${timeoutMs}`);
  }

  /** Every call that can fail in SQLite goes through this. */
  attempt<T>(call: () => T): T {
    try {
      return call();
    } catch (error) {
      const thrown = this.#calls.thrown;
      this.#calls.thrown = undefined;
      if (thrown) throw thrown[0];
      throw (error as Loose)?.code === "ERR_SQLITE_ERROR" ? this.#translate(error) : error;
    }
  }

  execute(sql: string): void {
    followWorkingFolder();
    this.attempt(() => this.raw.execute(sql, this.#dispatch));
  }

  prepare(sql: string): [first: EngineStatement | undefined, rest: string | undefined] {
    followWorkingFolder();
    return this.attempt(() => this.raw.prepare(sql));
  }

  bind(statement: EngineStatement, values: SqlValue[]): void {
    this.attempt(() => statement.bind(values));
  }

  next(statement: EngineStatement, wantsBigInts: boolean): SqlValue[] | undefined {
    return this.attempt(() => statement.step(wantsBigInts, this.#dispatch));
  }

  reset(statement: EngineStatement): void {
    this.attempt(statement.reset);
  }

  first(statement: EngineStatement, wantsBigInts: boolean): SqlValue[] | undefined {
    const row = this.next(statement, wantsBigInts);
    if (row) this.reset(statement);
    return row;
  }

  all(statement: EngineStatement, wantsBigInts: boolean): SqlValue[][] {
    return this.attempt(() => {
      const rows = [];
      for (let row; (row = statement.step(wantsBigInts, this.#dispatch));) rows.push(row);
      return rows;
    });
  }

  /** Copies the database in one step, and returns the number of its pages. */
  backUp(schema: string, path: string, targetSchema = "main"): number {
    return this.attempt(() => this.raw.backUp(schema, located(path), targetSchema));
  }

  defineFunction(definition: Definition, call: Callback): void {
    const { argument, returned } = definition;
    this.#define(definition, "scalar", (_event, _group, values) => returned(call(...values.map(argument))));
  }

  /** `keep` chooses the next state, from the result of a step and the state before it. */
  defineAggregate(definition: Definition, aggregate: Aggregate, keep: Callback = (next) => next): void {
    const { start, result } = aggregate;
    const states = new Map<number, unknown>();

    this.#define(definition, aggregate.inverse ? "window" : "aggregate", (event, group, values) => {
      const state = states.has(group) ? states.get(group) : typeof start === "function" ? start() : start;
      // After an error, the group has ended.
      states.delete(group);

      if (event === "step" || event === "inverse") {
        states.set(
          group,
          keep((aggregate[event] as Callback).call(undefined, state, ...values.map(definition.argument)), state),
        );
        return null;
      }
      if (event === "value") states.set(group, state);
      return definition.returned(result ? result(state) : state);
    });
  }

  #define(definition: Definition, kind: "scalar" | "aggregate" | "window", handler: Handler): void {
    const flags = (definition.deterministic ? DETERMINISTIC : 0) | (definition.directOnly ? DIRECT_ONLY : 0);
    this.attempt(() => this.raw.define(definition.name, kind, this.#calls.handlers.length, definition.count, flags));
    this.#calls.handlers.push(handler);
  }
}

/** The dispatcher must not refer to its connection, or a forgotten connection would stay open until a full collection. */
function dispatcherOf(calls: Calls): SqlDispatcher {
  return (id, event, group, values) => {
    if (calls.thrown) return undefined;
    try {
      return calls.handlers[id](event, group, values);
    } catch (error) {
      calls.thrown = [error];
      return undefined;
    }
  };
}

export function fitsInteger(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

function located(path: string): string {
  followWorkingFolder();
  return path.includes("node_modules") && !path.startsWith("file:") ? hostPath(absolute(path)) : path;
}

/** ATTACH and VACUUM INTO name files too. */
function followWorkingFolder(): void {
  const folder = process.cwd();
  if (folder !== workingFolder) engine.setDatabaseFolder((workingFolder = folder));
}
