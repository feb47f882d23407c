/**
 * Runs the steps of a test in their order. They build on each other, so the first failure ends the test.
 */

import assert from "node:assert/strict";

/** Each step gets `context`, which has at least the browser and the main page. */
export async function runSteps(steps, context) {
  const { browser, page } = context;
  try {
    for (const step of steps) {
      const started_ms = performance.now();
      await step(context);
      assert.deepEqual(browser.violations, [], `violations in ${step.name}`);
      console.log(`ok ${step.name} (${((performance.now() - started_ms) / 1000).toFixed(1)} s)`);
    }
  } catch (error) {
    console.error(error, browser.violations);
    console.error(`The page at ${page.url()} shows:\n${(await page.locator("body").innerText()).slice(0, 3000)}`);
    process.exitCode = 1;
  }
}
