// Runs the queries on Node.js, with a database in memory.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { createClient } from "@libsql/client";
import { addNote, listNotes } from "../src/lib/server/notes";

test("the newest note comes first", async () => {
  const db = createClient({ url: ":memory:" });
  for (const name of readdirSync("migrations").sort()) {
    await db.executeMultiple(readFileSync(`migrations/${name}`, "utf8"));
  }

  await addNote(db, "first");
  await addNote(db, "second");
  const texts = (await listNotes(db)).map((note) => note.text);
  assert.deepEqual(texts, ["second", "first"]);
});
