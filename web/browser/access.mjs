/**
 * Steps about logins, sessions and roles.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "./browser.mjs";

export async function loginWorksOnce({ cluster, browser, page }) {
  const link = await cluster.run("dashboard --no-open");
  const response = await page.goto(new URL(link).origin);
  assert.match(response.headers()["content-security-policy"], /default-src 'none'.*trusted-types 'none'/);
  await see(page, "Log in from your terminal");
  await checkAccessibility(page);

  // Only the fragment changes, so the page that is already open must notice the link.
  await page.goto(link);
  await see(page, "(administrator)");
  assert.doesNotMatch(page.url(), /login/);
  assert.deepEqual(await page.context().cookies(), []);

  await page.goto("about:blank");
  await page.goto(link);
  await see(page, "(administrator)");
  assert.doesNotMatch(page.url(), /login/);

  const stranger = await browser.newPage();
  await stranger.goto(link);
  await see(stranger, "This link was used");
  await see(stranger, "minicloud dashboard");
  await stranger.close();
}

export async function rolesLimitActions({ cluster, browser }) {
  const actionsOf = async (page, section, name) => {
    await visit(page, `${section}/${name}`);
    await page.getByRole("heading", { level: 1, name }).waitFor();
    return page.locator("main [aria-haspopup=dialog]").allInnerTexts();
  };
  const logTabs = (page) => page.getByRole("link", { name: "Logs" }).count();

  const page = await browser.newPage();
  await page.goto(await cluster.linkForUser("support", "--role viewer"));
  await see(page, "support (viewer)");
  assert.deepEqual(await actionsOf(page, "nodes", "node2"), []);
  assert.deepEqual(await actionsOf(page, "services", "coins_hasher"), []);
  assert.equal(await logTabs(page), 0);

  await page.goto(await cluster.linkForUser("ci", "--role deployer --stack coins"));
  await see(page, "ci (deployer)");
  assert.deepEqual(await actionsOf(page, "nodes", "node2"), []);
  assert.deepEqual(await actionsOf(page, "services", "markup"), []);
  assert.deepEqual(await actionsOf(page, "services", "coins_hasher"), ["Scale", "Update", "Roll back"]);
  assert.equal(await logTabs(page), 1);

  await cluster.run("volume create foreign");
  await visit(page, "volumes/foreign?tab=snapshots");
  await see(page, "No snapshots yet");
  assert.deepEqual(await page.locator("main [aria-haspopup=dialog]").allInnerTexts(), []);

  await withSessionOf(page).then((send) => send("DELETE", "/v1/dashboard/session"));
  await see(page, "Your session has ended");
  await page.close();
}

export async function removedUserIsToldOnce({ cluster, browser }) {
  const page = await browser.newPage();
  await page.goto(await cluster.linkForUser("leaver", "--role viewer"));
  await see(page, "leaver (viewer)");

  await cluster.run("user rm leaver");
  await see(page, "Your session has ended");
  assert.equal((await fetch(new URL("/v1/overview", page.url()))).status, 401);
  await page.close();
}

export async function logoutEndsSession({ page }) {
  const send = await withSessionOf(page);
  assert.equal(await send("GET", "/v1/overview"), 200);

  await button(page, "Log out").click();
  await see(page, "You are logged out");
  assert.equal(await page.evaluate(() => localStorage.length), 0);
  assert.equal(await send("GET", "/v1/overview"), 401);
}

/** Returns a function that sends a request with the current token of the page, and returns the status. */
async function withSessionOf(page) {
  const headers = { authorization: `Bearer ${await page.evaluate(() => localStorage.getItem("minicloud-session"))}` };
  return async (method, path) => (await fetch(new URL(path, page.url()), { method, headers })).status;
}
