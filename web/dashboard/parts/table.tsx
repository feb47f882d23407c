/**
 * Tables with sorting and pages. On a narrow screen, each row becomes a block with labelled values.
 */

import type { ComponentChildren } from "preact";
import { setParams, useParam } from "../hooks/browser";
import { PAGE_ROWS } from "../limits";
import { compare, paging, type Paging } from "../logic/paging";
import { count } from "../logic/units";

export interface Column<T> {
  title: string;
  /** Numbers are aligned at the end. On a narrow screen, a name gets more room, and prose and actions a whole line. */
  kind?: "number" | "name" | "prose" | "actions";
  cell(row: T): ComponentChildren;
  /** Makes the column sortable in a `PagedTable`. */
  order?(row: T): string | number | null;
}

interface Props<T> {
  label: string;
  /** The first column names the row. */
  columns: readonly Column<T>[];
  rows: readonly T[];
  keyOf(row: T): string | number;
  /** Whether the columns are those of a query. Their titles can repeat, and the keyboard can scroll them. */
  isWide?: boolean;
}

/** A column of prose or actions is left out while no row has content for it. */
export function Table<T>({ label, columns: all, rows, keyOf, isWide }: Props<T>) {
  const columns = all.filter(
    ({ kind, cell }) => (kind !== "prose" && kind !== "actions") || rows.some((row) => cell(row)),
  );
  const keyAt = (index: number) => (isWide ? index : columns[index]?.title);
  return (
    <div class={isWide ? "table wide" : "table"} tabIndex={isWide ? 0 : undefined}>
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column, index) => (
              <Header key={keyAt(index)} column={column} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map(({ title, kind, cell }, index) => {
                const Cell = index === 0 ? "th" : "td";
                return (
                  <Cell key={keyAt(index)} class={kind} scope={index === 0 ? "row" : undefined} data-title={title}>
                    {cell(row)}
                  </Cell>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Sorts the rows and shows one page of them. `param` keeps the pages of two tables in one view apart. */
export function PagedTable<T>({ param = "page", ...table }: Props<T> & { param?: string }) {
  const sort = useParam("sort");
  const pages = paging(useParam(param), table.rows.length);
  const order = table.columns.find(({ title }) => title.toLowerCase() === sort)?.order;
  const rows = order ? table.rows.toSorted((a, b) => compare(order(a), order(b))) : table.rows;

  return (
    <>
      <Table {...table} rows={rows.slice(pages.offset, pages.offset + PAGE_ROWS)} />
      <Pager {...pages} label={table.label} param={param} />
    </>
  );
}

export function Pager({ page, pages, offset, total, label, param }: Paging & { label: string; param: string }) {
  if (pages === 1) return null;

  // A disabled button would lose the focus of the keyboard.
  const button = (text: string, target: number) => (
    <button
      type="button"
      aria-disabled={target === page}
      onClick={() => setParams({ [param]: target === 1 ? "" : target })}
    >
      {text}
    </button>
  );
  return (
    <nav class="card-foot pager" aria-label={`Pages: ${label}`}>
      <span>
        {count(offset + 1)}–{count(Math.min(total, offset + PAGE_ROWS))} of {count(total)}
      </span>
      <div class="tools">
        {button("First", 1)}
        {button("Previous", Math.max(1, page - 1))}
        {button("Next", Math.min(pages, page + 1))}
        {button("Last", pages)}
      </div>
    </nav>
  );
}

function Header<T>({ column: { title, kind, order } }: { column: Column<T> }) {
  const isSorted = useParam("sort") === title.toLowerCase() && order !== undefined;
  const direction = kind === "number" ? "descending" : "ascending";
  return (
    <th scope="col" class={kind} aria-sort={isSorted ? direction : undefined}>
      {order === undefined ? (
        <span class={kind === "actions" ? "visually-hidden" : undefined}>{title}</span>
      ) : (
        <button type="button" onClick={() => setParams({ sort: isSorted ? "" : title.toLowerCase(), page: "" })}>
          {title}
        </button>
      )}
    </th>
  );
}
