/**
 * Steps about the data of volumes: files, snapshots, a restore, and a deleted volume.
 */

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { checkAccessibility, see, visit } from "../browser.mjs";
import { commandOf, confirm, dismiss, download, fill, open } from "../dialogs.mjs";
import { HOSTILE } from "./shop.mjs";

const PAGE = "<script>alert(1)</script>";
const FOLDER = "a&b #1?";

export async function filesDownload({ cluster, shop, page }) {
  const file = shop.write(`uploads/${FOLDER}/${HOSTILE}.html`, PAGE);
  await cluster.run("volume cp", dirname(file), "shop_uploads:/");

  await visit(page, "volumes/shop_uploads?tab=files");
  await page.getByRole("link", { name: `${FOLDER}/` }).click();
  await see(page.getByRole("table"), HOSTILE);
  await checkAccessibility(page);

  await open(page, `Download ${HOSTILE}.html`);
  await checkAccessibility(page);
  const saved = await download(page);
  assert.equal(saved.content, PAGE);
  assert.match(saved.name, /\.html$/);

  await open(page, "Download this folder");
  const archive = await download(page);
  assert.match(archive.name, /\.tar$/);
  assert.ok(archive.content.includes("ustar") && archive.content.includes(PAGE));
}

export async function snapshotIsRestored({ cluster, shop, page }) {
  await visit(page, "volumes/shop_uploads?tab=backup");
  await see(page, "This volume has no backup");

  await page.getByRole("link", { name: "Snapshots" }).click();
  await open(page, "Take a snapshot", { Name: "monday" });
  assert.equal(await commandOf(page), "minicloud volume snapshot create shop_uploads monday");
  await confirm(page, "Create");
  await see(page.getByRole("table"), "monday");
  await checkAccessibility(page);

  await cluster.run("volume cp", shop.write("tuesday.txt", "later"), "shop_uploads:/");
  await page.getByRole("link", { name: "Files of shop_uploads@monday" }).click();
  await see(page.getByRole("table"), FOLDER);
  assert.equal(await page.getByText("tuesday.txt").count(), 0);
  await page.goBack();

  await see(await open(page, "Restore shop_uploads@monday"), "loses all that was written");
  assert.equal(await commandOf(page), "minicloud volume restore --force shop_uploads@monday");
  await checkAccessibility(page);
  await confirm(page, "Restore");
  assert.doesNotMatch(await cluster.run("volume files shop_uploads"), /tuesday/);
}

export async function deletedVolumeReturns({ cluster, page }) {
  await visit(page, "volumes?tab=deleted");
  await see(page.getByRole("table"), "shop_uploads");
  await checkAccessibility(page);

  const dialog = await open(page, "Undelete shop_uploads");
  await see(dialog, "Enter another name, or replace the volume.");
  await fill(dialog, { Name: "shop_tuesday" });
  assert.match(await commandOf(page), /^minicloud volume undelete --name shop_tuesday \w+$/);
  await confirm(page, "Undelete");
  assert.match(await cluster.run("volume files shop_tuesday"), /tuesday\.txt/);
}

/** The test has no bucket, so the browser gets a made-up backup, and the manager must say that there is none. */
export async function backupOffersRestore({ direct }) {
  const backup = {
    url: "s3://backups/shop",
    saved_at_ms: Date.now(),
    oldest_ms: 0,
    upload_percent: null,
    problem: null,
  };
  await direct.route("**/v1/volumes/shop_data", async (route) => {
    await route.fulfill({ json: { ...(await (await route.fetch()).json()), backup } });
  });
  await visit(direct, "volumes/shop_data?tab=backup");
  await see(direct, backup.url);
  await checkAccessibility(direct);

  const dialog = await open(direct, "Restore");
  await dialog.getByLabel("Time in the backup").fill("2026-01-31T14:00");
  assert.equal(await commandOf(direct), "minicloud volume restore --at 2026-01-31T14:00:00Z --force shop_data");
  await assert.rejects(confirm(direct, "Restore"), /has no backup/);
  await checkAccessibility(direct);
  await dismiss(direct);
}
