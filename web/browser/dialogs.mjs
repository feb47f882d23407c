/**
 * Opens, fills and confirms the dialogs of actions.
 */

import { readFileSync } from "node:fs";
import { button } from "./browser.mjs";

/** Clicks a button of the view, and fills the fields of its dialog by their labels. Returns the dialog. */
export async function open(page, name, fields = {}) {
  await button(page, name).click();

  const dialog = page.getByRole("dialog");
  await dialog.waitFor();
  await fill(dialog, fields);
  return dialog;
}

/** `true` and `false` are for check boxes, and `{ option }` is for a list. */
export async function fill(within, fields) {
  for (const [name, value] of Object.entries(fields)) {
    if (typeof value === "boolean") await within.getByRole("checkbox", { name }).setChecked(value);
    else if (value.option) await within.getByRole("combobox", { name }).selectOption(value.option);
    else await within.getByRole("textbox", { name, exact: true }).fill(value);
  }
}

export function commandOf(page) {
  return page.locator("dialog .command code").innerText();
}

/** Fails at once if the manager refuses the action. */
export async function confirm(page, verb) {
  const dialog = await page.locator("dialog").elementHandle();
  await button(page.getByRole("dialog"), verb).click();

  const outcome = await page.waitForFunction(
    (element) => !element.isConnected || element.querySelector("[role=alert]")?.textContent,
    dialog,
  );
  const failure = await outcome.jsonValue();
  if (failure !== true) throw new Error(`'${verb}' has failed: ${failure}`);
}

export async function dismiss(page) {
  await page.keyboard.press("Escape");
  await page.locator("dialog").waitFor({ state: "detached" });
}

/** Confirms the open dialog, and returns the name and the content of the file that the browser saves. */
export async function download(page) {
  const [saved] = await Promise.all([page.waitForEvent("download"), confirm(page, "Download")]);
  return { name: saved.suggestedFilename(), content: readFileSync(await saved.path(), "utf8") };
}
