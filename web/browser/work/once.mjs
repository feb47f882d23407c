/**
 * Steps that show that an action happens once, to the object that was shown, and as its dialog says.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "../browser.mjs";
import { confirm, dismiss, download, fill, open } from "../dialogs.mjs";
import { query } from "./services.mjs";

export async function doubleClickWritesOnce({ shop, page }) {
  const rows = async () => (await shop.sql("shop_db", "SELECT item FROM orders")).match(/clicked/g).length;
  await visit(page, "services/shop_db?tab=sql");
  await fill(page, { "One statement": "INSERT INTO orders VALUES ('clicked', NULL)", "Read only": false });

  // The second click comes after the answer. It is forced, because Playwright would wait for an enabled button.
  await button(page, "Run and write").click();
  await see(page, "1 row changed");
  await button(page, "Run and write").click({ force: true });
  await see(page, "1 row changed");
  assert.equal(await rows(), 1);

  await button(page, "Allow this write again").click();
  await button(page, "Run and write").click();
  await see(page, "1 row changed");
  assert.equal(await rows(), 2);
}

export async function longReturningCountsChanges({ page }) {
  const numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1500)";
  await visit(page, "services/shop_db?tab=sql");
  await fill(page, { "Read only": false });
  await query(page, `${numbers} INSERT INTO orders SELECT 'many', i FROM n RETURNING note`);
  await see(page, "1,500 changed");
}

export async function databaseDownloadHasAllCommits({ cluster, shop, page }) {
  await shop.sql("shop_db", "INSERT INTO orders VALUES ('only in the WAL', NULL)");
  await visit(page, "volumes/shop_data?tab=files");
  await open(page, "Download sqlite.db");
  const { content } = await download(page);
  assert.ok(content.startsWith("SQLite format 3") && content.includes("only in the WAL"));

  await cluster.run("volume snapshot create shop_data open");
  await visit(page, "volumes/shop_data?tab=files&snapshot=shop_data@open");
  await see(page, "minicloud volume files shop_data@open");
  await open(page, "Download sqlite.db");
  await assert.rejects(confirm(page, "Download"), /incomplete without 'sqlite.db-wal'/);
  await dismiss(page);
}

export async function changedJobGetsSnapshot({ cluster, page }) {
  const snapshots = async () => (await cluster.run("volume snapshot ls shop_data")).match(/before-update/g)?.length;
  await visit(page, "services/shop_migrate?tab=settings");

  const dialog = await open(page, "Change limits", { "Memory limit": "200m" });
  await see(dialog, "runs shop_migrate again at once. Before that, the cluster takes a snapshot of shop_data.");
  await confirm(page, "Update");
  await see(page.getByRole("status"), "shop_data@before-update");

  await see(await open(page, "Roll back"), "takes a snapshot of shop_data");
  await see(page.getByRole("table", { name: "Changes" }), "200m");
  await confirm(page, "Roll back");
  assert.equal(await snapshots(), 2);

  await assert.rejects(cluster.run("service update --detach --limit-memory 1 shop_migrate"));
  assert.equal(await snapshots(), 2);
}

export async function variableKeepsItsLines({ shop, page }) {
  const key = "-----BEGIN KEY-----\nabc\n-----END KEY-----\n";
  await visit(page, "services/shop_site?tab=settings");
  await open(page, "Change variables", { "Value of variable 1": key });
  await confirm(page, "Update");
  assert.equal((await shop.site()).task.env.GREETING, key);
}

export async function changedServiceIsRefused({ cluster, shop, page }) {
  await cluster.run("service update --detach --env-add STEP=1 shop_site");
  await visit(page, "services/shop_site?tab=settings");
  await see(await open(page, "Roll back"), "env.STEP");
  await cluster.run("service update --detach --env-add STEP=2 shop_site");

  await assert.rejects(confirm(page, "Roll back"), /has changed in the meantime/);
  await dismiss(page);
  assert.equal((await shop.site()).task.env.STEP, "2");
}

export async function routesAreNotTakenOver({ cluster, page }) {
  await cluster.run("service create --detach --name idle --replicas 0 --route idle.localhost hasher");
  await visit(page, "routes");
  await see(page.getByRole("row", { name: /idle\.localhost/ }), "no tasks");

  await visit(page, "services/shop_site?tab=settings");
  const dialog = await open(page, "Change routes", { "Host and path of route 2": "SHOP.localhost" });
  await see(dialog, "Two routes have the same host and path.");
  await fill(dialog, { "Host and path of route 2": "idle.localhost" });
  await see(dialog, "idle has the route idle.localhost");
  await dismiss(page);
}

export async function secretLeavesOnlyOnePath({ cluster, shop, page }) {
  await cluster.run("service update --detach --secret-add source=shop_key,target=/etc/key shop_site");
  await visit(page, "secrets?search=shop_key");
  await see(page.getByRole("table"), "shop_site");

  await visit(page, "services/shop_site?tab=secrets");
  await see(await open(page, "Add a secret", { Secret: { option: "shop_key" }, "Path in the task": "key" }), "is at");
  await dismiss(page);

  await open(page, "Remove shop_key from /etc/key");
  await confirm(page, "Remove");
  assert.deepEqual(
    (await shop.site()).task.secrets.map(({ target }) => target),
    ["/run/secrets/key"],
  );
}

export async function changedSecretOutlivesDeploy({ cluster, shop, page }) {
  await visit(page, "services/shop_site?tab=secrets");
  await button(page, "Change shop_key").first().click();
  await fill(page.getByRole("dialog"), { "New content": "in no file" });
  await confirm(page, "Update");
  const [{ name }] = (await shop.site()).task.secrets;

  await shop.deploy();
  await shop.deploy();
  assert.equal((await cluster.inspect("secret", name)).size_bytes, "in no file".length);
}

export async function cancelNamesItsDeployment({ cluster, shop, page }) {
  // No node has the label, so each deployment runs until it is cancelled.
  const deploy = (value) => {
    const service = `{ image: rng, deploy: { placement: { constraints: [node.labels.x==${value}] } } }`;
    const file = shop.write(`stuck-${value}.yml`, `services: { rng: ${service} }`);
    return assert.rejects(cluster.run("stack deploy -c", file, "stuck"));
  };
  const first = deploy("a");
  await visit(page, "stacks/stuck?tab=history");
  await open(page, "Cancel deployment 1");

  await cluster.run("stack cancel stuck");
  await first;
  const second = deploy("b");
  await page.locator("[aria-label='Cancel deployment 2']").waitFor();
  try {
    await assert.rejects(confirm(page, "Cancel the deployment"), /deployment 2 has begun; nothing was cancelled/);
    await dismiss(page);
  } finally {
    await cluster.run("stack rm stuck");
    await second;
  }
}

export async function restoreGoesOnVisibly({ cluster, page }) {
  await cluster.run("volume snapshot create shop_uploads slow");
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.route("**/restore", (route) => released.then(() => route.continue()), { times: 1 });

  await visit(page, "volumes/shop_uploads?tab=snapshots");
  const dialog = await open(page, "Restore shop_uploads@slow");
  await see(dialog, "which you can bring back");
  await button(dialog, "Restore").click();
  try {
    await button(dialog, "Close").click();
    await visit(page, "nodes");
    await see(page.getByRole("status"), "Restore shop_uploads: this goes on");
  } finally {
    release();
  }
  await see(page.getByRole("status"), /Restored shop_uploads as it was on \d/);
}

