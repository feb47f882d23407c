/**
 * Calculates the pages of a table, and the order of its rows.
 */

import { PAGE_ROWS } from "../limits";

export interface Paging {
  /** Starts at 1. */
  page: number;
  pages: number;
  offset: number;
  total: number;
}

/** Returns the page that is nearest to the one in the address. */
export function paging(wanted: string, total: number): Paging {
  const pages = Math.max(1, Math.ceil(total / PAGE_ROWS));
  const page = Math.min(pages, /^[1-9]\d{0,8}$/.test(wanted) ? Number(wanted) : 1);
  return { page, pages, offset: (page - 1) * PAGE_ROWS, total };
}

/** Sorts names from A to Z, and numbers from the largest to the smallest. Missing values come last. */
export function compare(a: string | number | null, b: string | number | null): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  if (typeof a === "number" && typeof b === "number") return b - a;
  return String(a).localeCompare(String(b), "en", { numeric: true });
}
