/**
 * Steps about people: the sign-in, users, rules, the audit log, and a restricted session.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "../browser.mjs";
import { commandOf, confirm, dismiss, open } from "../dialogs.mjs";
import { HOSTILE } from "./shop.mjs";

const ADMINISTRATOR = "admin@example.com";

/** Fills the forms of the provider, and returns the status of the page to which the redirects lead. */
export async function signIn(page, address) {
  await page.locator("[name=login]").fill(address);
  await page.locator("[name=password]").fill("any");
  await button(page, "Sign-in").click();

  const isLast = (response) => response.request().isNavigationRequest() && Math.floor(response.status() / 100) !== 3;
  await button(page, "Continue").waitFor();
  const [response] = await Promise.all([page.waitForResponse(isLast), button(page, "Continue").click()]);
  await page.waitForURL((url) => url.protocol === "https:");
  return response.status();
}

export async function buttonSignsIn({ cluster, origin, page }) {
  await cluster.run(`sso allow ${ADMINISTRATOR} --role administrator`);
  await page.goto(origin);
  await page.getByRole("link", { name: "Sign in" }).waitFor();
  await checkAccessibility(page);

  await page.getByRole("link", { name: "Sign in" }).click();
  await signIn(page, ADMINISTRATOR);
  await see(page, `${ADMINISTRATOR} (administrator)`);
  assert.doesNotMatch(page.url(), /login/);

  await page.reload();
  await see(page, `${ADMINISTRATOR} (administrator)`);
}

export async function usersChange({ cluster, page }) {
  await visit(page, "users");
  const dialog = await open(page, "New user", { Name: HOSTILE, Role: { option: "deployer" }, Stacks: "shop, blog" });
  await button(dialog, "Create").click();
  await dialog.getByRole("alert").waitFor();
  await checkAccessibility(page);

  await dialog.getByLabel("Name").fill("ci");
  assert.equal(await commandOf(page), "minicloud user create --role deployer --stack shop,blog ci");
  await confirm(page, "Create");
  assert.match(await commandOf(page), /^minicloud login MCUSR-/);
  await dismiss(page);
  await see(page.getByRole("table"), /Stacks: (shop, blog|blog, shop)/);
  await checkAccessibility(page);

  await open(page, "Change ci", { Role: { option: "viewer" }, "End all logins": true });
  assert.equal(await commandOf(page), "minicloud user update --role viewer --stack '' --revoke ci");
  await confirm(page, "Change");
  assert.match(await cluster.run("user ls"), /ci\s+viewer/);

  await open(page, "Remove ci");
  await confirm(page, "Remove");
  await see(page, "No users yet");
}

export async function rulesGiveAndTakeAccess({ cluster, browser, origin, page }) {
  await visit(page, "users?tab=sign-in");
  await open(page, "New rule", { Who: "group:staff", "Role in the dashboard": { option: "viewer" } });
  assert.equal(await commandOf(page), "minicloud sso allow --role viewer group:staff");
  await checkAccessibility(page);
  await confirm(page, "Save");
  await open(page, "New rule", { Who: `group:${HOSTILE}`, "Previews to visit": "shop" });
  await confirm(page, "Save");

  const viewer = await browser.newPage();
  await viewer.goto(origin);
  await viewer.getByRole("link", { name: "Sign in" }).click();
  await signIn(viewer, "staff-1@example.com");
  await see(viewer, "staff-1@example.com (viewer)");
  await viewer.reload();
  for (const [address, text] of [
    ["users", "needs the role administrator"],
    ["secrets", "needs the role deployer"],
    ["stacks/shop?tab=history", "rollback to 1"],
    ["volumes/shop_uploads?tab=snapshots", "monday"],
    ["services/shop_db?tab=settings", "Created"],
  ]) {
    await visit(viewer, address);
    await see(viewer, text);
    assert.equal(await viewer.locator("main [aria-haspopup=dialog]").count(), 0);
    assert.equal(await viewer.getByRole("link", { name: /^(SQL|Files|Secrets|Users|Audit)$/ }).count(), 0);
  }

  await page.reload();
  await see(page, HOSTILE);
  await checkAccessibility(page);
  await open(page, "Revoke the sessions of staff-1@example.com");
  await confirm(page, "Revoke");
  await see(viewer, "Your session has ended");
  await viewer.close();

  await open(page, `Remove the rule for group:${HOSTILE}`);
  await confirm(page, "Remove");
  assert.doesNotMatch(await cluster.run("sso ls"), /onerror/);
}

export async function auditNamesThePerson({ page }) {
  await visit(page, "audit");
  await see(page.getByRole("row", { name: /user create ci/ }), ADMINISTRATOR);
  await checkAccessibility(page);

  await page.getByRole("searchbox").fill("user create");
  await see(page, /^1 of \d+/);
}

/** A cluster of one node restricts no session, so the browser gets an overview with a made-up reason. */
export async function restrictionReplacesViews({ direct }) {
  const restriction = "a worker relays this session; run 'minicloud dashboard --listen 127.0.0.1'";
  await direct.route("**/v1/overview", async (route) => {
    await route.fulfill({ json: { ...(await (await route.fetch()).json()), restriction } });
  });
  await visit(direct, "services/shop_db?tab=sql");
  await direct.reload();

  for (const address of ["services/shop_db?tab=sql", "volumes/shop_data?tab=files", "secrets", "users", "audit"]) {
    await visit(direct, address);
    await see(direct, "A worker relays this session");
    assert.equal(await direct.locator("main :is(table, textarea)").count(), 0);
  }

  await visit(direct, "services/shop_site?tab=settings");
  const dialog = await open(direct, "Change routes");
  await see(dialog, "A worker relays this session");
  assert.equal(await dialog.getByRole("textbox").count(), 0);
  await checkAccessibility(direct);
  await direct.unrouteAll({ behavior: "ignoreErrors" });
}
