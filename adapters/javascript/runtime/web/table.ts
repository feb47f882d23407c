// Draws the table of `console.table`, as Node.js does.

type Inspect = (value: unknown, options?: object) => string;

/** A terminal gives two columns to these characters, and none to marks. */
const WIDE = /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\uff01-\uff60\u{1f300}-\u{1faff}]/gu;
const MARKS = /[\u0300-\u036f]|[\u200b-\u200f]|[\ufe00-\ufe0f]/gu;
/** A cell names an object with more keys only by its class. */
const CELL_KEYS_MAX = 2;
const CELL_ITEMS_MAX = 3;

export function tableOf(data: object, keys: string[] | undefined, inspect: Inspect): string {
  const cell = (value: unknown): string => {
    const isLarge = isObject(value) && !Array.isArray(value) && Object.keys(value).length > CELL_KEYS_MAX;
    return inspect(value, { depth: isLarge ? -1 : 0, maxArrayLength: CELL_ITEMS_MAX, breakLength: Infinity });
  };

  if (data instanceof Map) {
    const rows = Array.from(data, ([key, value], index) => [`${index}`, cell(key), cell(value)]);
    return drawn(["(iteration index)", "Key", "Values"], rows);
  }
  if (Symbol.iterator in data && !Array.isArray(data) && !ArrayBuffer.isView(data)) {
    const rows = Array.from(data as Iterable<unknown>, (value, index) => [`${index}`, cell(value)]);
    return drawn(["(iteration index)", "Values"], rows);
  }

  const entries = Object.entries(data);
  const names = keys ?? entries.flatMap(([, item]) => (isObject(item) ? Object.keys(item) : []));
  // As in any object, numbers come first.
  const columns = entries.length > 0 ? Object.keys(Object.fromEntries(names.map((name) => [name, name]))) : [];
  const hasValues = !keys && entries.some(([, item]) => !isObject(item));

  const rows = entries.map(([index, item]) => [
    index,
    ...columns.map((name) => (isObject(item) && Object.hasOwn(item, name) ? cell(item[name]) : "")),
    ...(hasValues ? [isObject(item) ? "" : cell(item)] : []),
  ]);
  return drawn(["(index)", ...columns, ...(hasValues ? ["Values"] : [])], rows);
}

function drawn(head: string[], rows: string[][]): string {
  const widths = head.map((name, column) =>
    rows.reduce((most, row) => Math.max(most, widthOf(row[column])), widthOf(name)),
  );
  const rule = (middle: string): string => widths.map((width) => "─".repeat(width + 2)).join(middle);
  const line = (row: string[]): string =>
    `│ ${row.map((text, column) => text + " ".repeat(widths[column] - widthOf(text))).join(" │ ")} │`;

  return [`┌${rule("┬")}┐`, line(head), `├${rule("┼")}┤`, ...rows.map(line), `└${rule("┴")}┘`].join("\n");
}

function widthOf(text: string): number {
  return Array.from(text.replace(MARKS, "").replace(WIDE, "  ")).length;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}
