/**
 * Steps about a preview whose migration drops a table.
 */

import assert from "node:assert/strict";
import { checkAccessibility, see, visit } from "../browser.mjs";
import { until } from "../cluster.mjs";
import { commandOf, confirm, open } from "../dialogs.mjs";
import { CLIENT_ID, CLIENT_SECRET } from "../provider.mjs";
import { signIn } from "./people.mjs";
import { query } from "./services.mjs";
import { HOSTILE } from "./shop.mjs";

export async function branchGetsPreview({ shop }) {
  const item = HOSTILE.replaceAll("'", "''");
  await shop.sql("shop_db", `INSERT INTO orders VALUES ('${item}', NULL); INSERT INTO coupons VALUES ('SPRING');`);

  shop.write("migrations/0002_drop.sql", "DROP TABLE coupons;");
  shop.write("site/index.html", "<!doctype html><title>Shop</title><h1>The shop of the branch</h1>");
  shop.preview = JSON.parse(await shop.deploy("--preview", "pr-1", "--with-data", "--format", "json"));
  assert.equal(new URL(shop.preview.addresses[0].url).hostname, "shop-pr-1.previews.localhost");
}

export async function previewNeedsSignIn({ cluster, shop, provider, browser }) {
  const secret = shop.write("client-secret.txt", CLIENT_SECRET);
  await cluster.run(`sso set --issuer ${provider.issuer} --client-id ${CLIENT_ID} --client-secret-file`, secret);
  await cluster.run("sso allow reviewer@example.com --previews shop");
  const { url } = shop.preview.addresses[0];

  const reviewer = await browser.newPage();
  await reviewer.goto(url);
  assert.equal(new URL(reviewer.url()).origin, provider.issuer);
  assert.equal(await signIn(reviewer, "reviewer@example.com"), 200);
  await see(reviewer, "The shop of the branch");

  await reviewer.goto(url.replace("shop-pr-1.previews", "shop"));
  await see(reviewer, "The shop in production");
  await reviewer.close();

  const stranger = await browser.newPage();
  await stranger.goto(url);
  assert.equal(await signIn(stranger, "stranger@example.com"), 403);
  assert.doesNotMatch(await stranger.content(), /The shop/);
  await stranger.close();
}

export async function migrationChangesOnlyPreview({ page }) {
  await visit(page, "services/shop-pr-1_db?tab=sql");
  await query(page, "SELECT item FROM orders");
  await see(page.getByRole("table"), HOSTILE);
  await query(page, "SELECT code FROM coupons");
  await see(page.getByRole("alert"), /no such table: coupons/i);

  await visit(page, "services/shop_db?tab=sql");
  await page.getByRole("heading", { name: "shop_db" }).waitFor();
  await query(page, "SELECT code, item, note, item FROM coupons, orders");
  await see(page.getByRole("table"), "SPRING");
  await see(page.getByRole("table"), "NULL");
  await checkAccessibility(page);
}

export async function previewIsChangedAndRemoved({ cluster, page }) {
  const listed = async () => (await cluster.run("preview ls")).includes("shop-pr-1");

  await visit(page, "services");
  await page.getByRole("checkbox", { name: "With previews" }).waitFor();
  assert.equal(await page.locator("tbody tr").count(), 3);
  await page.getByRole("checkbox", { name: "With previews" }).check();
  await see(page, "shop-pr-1_site");

  await visit(page, "stacks");
  await see(page, "1 stack, 1 preview");
  await page.getByRole("link", { name: "1 preview" }).click();
  await see(page, "shop-pr-1.previews.localhost");
  await checkAccessibility(page);
  const listedLink = await page.getByRole("link", { name: "shop-pr-1.previews.localhost" }).getAttribute("href");

  await page.getByRole("link", { name: "shop-pr-1", exact: true }).click();
  const link = page.locator(".facts .command code");
  const before = await link.innerText();
  assert.equal(listedLink, before);
  await checkAccessibility(page);

  await open(page, "Change shop-pr-1", { "Expires after": "50h", "Replace the link": true });
  assert.equal(await commandOf(page), "minicloud preview update --expires 50h --new-link shop-pr-1");
  await confirm(page, "Change");
  await see(page, "in 2 days");
  assert.notEqual(await link.innerText(), before);

  assert.ok(await listed());
  await see(await open(page, "Remove shop-pr-1"), "cannot be brought back");
  assert.equal(await commandOf(page), "minicloud preview rm shop-pr-1");
  await confirm(page, "Remove");
  await page.waitForURL(/stacks\/shop\?tab=previews/);
  await until("the preview is gone", async () => !(await listed()));
  assert.doesNotMatch(await cluster.run("volume ls --deleted"), /shop-pr-1/);
}
