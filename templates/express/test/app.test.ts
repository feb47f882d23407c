// Runs the routes on Node.js, with a database in memory.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { createClient } from "@libsql/client";
import { createApp } from "../src/app";

/** Returns the address of a new server. */
async function serve(t: TestContext): Promise<string> {
  const db = createClient({ url: ":memory:" });
  for (const name of readdirSync("migrations").sort()) {
    await db.executeMultiple(readFileSync(`migrations/${name}`, "utf8"));
  }

  const server = createApp(db).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("the page shows a note from the form as text", async (t) => {
  const page = await fetch(`${await serve(t)}/notes`, {
    method: "POST",
    body: new URLSearchParams({ text: "<b>milk</b>" }),
  });
  assert.match(await page.text(), /&lt;b&gt;milk&lt;\/b&gt;/);
});

test("the API refuses a note without a text", async (t) => {
  const headers = { "content-type": "application/json" };
  const posted = await fetch(`${await serve(t)}/api/notes`, { method: "POST", headers, body: '{"text": " "}' });
  assert.equal(posted.status, 400);
});
