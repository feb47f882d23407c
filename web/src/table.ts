/**
 * The table: the samples of the chart as text, newest first.
 *
 * The table is a snapshot, because rows that move every second are unreadable. It is updated when
 * the user opens it or clicks the button.
 */

import { clock, count, decimal } from "./format";
import { speeds, type Sample, type Series } from "./series";

/** Fills the table from `current()` when the user opens it or clicks the button. */
export function connectTable(details: HTMLDetailsElement, current: () => Series): void {
  const fill = () => fillTable(details, current());
  details.addEventListener("toggle", () => details.open && fill());
  details.querySelector("button")?.addEventListener("click", fill);
}

function fillTable(details: HTMLDetailsElement, series: Series): void {
  const all = speeds(series);
  const rows = series.map((sample, i) => row(sample, all[i] ?? null));
  details.querySelector("tbody")?.replaceChildren(...rows.reverse());

  const description = details.querySelector("[data-description]");
  if (description) description.textContent = describe(series, rows.length);
}

function describe(series: Series, rows: number): string {
  const newest = series.at(-1);
  if (newest === undefined) return "No data yet.";
  return `${count(rows)} ${rows === 1 ? "sample" : "samples"} up to ${clock(newest.now)}, newest first.`;
}

function row(sample: Sample, speed: number | null): HTMLTableRowElement {
  const time = document.createElement("th");
  time.scope = "row";
  time.textContent = clock(sample.now);

  const cells =
    sample.kind === "missed"
      ? ["no response", "–", "–"]
      : [speed === null ? "unknown" : decimal(speed), count(sample.hashes), count(sample.coins)];

  const element = document.createElement("tr");
  element.append(time, ...cells.map(cell));
  return element;
}

function cell(text: string): HTMLTableCellElement {
  const element = document.createElement("td");
  element.textContent = text;
  return element;
}
