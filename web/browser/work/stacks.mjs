/**
 * Steps about the history of a stack, whose services the earlier steps have changed by hand.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "../browser.mjs";
import { commandOf, confirm, open } from "../dialogs.mjs";

export async function historyComparesAndRollsBack({ cluster, shop, page }) {
  const differences = page.locator("#differences");
  const rowOf = (text) => page.getByRole("table", { name: "Deployments" }).getByRole("row").filter({ hasText: text });

  await visit(page, "stacks/shop?tab=history");
  await see(differences, "env.GREETING");
  await see(differences, "onerror=alert(1)");
  await checkAccessibility(page);

  const dialog = await open(page, "Roll back to deployment 1");
  await see(dialog, "env.GREETING");
  assert.equal(await commandOf(page), "minicloud stack rollback shop 1");
  await checkAccessibility(page);
  await confirm(page, "Roll back");
  await see(rowOf("rollback to 1"), "succeeded");
  await see(differences, "No differences");
  assert.equal((await shop.site()).task.env.GREETING, "hello");

  // The second service has no node, so its deployment runs until it is cancelled.
  const deploy = (service) => {
    const file = shop.write("tools.yml", `services: { rng: { image: rng, ${service} } }`);
    return cluster.run("stack deploy -c", file, "tools");
  };
  await deploy("environment: { LEVEL: one }");
  await deploy("environment: { LEVEL: two }");
  const stuck = assert.rejects(deploy("deploy: { placement: { constraints: [node.labels.x==y] } }"), /cancel/);

  await visit(page, "stacks/tools?tab=history");
  await button(page, "Changes of deployment 2").click();
  await see(differences, "minicloud stack diff tools 2");
  await see(differences, "env.LEVEL");

  await open(page, "Cancel deployment 3");
  assert.equal(await commandOf(page), "minicloud stack cancel tools");
  await confirm(page, "Cancel the deployment");
  await stuck;
  await see(rowOf(/^3/), "failed");
  await checkAccessibility(page);
}
