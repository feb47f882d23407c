/**
 * Filters. Each one keeps its value in a parameter of the address, and returns to the first page when it changes.
 */

import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { setParams, useParam } from "../hooks/browser";
import { SEARCH_DELAY_MS } from "../limits";

interface Props {
  label: string;
  param: string;
  /** The text for each value. The empty value is the default. */
  options: Record<string, string>;
}

export function Choice({ label, param, options }: Props) {
  const value = useParam(param);
  const current = Object.hasOwn(options, value) ? value : "";
  return (
    <div class="choice" role="group" aria-label={label}>
      {Object.entries(options).map(([option, text]) => (
        <button
          key={option}
          type="button"
          aria-pressed={option === current}
          onClick={() => setParams({ [param]: option, page: "" })}
        >
          {text}
        </button>
      ))}
    </div>
  );
}

/** `all` is the text for the empty value. */
export function Select({
  label,
  param,
  all,
  values,
}: Omit<Props, "options"> & { all: string; values: readonly string[] }) {
  const current = useParam(param);
  return (
    <select
      aria-label={label}
      value={current}
      onChange={(event) => setParams({ [param]: event.currentTarget.value, page: "" })}
    >
      {[...new Set(["", ...values, current])].map((value) => (
        <option key={value} value={value}>
          {value || all}
        </option>
      ))}
    </select>
  );
}

export function Search({ label }: { label: string }) {
  const search = useParam("search");
  const [typed, setTyped] = useState(search);

  useLayoutEffect(() => setTyped(search), [search]);
  useEffect(() => {
    if (typed === search) return undefined;

    const timer = setTimeout(() => setParams({ search: typed, page: "" }), SEARCH_DELAY_MS);
    return () => clearTimeout(timer);
  }, [typed, search]);

  return (
    <input
      type="search"
      aria-label={label}
      placeholder="Search"
      value={typed}
      onInput={(event) => setTyped(event.currentTarget.value)}
    />
  );
}