export async function replacementSaysWhatIsLost({ cluster, page }) {
  await cluster.run("update --volume-keep-deleted 0s");
  await visit(page, "volumes/shop_uploads?tab=snapshots");
  await see(await open(page, "Restore shop_uploads@slow"), "deleted for good");

  await cluster.run("volume restore --force shop_uploads@slow");
  await assert.rejects(confirm(page, "Restore"), /was replaced or removed meanwhile/);
  await dismiss(page);

  await visit(page, "volumes?tab=deleted");
  await button(page, "Undelete shop_uploads").first().click();
  const dialog = page.getByRole("dialog");
  await fill(dialog, { "Replace the volume": true });
  await see(dialog, "All data of the volume shop_uploads is replaced. Its present data is deleted for good.");
  await fill(dialog, { Name: "shop_data" });
  await see(dialog, "Enter another name, or replace the volume.");
  await dismiss(page);
  await cluster.run("update --volume-keep-deleted 1d");
}

export async function offlineLogoutSaysSo({ page }) {
  await page.route("**/v1/dashboard/session", (route) => route.abort(), { times: 1 });
  await button(page, "Log out").click();
  await see(page.getByRole("status"), "Your session could not be ended");
  await checkAccessibility(page);
  await button(page, "Dismiss").click();
}
