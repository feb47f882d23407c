/**
 * Steps about one service: its SQL console, settings, secrets, runs and log.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "../browser.mjs";
import { until } from "../cluster.mjs";
import { commandOf, confirm, download, fill, open } from "../dialogs.mjs";
import { HOSTILE } from "./shop.mjs";

export async function query(page, statement) {
  await fill(page, { "One statement": statement });
  await Promise.all([page.waitForResponse(/\/sql$/), page.keyboard.press("Control+Enter")]);
}

export async function consoleWritesOnlyWhenSwitched({ shop, page }) {
  const statement = "INSERT INTO coupons VALUES ('SUMMER')";
  await query(page, statement);
  await page.getByRole("alert").waitFor();
  await see(page, "minicloud sql --read-only shop_db");
  assert.doesNotMatch(await shop.sql("shop_db", "SELECT code FROM coupons"), /SUMMER/);

  await fill(page, { "Read only": false });
  await button(page, "Run and write").click();
  await see(page, "1 row changed");
  assert.match(await shop.sql("shop_db", "SELECT code FROM coupons"), /SUMMER/);
  await checkAccessibility(page);

  await page.reload();
  assert.ok(await page.getByRole("checkbox", { name: "Read only" }).isChecked());
}

export async function settingsChange({ cluster, shop, page }) {
  await visit(page, "services/shop_site?tab=settings");
  const variables = await open(page, "Change variables", { "Value of variable 1": HOSTILE });
  await see(variables, "undoes this change");
  await confirm(page, "Update");
  await see(page, `GREETING=${HOSTILE}`);

  await open(page, "Change routes", {
    "Host and path of route 1": "store.localhost",
    "Host and path of route 2": "shop.localhost/old",
  });
  assert.match(await commandOf(page), /--route-rm shop.localhost --route-add store.localhost,compress=gzip /);
  await checkAccessibility(page);
  await confirm(page, "Update");
  assert.deepEqual((await shop.site()).routes.toSorted(), ["shop.localhost/old", "store.localhost,compress=gzip"]);

  await open(page, "Change limits", { "Memory limit": "96m", "CPU limit in cores": "0.5" });
  const command = await commandOf(page);
  await checkAccessibility(page);
  await confirm(page, "Update");
  await see(page, "96 MiB");
  await checkAccessibility(page);

  // The command sets the same values.
  const { resources } = (await shop.site()).task;
  await cluster.run("service update --detach --limit-memory 0 --limit-cpu 0 shop_site");
  await cluster.paste(command);
  assert.deepEqual((await shop.site()).task.resources, resources);
}

export async function secretsChange({ cluster, shop, page }) {
  const uses = async () => (await shop.site()).task.secrets.map(({ name, target }) => `${name} ${target}`).sort();

  await visit(page, "secrets");
  await open(page, "New secret", { Name: "shop_token", Content: HOSTILE });
  assert.equal(await commandOf(page), "minicloud secret create shop_token secret.txt");
  await confirm(page, "Create");
  await see(page.getByRole("table"), "shop_token");
  await checkAccessibility(page);

  await visit(page, "services/shop_site?tab=secrets");
  await open(page, "Change shop_key", { "New content": "zweiter Schlüssel" });
  assert.match(
    await commandOf(page),
    /--secret-rm shop_key --secret-add source=shop_key_2,target=\/run\/secrets\/key /,
  );
  await checkAccessibility(page);
  await confirm(page, "Update");
  const [first, second] = [await cluster.inspect("secret", "shop_key"), await cluster.inspect("secret", "shop_key_2")];
  assert.equal(first.size_bytes, "first key".length);
  assert.equal(second.size_bytes, Buffer.byteLength("zweiter Schlüssel"));

  await open(page, "Add a secret", { Secret: { option: "shop_token" } });
  await confirm(page, "Update");
  assert.deepEqual(await uses(), ["shop_key_2 /run/secrets/key", "shop_token /run/secrets/shop_token"]);
  await see(page.getByRole("table"), "shop_token");
  await checkAccessibility(page);

  await open(page, "Remove shop_token from /run/secrets/shop_token");
  await confirm(page, "Remove");
  assert.deepEqual(await uses(), ["shop_key_2 /run/secrets/key"]);
}

export async function jobRunsAndLogHasRange({ cluster, page }) {
  const times = () =>
    page.locator("[role=log] time").evaluateAll((elements) => elements.map((time) => Date.parse(time.dateTime)));
  const started_ms = Math.floor(Date.now() / 1000) * 1000;
  // The range includes all of its last second.
  const last = new Date(started_ms - 1000).toISOString().replace(".000", "");

  await visit(page, "services/shop_migrate?tab=logs");
  await open(page, "Run now");
  assert.equal(await commandOf(page), "minicloud service run shop_migrate");
  await confirm(page, "Run");
  await until("the new run has output", async () => (await times()).some((at_ms) => at_ms >= started_ms));

  // The browser has the time zone UTC. Its field leaves out the seconds if they are 0.
  await page.getByLabel("Until").fill(last.replace(/(:00)?Z/, ""));
  await button(page, "Show this range").click();
  await see(page, /lines? in this range/);
  const earlier = await times();
  assert.ok(earlier.length > 0 && earlier.every((at_ms) => at_ms < started_ms));
  await checkAccessibility(page);

  await open(page, "Download");
  const { name, content } = await download(page);
  assert.equal(name, "shop_migrate.log");
  assert.equal(content.trimEnd().split("\n").length, earlier.length);
  assert.match(content, /0001_tables/);
  assert.match(await cluster.run(`service logs --timestamps --until ${last} shop_migrate`), /0001_tables/);
}

/** No bundled image writes so many lines, so the browser gets a made-up response. */
export async function downloadHasAllLines({ direct, directLink }) {
  const line = (number) => ({
    task: "db.1",
    node: "n",
    at_ms: 1000 + number,
    stream: "stdout",
    text: `line ${number}`,
  });
  const body = Array.from({ length: 2600 }, (_, number) => `${JSON.stringify(line(number))}\n`).join("");
  await direct.route(/\/logs\?since_ms=1000$/, (route) => route.fulfill({ body }));

  await direct.goto(directLink);
  await see(direct, "(administrator)");
  await visit(direct, "services/shop_db?tab=logs&since=1970-01-01T00:00:01Z&until=1970-01-01T00:00:03.499Z");
  await see(direct, "the last 2,000 of 2,500 lines");

  await open(direct, "Download");
  assert.equal((await download(direct)).content.trimEnd().split("\n").length, 2500);
}
