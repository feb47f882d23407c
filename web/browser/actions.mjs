/**
 * Steps that change the cluster from the page. The command line confirms each change.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "./browser.mjs";
import { until } from "./cluster.mjs";
import { commandOf, confirm } from "./dialogs.mjs";

const TAB_PRESSES_MAX = 40;

export async function scaleByKeyboard({ cluster, page }) {
  await visit(page, "services");
  await tabTo(page, "coins_hasher");
  await page.keyboard.press("Enter");
  await page.locator("h1:focus", { hasText: "coins_hasher" }).waitFor();

  await tabTo(page, "Scale");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog", { name: "Scale coins_hasher" }).waitFor();
  await page.keyboard.press("Escape");
  await page.locator("dialog").waitFor({ state: "detached" });
  assert.equal(await focusedText(page), "Scale");

  await page.keyboard.press("Enter");
  await page.locator("dialog input:focus").waitFor();
  await page.keyboard.type("2");
  assert.equal(await commandOf(page), "minicloud service scale coins_hasher=2");
  await page.keyboard.press("Enter");
  await see(page.getByRole("status"), "Scaling coins_hasher to 2 replicas.");
  assert.equal((await cluster.inspect("service", "coins_hasher")).replicas_desired, 2);
}

export async function updateAndRollBack({ cluster, page }) {
  const greeting = async () => (await cluster.inspect("service", "coins_hasher")).spec.task.env.GREETING;
  const dialog = page.getByRole("dialog");
  const value = "it's $HOME";

  await button(page, "Update").click();
  await dialog.getByLabel("Name of variable 1").fill("GREETING");
  await dialog.getByLabel("Value of variable 1").fill(value);
  const command = await commandOf(page);
  assert.equal(command, String.raw`minicloud service update --env-add 'GREETING=it'\''s $HOME' coins_hasher`);

  // A rejected change keeps the dialog open.
  await dialog.getByLabel("Image").fill("no-such-image");
  await button(dialog, "Update").click();
  await see(dialog.getByRole("alert"), "no-such-image");
  await checkAccessibility(page);

  await dialog.getByLabel("Image").fill("hasher");
  await confirm(page, "Update");
  assert.equal(await greeting(), value);
  await see(page, "up to date");

  await button(page, "Roll back").click();
  await see(dialog, "env.GREETING");
  assert.equal(await commandOf(page), "minicloud service rollback coins_hasher");
  await confirm(page, "Roll back");
  assert.equal(await greeting(), undefined);

  await cluster.paste(command);
  assert.equal(await greeting(), value);
}

export async function drainAndActivate({ cluster, page }) {
  await cluster.run("service create --name single --mount source=single,target=/data redis");
  const { node } = await cluster.inspect("volume", "single");

  await visit(page, `nodes/${node}?tab=tasks`);
  await see(page, "single.1");
  await button(page, "Drain").click();
  await see(page.getByRole("dialog"), /\d+ tasks? would move/);
  await see(page.getByRole("dialog"), "Nothing would stay down.");
  assert.equal(await commandOf(page), `minicloud node update --availability drain ${node}`);
  await checkAccessibility(page);

  await confirm(page, "Drain");
  await until("the node has no tasks", async () => (await cluster.inspect("node", node)).tasks_running === 0);

  await button(page, "Activate").click();
  assert.equal(await commandOf(page), `minicloud node update --availability active ${node}`);
  await confirm(page, "Activate");
  assert.equal((await cluster.inspect("node", node)).availability, "active");
}

export async function blockedDrainIsReported({ cluster, page }) {
  await cluster.run("service create --name pinned --constraint node.hostname==node3 hasher");
  await cluster.run("node update --detach --availability drain node3");
  await visit(page, "nodes/node3");
  await see(page, "Node node3 is drained, but still runs pinned.1");
  await see(page, /^draining$/);

  await cluster.run("node update --availability active node3");
  await cluster.run("service rm pinned");
}

function focusedText(page) {
  return page.evaluate(() => document.activeElement.textContent);
}

async function tabTo(page, text) {
  await see(page, text);
  for (let presses = 0; presses < TAB_PRESSES_MAX; presses++) {
    await page.keyboard.press("Tab");
    if ((await focusedText(page)) === text) return;
  }
  assert.fail(`the keyboard does not reach '${text}'`);
}
