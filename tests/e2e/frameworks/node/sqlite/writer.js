// Adds rows until it is killed. With the argument `check`, prints the numbers of rows and of writers instead.
const { DatabaseSync } = require("node:sqlite");

const ROWS_AT_ONCE = 20;

const db = new DatabaseSync("/data/rows.db", { timeout: 60_000 });
// With so small a cache, a transaction changes the file before it commits.
db.exec("PRAGMA journal_mode = WAL; PRAGMA cache_size = 2");
db.exec("CREATE TABLE IF NOT EXISTS rows (number INTEGER UNIQUE, writer, filler)");

if (process.argv[2] === "check") {
  const query = "SELECT count(*) rows, coalesce(max(number), 0) last, count(DISTINCT writer) writers FROM rows";
  const { rows, last, writers } = db.prepare(query).get();
  const { integrity_check: verdict } = db.prepare("PRAGMA integrity_check").get();
  if (verdict !== "ok" || rows !== last || rows % ROWS_AT_ONCE !== 0) throw new Error(`${verdict} ${rows} ${last}`);
  console.log(`${rows} ${writers}`);
} else {
  const insert = db.prepare("INSERT INTO rows SELECT coalesce(max(number), 0) + 1, ?, randomblob(1000) FROM rows");
  const writer = Math.random();
  const write = () => {
    db.exec("BEGIN IMMEDIATE");
    for (let count = 0; count < ROWS_AT_ONCE; count++) insert.run(writer);
    // Most kills arrive in a transaction.
    setTimeout(() => (db.exec("COMMIT"), setTimeout(write, 10)), 50);
  };
  write();
}
