/**
 * Steps about what the views show. They deploy DockerCoins, whose workers overload `rng`.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { button, checkAccessibility, see, visit } from "./browser.mjs";
import { until } from "./cluster.mjs";

const STACK = `
services:
  rng: { image: rng }
  hasher: { image: hasher }
  redis: { image: redis }
  worker: { image: worker, deploy: { replicas: 0 } }
`;

/** The address of each view, and a text that it shows once its data has arrived. */
const VIEWS = [
  ["", "is the bottleneck"],
  ["nodes", "manager, leader"],
  ["nodes/node2?tab=forecast", "would move"],
  ["stacks", "1 stack"],
  ["stacks/coins?calls=table", "95th percentile"],
  ["services", "coins_redis"],
  ["services/coins_rng", "minicloud why coins_rng"],
  ["services/markup?tab=settings", "Created"],
  ["tasks", "coins_worker.6"],
  ["tasks/coins_worker.1", "units of work done"],
  ["volumes", "leading"],
  ["volumes/data", "of which a task needs"],
  ["routes", "coins.localhost"],
  ["routes/coins.localhost", "minicloud why coins.localhost"],
  ["events?type=service", "created"],
  ["services/nothing", "No such service"],
];

export async function emptyClusterSaysWhatToDo({ page }) {
  await see(page, "No services yet");
  await see(page, "3 managers");
}

export async function mapShowsCallsAndBottleneck({ cluster, page }) {
  const file = join(cluster.folder, "compose.yml");
  writeFileSync(file, STACK);

  // A worker that starts before the other services would pause for ten seconds.
  await cluster.run("stack deploy -c", file, "coins");
  await cluster.run("service scale --detach coins_worker=6");
  await cluster.run("service create --detach --name store --mount source=data,target=/data,copies=3 redis");
  await cluster.run("service create --detach --name site --route coins.localhost hasher");

  const map = page.locator(".map");
  await map.getByRole("link", { name: /rng.*bottleneck/ }).waitFor();
  await until("the map has three arrows", async () => (await map.locator(".arrow").count()) === 3);
  assert.match(await map.locator(".map-label.call-slow").innerText(), /[\d.]+\/s\s+[\d.]+ m?s/);

  const rows = await page.getByRole("table", { name: "Calls between services" }).locator("tbody tr").allTextContents();
  assert.deepEqual(
    rows.map((row) => row.match(/^coins_worker(coins_[a-z]+)/)?.[1]),
    ["coins_hasher", "coins_redis", "coins_rng"],
  );

  await map.getByRole("link", { name: /worker/ }).click();
  await see(page.getByRole("region", { name: "Explanation" }), "coins_rng");
}

export async function everyViewIsAccessible({ page }) {
  for (const [address, text] of VIEWS) {
    await visit(page, address);
    await see(page.getByRole("main"), text);
    await checkAccessibility(page);
  }
}

export async function filtersSurviveReload({ page }) {
  await visit(page, "services");
  await page.getByRole("searchbox").fill("rng");
  await page.waitForURL(/search=rng/);
  await page.reload();
  await see(page, "coins_rng");
  assert.equal(await page.getByRole("searchbox").inputValue(), "rng");
  assert.equal(await page.locator("tbody tr").count(), 1);

  await visit(page, "nodes/node1");
  await page.getByRole("img", { name: /Graph: Memory\. Memory: from \d/ }).waitFor();
  await button(page, "24 h").click();
  await page.waitForURL(/period=24h/);
  await Promise.all([page.waitForResponse(/history\?.*seconds=86400/), page.reload()]);
  assert.equal(await button(page, "24 h").getAttribute("aria-pressed"), "true");
}
