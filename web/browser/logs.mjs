/**
 * Steps about logs, and about text that looks like markup.
 */

import assert from "node:assert/strict";
import { button, checkAccessibility, see, visit } from "./browser.mjs";
import { until } from "./cluster.mjs";

const MARKUP = "<script>alert(1)</script>";

export async function markupStaysText({ cluster, page }) {
  // redis writes an unknown option to its log, and fails.
  const options = ["--label", `note=${MARKUP}`, "--env", `NOTE=${MARKUP}`];
  await cluster.run(
    "service create --detach --name markup --restart-condition none",
    ...options,
    "redis",
    `--${MARKUP}`,
    "x",
  );

  for (const [address, text] of [
    ["services/markup?tab=settings", `note=${MARKUP}`],
    ["services/markup?tab=logs", `'${MARKUP}' of redis`],
    [`volumes/${encodeURIComponent(MARKUP)}`, MARKUP],
  ]) {
    await visit(page, address);
    await see(page, text);
    assert.equal(await page.locator("main script").count(), 0);
  }
}

export async function logFollowsAndIsSearched({ page }) {
  await visit(page, "services/coins_worker?tab=logs");
  await see(page, "units of work done");
  await waitForMoreLines(page);
  await checkAccessibility(page);

  await page.getByRole("searchbox").fill("coins_worker.2 info");
  await until("only the lines of one task remain", async () => {
    const found = await linesOf(page).allTextContents();
    return found.length > 0 && found.every((line) => line.includes("coins_worker.2 INFO"));
  });

  await page.getByRole("searchbox").fill("UNITS OF");
  assert.equal(await page.locator("mark").first().innerText(), "units of");

  // Pausing closes the connection, of which a browser has only six.
  await Promise.all([
    page.waitForEvent("requestfailed", (request) => request.url().includes("/logs")),
    button(page, "Pause").click(),
  ]);
}

export async function hiddenTabResumesWithoutDuplicates({ page }) {
  const setHidden = (value) =>
    page.evaluate((hidden) => {
      Object.defineProperty(document, "hidden", { value: hidden, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, value);

  // A worker writes this line at most once a second, so two equal ones are duplicates.
  await visit(page, "tasks/coins_worker.1?search=units");
  await page.getByRole("heading", { name: "coins_worker.1" }).waitFor();
  await see(page, "of work done");
  await Promise.all([
    page.waitForEvent("requestfailed", (request) => request.url().includes("/logs")),
    setHidden(true),
  ]);
  await Promise.all([page.waitForResponse(/logs\?.*since_ms=/), setHidden(false)]);
  await waitForMoreLines(page);

  const times = await linesOf(page)
    .locator("time")
    .evaluateAll((elements) => elements.map((time) => time.dateTime));
  assert.deepEqual(times, [...new Set(times)]);
}

function linesOf(page) {
  return page.getByRole("log").locator("[data-stream]");
}

async function waitForMoreLines(page) {
  const before = await linesOf(page).count();
  await until("the log has new lines", async () => (await linesOf(page).count()) > before);
}
