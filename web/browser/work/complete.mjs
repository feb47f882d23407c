/**
 * Steps that show that a view is right and complete, or says what it lacks.
 */

import assert from "node:assert/strict";
import { button, see, visit } from "../browser.mjs";
import { confirm, dismiss, download, open } from "../dialogs.mjs";

/** Each one writes a line to the log of its job. */
const MIGRATIONS = 12;
/** More than the history keeps. */
const DEPLOYMENTS = 11;

export async function rollbackShowsItsPlan({ cluster, shop, page }) {
  const deploy = (level) => {
    const job = `{ build: migrations, environment: { DATABASE_URL: "http://db", JOB: "${level}" }, depends_on: [db]`;
    const services = [
      `db: { image: sqlite, volumes: ["data:/data"] }`,
      `rng: { image: rng, environment: { LEVEL: "${level}" } }`,
      `job: ${job}, restart: "no", deploy: { mode: replicated-job } }`,
    ];
    const file = shop.write("blog/compose.yml", `{ name: blog, services: { ${services} }, volumes: { data: {} } }`);
    return cluster.run("deploy -f", file);
  };
  for (let number = 1; number <= MIGRATIONS; number++) {
    shop.write(`blog/migrations/${String(number).padStart(4, "0")}_step.sql`, "SELECT 1;");
  }
  await deploy(1);
  await deploy(2);

  await visit(page, "stacks/blog?tab=history");
  const dialog = await open(page, "Roll back to deployment 1");
  await see(dialog, "env.LEVEL");
  assert.equal(await dialog.getByText("env.JOB").count(), 0);
  await confirm(page, "Roll back");
  await see(page.getByRole("row").filter({ hasText: "rollback to 1" }), "succeeded");
  await see(page.locator("#differences"), "env.LEVEL");
}

export async function logSearchAndDownloadAgree({ page }) {
  const lines = page.getByRole("log").locator("[data-stream]");
  // With `tail`, the search would miss the early lines of a long log.
  const [request] = await Promise.all([
    page.waitForRequest(/blog_job\/logs/),
    visit(page, "services/blog_job?tab=logs&search=000"),
  ]);
  assert.doesNotMatch(request.url(), /tail/);
  await see(page.getByRole("log"), "1_step");
  await see(page, "9 matching lines");
  await open(page, "Download");
  assert.equal((await download(page)).content.trimEnd().split("\n").length, await lines.count());

  await page.getByLabel("From").fill("2020-01-02T00:00");
  await page.getByLabel("Until").fill("2020-01-01T00:00");
  await see(page.getByRole("alert"), "From is after Until.");
  await page.getByLabel("Until").fill("");
  await button(page, "Show this range").click();
  await see(page, "9 lines in this range");
  await Promise.all([page.waitForRequest(/logs\?since_ms=/), button(page, "Show this range").click()]);
}

export async function changesSayWhatIsNotKept({ cluster, shop, page }) {
  const differences = page.locator("#differences");
  const file = shop.write("wiki.yml", "services: { rng: { image: rng, deploy: { replicas: 0 } } }");
  const deploy = () => cluster.run("stack deploy -c", file, "wiki");
  for (let number = 1; number < DEPLOYMENTS; number++) await deploy();
  await cluster.run("service update --detach --env-add BY_HAND=1 wiki_rng");
  await deploy();

  await visit(page, `stacks/wiki?tab=history&to=${DEPLOYMENTS}`);
  await see(differences, "env.BY_HAND");
  await cluster.run("service update --detach --env-add LATER=1 wiki_rng");
  await see(differences, "changes by hand, which are not kept");
  await button(page, "Changes of deployment 2").click();
  await see(differences, "The deployment before 2 is not kept");

  await open(page, "Roll back to deployment 5");
  await deploy();
  await assert.rejects(confirm(page, "Roll back"), /was deployed meanwhile/);
  await dismiss(page);
}

export async function failedStackHasHistory({ cluster, shop, page }) {
  const service = `{ image: redis, command: ["--dir", "/elsewhere"], restart: "no" }`;
  const file = shop.write("broken/compose.yml", `{ name: broken, services: { cache: ${service} } }`);
  await assert.rejects(cluster.run("deploy -f", file));

  await visit(page, "stacks?search=broken");
  await see(page.getByRole("row", { name: /broken/ }), "failed");
  await page.getByRole("link", { name: "broken" }).click();
  await see(page.getByRole("table", { name: "Deployments" }), "broken_cache");
}

export async function snapshotsOutliveTheirVolume({ cluster, page }) {
  await cluster.run("volume clone shop_uploads notes");
  await cluster.run("volume snapshot create notes last");
  await cluster.run("volume rm notes");
  assert.match(await cluster.run("audit"), /volume snapshot create\s+notes@last/);

  await visit(page, "volumes?tab=deleted&search=notes");
  await page.getByRole("link", { name: "1 snapshot" }).click();
  await open(page, "Restore notes@last");
  await confirm(page, "Restore");
  assert.equal((await cluster.inspect("volume", "notes")).name, "notes");
}
