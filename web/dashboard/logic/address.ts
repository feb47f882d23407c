/**
 * The addresses of views, such as `#/services/web?tab=logs&search=error`, and the paths of requests.
 */

export type Params = Record<string, string | number | null | undefined>;

export interface Address {
  /** Empty for the overview. */
  section: string;
  /** Empty for a list. */
  name: string;
  params: Record<string, string>;
}

export function parseAddress(hash: string): Address {
  const [, path = "", search = ""] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash) ?? [];
  const [section = "", ...name] = path.split("/");
  return { section, name: decode(name.join("/")), params: Object.fromEntries(new URLSearchParams(search)) };
}

export function href(section: string, name = "", params: Params = {}): string {
  return `#/${section}${name === "" ? "" : `/${encodeURIComponent(name)}`}${query(params)}`;
}

export function withParams(address: Address, params: Params): string {
  return href(address.section, address.name, { ...address.params, ...params });
}

/** Returns the address for the subject of a problem or an event, or `null` if no view shows it. */
export function hrefOf(subject: string, name: string): string | null {
  if (["service", "node", "volume", "task", "route"].includes(subject)) return href(`${subject}s`, name);
  if (subject === "stack") return href("stacks", name, { tab: "history" });
  if (subject === "certificate") return href("routes");
  return subject === "cluster" ? href("nodes") : null;
}

/** Returns the path of an object in the API, such as `/v1/services/web`. */
export function apiPath(collection: string, name: string): string {
  return `/v1/${collection}/${encodeURIComponent(name)}`;
}

/** Returns `?a=1&b=2` without the empty values, or an empty string. */
export function query(params: Params): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== null && value !== undefined && value !== "") search.set(name, String(value));
  }
  return search.size === 0 ? "" : `?${search}`;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
