/**
 * Steps about a cluster that is large, or that stops answering.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "./browser.mjs";
import { until } from "./cluster.mjs";

export async function tenThousandTasksArePaged({ cluster, page }) {
  await cluster.run("service create --detach --name many --replicas 10000 --constraint node.labels.x==y hasher");
  await visit(page, "services/many?tab=tasks");
  await see(page, "1–50 of 10,000");
  assert.equal(await page.locator("tbody tr").count(), 50);

  await button(page, "Next").click();
  await see(page, /^many\.51$/);
  await button(page, "Last").click();
  await see(page, /^many\.10000$/);
  assert.match(page.url(), /page=200/);

  await page.getByRole("searchbox").fill("many.7777");
  await page.getByRole("heading", { name: "1 task" }).waitFor();
  await see(page, /^many\.7777$/);
}

export async function lostNodeLeavesGaps({ cluster, page }) {
  await cluster.run("service create --name everywhere --mode global redis");
  cluster.suspend(3);
  await visit(page, "nodes/node3?tab=tasks&ended=yes&search=everywhere");
  await see(page.getByRole("table"), "lost with its node");
  await page.getByRole("link", { name: /^everywhere/ }).click();
  await see(page.getByRole("region", { name: "Explanation" }), /was lost with its node node3|node3, which is down/);

  await visit(page, "nodes/node3");
  await see(page, "gets no new tasks");

  await visit(page, "services/everywhere?tab=logs&until=2020-01-01T00:00:00Z&search=nothing");
  await see(page.getByRole("alert"), /This range is incomplete.*node3/);
  cluster.resume();
  await until("node3 is back", async () => (await cluster.inspect("node", "node3")).status === "ready");
}

export async function lostClusterIsReported({ cluster, page }) {
  await visit(page, "nodes");
  await see(page, /^Live$/);

  cluster.suspend(2);
  cluster.suspend(3);
  await see(page.getByRole("alert"), "The cluster has no quorum.");

  cluster.suspend(1);
  await see(page.getByRole("alert"), "The connection to the cluster is lost.");
  await see(page.getByRole("alert"), "The data below is old");
  await see(page.getByRole("alert"), /The manager node1 has served it.*minicloud dashboard on node2 or node3/);
  await see(page.getByRole("table"), "node3");
  await checkAccessibility(page);

  cluster.resume();
  await see(page, /^Live$/);
  assert.equal(await page.getByRole("alert").count(), 0);
}
