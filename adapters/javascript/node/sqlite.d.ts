// The functions of guests/node/src/sqlite. An error of SQLite has the members `errcode` and `errstr`.

/** A bigint must fit in 64 bits. */
type SqlValue = null | number | bigint | string | Uint8Array;
type SqlEvent = "call" | "step" | "inverse" | "value" | "final";
/** Runs a user-defined function. Integers arrive as bigints, and `group` names the rows that an aggregate combines. */
type SqlDispatcher = (id: number, event: SqlEvent, group: number, values: SqlValue[]) => SqlValue | undefined;

interface Engine {
  /** The flags are those of `sqlite3_open_v2`. */
  openDatabase(path: string, flags: number): EngineDatabase;
  /** Sets where the relative paths of databases start. */
  setDatabaseFolder(path: string): void;
}

/** Without `wantsBigInts`, an integer is a bigint only if a number cannot hold it. */
interface EngineDatabase {
  close(): void;
  configure(option: number, isOn: boolean): void;
  execute(sql: string, dispatcher: SqlDispatcher): void;
  prepare(sql: string): [first: EngineStatement | undefined, rest: string | undefined];
  isInTransaction(): boolean;
  changes(wantsBigInts: boolean): [last: number | bigint, total: number | bigint, rowId: number | bigint];
  location(schema: string): string | undefined;
  define(name: string, kind: "scalar" | "aggregate" | "window", id: number, count: number, flags: number): void;
  serialize(schema: string): Uint8Array;
  deserialize(bytes: Uint8Array): void;
  /** Returns the number of pages. */
  backUp(schema: string, path: string, targetSchema: string): number;
}

interface EngineStatement {
  /** The name of each parameter, with its prefix. */
  parameters: (string | undefined)[];
  isReadOnly: boolean;
  returnsRows: boolean;
  /** Resets the statement, and replaces all its values. */
  bind(values: SqlValue[]): void;
  /** At the end and after an error, the statement is reset. */
  step(wantsBigInts: boolean, dispatcher: SqlDispatcher): SqlValue[] | undefined;
  reset(): void;
  names(): string[];
  origins(): [column?: string, table?: string, database?: string, type?: string][];
  expanded(): string | undefined;
}
