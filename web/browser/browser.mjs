/**
 * Starts Chromium, and records what no page may do: break the content security policy, throw, or call another host.
 */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { DEADLINE_MS } from "./cluster.mjs";

const PROGRAMS = ["chromium", "chromium-browser", "google-chrome"];
const FLAGS = [
  "--disable-gpu",
  "--disable-quic",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];
export const WIDE = { width: 1280, height: 800 };
const NARROW = { width: 390, height: 844 };

let screenshots = 0;

export class Browser {
  violations = [];
  #browser;
  #nodeUrl;

  /**
   * With `routesAddress`, the names below `localhost` lead to that address, whose certificates are not checked, and
   * no other name resolves. `nodeUrl` is then an address of the dashboard that needs no name.
   */
  static async launch({ routesAddress, nodeUrl } = {}) {
    const candidates = process.env.PATH.split(delimiter).flatMap((folder) =>
      PROGRAMS.map((name) => join(folder, name)),
    );
    const executablePath = candidates.find((path) => existsSync(path));
    assert.ok(executablePath, `no browser found: install one of ${PROGRAMS.join(", ")}`);

    const browser = new Browser();
    const args = routesAddress === undefined ? FLAGS : [...FLAGS, resolverRules(routesAddress, nodeUrl)];
    browser.#browser = await chromium.launch({ executablePath, args });
    browser.#nodeUrl = nodeUrl;
    return browser;
  }

  /** Returns a page that shares no storage with the others. */
  async newPage() {
    const context = await this.#browser.newContext({
      viewport: WIDE,
      reducedMotion: "reduce",
      timezoneId: "UTC",
      ignoreHTTPSErrors: this.#nodeUrl !== undefined,
    });
    context.setDefaultTimeout(DEADLINE_MS);
    if (process.env.DASHBOARD_DIST) await serveFiles(context, process.env.DASHBOARD_DIST, this.#nodeUrl);

    await context.exposeFunction("reportViolation", (text) => this.violations.push(text));
    await context.addInitScript(() => {
      addEventListener("securitypolicyviolation", (event) =>
        reportViolation(`${event.violatedDirective}: ${event.blockedURI}`),
      );
    });

    const page = await context.newPage();
    page.on("pageerror", (error) => this.violations.push(error.stack));
    page.on("dialog", (dialog) => {
      this.violations.push(`a script has opened the dialog '${dialog.message()}'`);
      return dialog.dismiss();
    });
    page.on("request", (request) => {
      const isOwn = request.isNavigationRequest() || new URL(request.url()).origin === new URL(page.url()).origin;
      if (!isOwn) this.violations.push(`request to ${request.url()}`);
    });
    return page;
  }

  close() {
    return this.#browser.close();
  }
}

/** Opens a view by its address, such as `services/web`. */
export function visit(page, address) {
  return page.goto(new URL(`#/${address}`, page.url()).href);
}

/** Waits until the text is visible. */
export function see(within, text) {
  return within.getByText(text).filter({ visible: true }).first().waitFor();
}

export function button(within, name) {
  return within.getByRole("button", { name, exact: true });
}

/** Runs axe-core in a wide, light window and in a narrow, dark one. The page must fit into both. */
export async function checkAccessibility(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);

  for (const [viewport, colorScheme] of [
    [NARROW, "dark"],
    [WIDE, "light"],
  ]) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    await page.waitForFunction(() => document.documentElement.scrollWidth <= innerWidth);
    if (process.env.DASHBOARD_SCREENSHOTS) await saveScreenshot(page, process.env.DASHBOARD_SCREENSHOTS);

    const found = await page.evaluate(async () => {
      const { violations } = await axe.run({ preload: false, resultTypes: ["violations"] });
      return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`));
    });
    assert.deepEqual(found, [], `${page.url()} at ${viewport.width} pixels, ${colorScheme}: ${found.join("\n")}`);
  }
}

function resolverRules(routesAddress, nodeUrl) {
  const address = routesAddress === "0.0.0.0" ? "127.0.0.1" : routesAddress;
  const kept = ["127.0.0.1", new URL(nodeUrl).hostname].map((host) => `EXCLUDE ${host}`);
  return `--host-resolver-rules=${[`MAP *.localhost ${address}`, "MAP * ~NOTFOUND", ...kept].join(", ")}`;
}

async function saveScreenshot(page, folder) {
  const view = new URL(page.url()).hash.replace(/\W+/g, "-").slice(0, 50);
  const name = `${String(screenshots++).padStart(3, "0")}${view}-${page.viewportSize().width}.png`;
  await page.screenshot({ path: join(folder, name), fullPage: (await page.locator("dialog").count()) === 0 });
}

/**
 * Replaces the embedded files with a newer build, and keeps the policy that the node sends. The target of a redirect
 * cannot be replaced, so it gets the embedded files until it is reloaded.
 */
function serveFiles(context, folder, nodeUrl) {
  return context.route(/^(http:\/\/[^/]+|https:\/\/dashboard\.[^/]+)\/(assets\/.*)?$/, async (route) => {
    const { origin, pathname } = new URL(route.request().url());
    const path = join(folder, pathname === "/" ? "index.html" : pathname);
    if (!existsSync(path)) return route.continue();

    const policy = (await fetch(nodeUrl ?? origin)).headers.get("content-security-policy");
    return route.fulfill({ path, headers: { "content-security-policy": policy } });
  });
}
