// The names of the result codes of SQLite. Source: https://sqlite.org/rescode.html.

/** The name of each primary code, and then those of its extended codes, in the order of their numbers. */
const NAMES = [
  "OK",
  "ERROR MISSING_COLLSEQ RETRY SNAPSHOT RESERVESIZE KEY UNABLE",
  "INTERNAL",
  "PERM",
  "ABORT - ROLLBACK",
  "BUSY RECOVERY SNAPSHOT TIMEOUT",
  "LOCKED SHAREDCACHE VTAB",
  "NOMEM",
  "READONLY RECOVERY CANTLOCK ROLLBACK DBMOVED CANTINIT DIRECTORY",
  "INTERRUPT",
  "IOERR READ SHORT_READ WRITE FSYNC DIR_FSYNC TRUNCATE FSTAT UNLOCK RDLOCK DELETE BLOCKED NOMEM ACCESS " +
    "CHECKRESERVEDLOCK LOCK CLOSE DIR_CLOSE - - - - - DELETE_NOENT",
  "CORRUPT VTAB SEQUENCE INDEX",
  "NOTFOUND",
  "FULL",
  "CANTOPEN NOTEMPDIR ISDIR FULLPATH CONVPATH DIRTYWAL SYMLINK",
  "PROTOCOL",
  "EMPTY",
  "SCHEMA",
  "TOOBIG",
  "CONSTRAINT CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE",
  "MISMATCH",
  "MISUSE",
  "NOLFS",
  "AUTH",
  "FORMAT",
  "RANGE",
  "NOTADB",
  "NOTICE",
  "WARNING",
  "MOVED",
];

/** Returns a name such as SQLITE_CONSTRAINT_UNIQUE. */
export function codeName(code: number): string {
  const [primary, ...extended] = (NAMES[code & 0xff] ?? "UNKNOWN").split(" ");
  const detail = extended[(code >> 8) - 1] ?? "-";
  return detail === "-" ? `SQLITE_${primary}` : `SQLITE_${primary}_${detail}`;
}
