// What this prints in Node.js 22 is in calls.txt.
const { DatabaseSync, backup } = require("node:sqlite");
const fs = require("node:fs");

const show = (run) => {
  try {
    console.log(JSON.stringify(run(), (_, it) => (typeof it === "bigint" ? `${it}n` : it)));
  } catch (error) {
    console.log("throws", error.errcode ? `${error.errcode} ${error.message}` : (error.code ?? error.name));
  }
};

process.chdir(fs.mkdtempSync("/tmp/calls-"));
const db = new DatabaseSync("calls.db");
db.exec("CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT UNIQUE, data BLOB, parent REFERENCES notes)");
const insert = db.prepare("INSERT INTO notes (text, data) VALUES (:text, ?)");
const all = db.prepare("SELECT * FROM notes");
const get = (sql, ...values) => show(() => db.prepare(sql).get(...values));

show(() => insert.run({ text: "é😀" }, Uint8Array.of(1, 2)));
show(() => insert.run({ ":text": "" }, new Uint8Array()));
show(() => insert.run({ text: "" }));
show(() => insert.run({ other: 1 }));
show(() => insert.run({ text: true }));
show(() => insert.run({ text: "x" }, 1, 2));
show(() => [all.all(), [...all.iterate()].length, all.columns()[1], insert.expandedSQL]);
get("INSERT INTO notes (parent) VALUES (99)");
get("INSERT INTO notes (text) VALUES ('third') RETURNING id");
get("SELECT nothing FROM");
get('SELECT "text in double quotes"');
get("SELECT typeof(?) a, typeof(?) b, ? c", 1, 1n, 0.5);
get("SELECT ?", 2n ** 53n);
get("SELECT ?", 2n ** 63n);
get("SELECT sqrt(16) a, '{\"b\": 2}' ->> 'b' b, date('2020-02-28', '+2 days') c, unixepoch() > 1e9 d");

const big = db.prepare("SELECT ?, 1");
big.setReadBigInts(true);
big.setReturnArrays(true);
show(() => big.get(-(2n ** 63n)));

db.exec("CREATE VIRTUAL TABLE words USING fts5(text); INSERT INTO words VALUES ('a quick fox'), ('a dog')");
get("SELECT highlight(words, 0, '[', ']') found FROM words WHERE words MATCH 'qui*'");

db.function("twice", (value) => value * 2);
db.function("fail", () => JSON.parse("{"));
db.aggregate("total_of", { start: 0, step: (sum, it) => sum + it, inverse: (sum, it) => sum - it });
get("SELECT twice(21) a, total_of(id) b FROM notes");
get("SELECT fail()");
show(() => db.prepare("SELECT total_of(id) OVER (ROWS 1 PRECEDING) sum FROM notes").all());

// Two connections read at once, and only one writes.
const second = new DatabaseSync("calls.db");
const count = second.prepare("SELECT count(*) count FROM notes");
db.exec("BEGIN; DELETE FROM notes");
show(() => [db.isTransaction, count.get()]);
show(() => second.exec("DELETE FROM notes"));
db.exec("ROLLBACK; ATTACH 'other.db' AS other; BEGIN; CREATE TABLE other.copy AS SELECT * FROM notes");
db.exec("DELETE FROM notes WHERE id = 1; COMMIT; VACUUM");
show(() => count.get());
second.close();
show(() => count.get());

show(() => new DatabaseSync("calls.db", { readOnly: true }).exec("DELETE FROM notes"));
show(() => new DatabaseSync("absent/calls.db"));
show(() => new DatabaseSync(__filename, { readOnly: true }).exec("SELECT * FROM notes"));

backup(db, "copy.db").then(() => {
  show(() => new DatabaseSync("copy.db").prepare("PRAGMA integrity_check").get());
  db.close();
  show(() => fs.readdirSync(".").sort());
});
