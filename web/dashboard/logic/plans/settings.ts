/**
 * The plans that change the routes and the limits of a service, and that run a job or a statement.
 */

import type { Resources } from "../../api/details";
import type { Route } from "../../api/types";
import { apiPath } from "../address";
import { coresText, parseCores, parseSize, sizeText } from "../input";
import { command, operands, option, planServiceUpdate, type Incomplete, type Plan, type Target } from "../plans";

/** The name is `HOST[/PATH]`. The options are separated by commas. */
export type RouteParts = [name: string, options: string];
export type LimitTexts = Record<keyof Resources, string>;

const MEMORY = { parse: parseSize, write: sizeText, advice: "Enter memory with a unit, such as 64m or 1.5g." };
const CPU = { parse: parseCores, write: coresText, advice: "Enter CPU in cores, such as 0.5 or 2." };

export const LIMITS = [
  { field: "limit_memory_bytes", flag: "--limit-memory", title: "Memory limit", unset: "default", ...MEMORY },
  { field: "limit_cpu_millis", flag: "--limit-cpu", title: "CPU limit in cores", unset: "none", ...CPU },
  { field: "reserve_memory_bytes", flag: "--reserve-memory", title: "Reserved memory", unset: "none", ...MEMORY },
  { field: "reserve_cpu_millis", flag: "--reserve-cpu", title: "Reserved CPU in cores", unset: "none", ...CPU },
] as const;

export function splitRoute(route: string): RouteParts {
  const [name = "", ...options] = route.split(",");
  return [name, options.join(",")];
}

/**
 * A route whose options change is only added, because that replaces the one with its name. `taken` are the routes for
 * which the service would get no requests.
 */
export function planRoutes(
  service: Target,
  before: readonly string[],
  rows: readonly RouteParts[],
  taken: readonly Pick<Route, "host" | "path" | "service">[],
): Plan | Incomplete {
  const routes = rows
    .map(([name, options]) => [routeName(name), options.trim()].filter((part, index) => index === 0 || part).join(","))
    .filter((route) => route !== "");
  const names = new Set(routes.map((route) => routeName(splitRoute(route)[0])));
  if (names.has("")) return { reason: "Each route needs a host name." };
  if (rows.some(([name]) => name.includes(","))) return { reason: "Enter the options of a route in its second field." };
  if (names.size < routes.length) return { reason: "Two routes have the same host and path." };

  const own = before.map((route) => splitRoute(route)[0]);
  for (const other of taken) {
    const name = routeName(other.host + other.path);
    if (names.has(name) && !own.includes(name)) {
      return { reason: `${other.service} has the route ${name}. Remove it there first, or choose another one.` };
    }
  }

  const routes_rm = own.filter((name) => !names.has(name));
  const routes_add = routes.filter((route) => !before.includes(route));
  return planServiceUpdate(service, { routes_rm, routes_add }, [
    ...routes_rm.flatMap((name) => option("--route-rm", name)),
    ...routes_add.flatMap((route) => option("--route-add", route)),
  ]);
}

/** Writes a host and a path as the manager does, so that two spellings of one route are equal. */
function routeName(text: string): string {
  const [, host = "", path = ""] = /^([^/]*)(.*)$/s.exec(text.trim()) ?? [];
  return host.replace(/\.$/, "").toLowerCase() + path.replace(/\/$/, "");
}

export function limitTexts(resources: Resources): LimitTexts {
  const texts = LIMITS.map(({ field, write }) => [field, resources[field] > 0 ? write(resources[field]) : ""]);
  return Object.fromEntries(texts) as LimitTexts;
}

export function planLimits(service: Target, before: Resources, texts: LimitTexts): Plan | Incomplete {
  const body: Partial<Resources> = {};
  const options: string[] = [];
  for (const { field, flag, parse, write, advice } of LIMITS) {
    const value = parse(texts[field]);
    if (value === null) return { reason: advice };
    if (value === before[field]) continue;

    body[field] = value;
    options.push(flag, write(value));
  }

  const after = { ...before, ...body };
  for (const [limit, reserved] of [
    [after.limit_memory_bytes, after.reserve_memory_bytes],
    [after.limit_cpu_millis, after.reserve_cpu_millis],
  ] as const) {
    if (limit > 0 && reserved > limit) return { reason: "A task cannot use more than its limit. Reserve less." };
  }
  return planServiceUpdate(service, body, options);
}

export function planRun({ id, name }: Target): Plan {
  return { method: "POST", path: `${apiPath("services", id)}/run`, command: command("service", "run", name) };
}

export function planSql(service: string, input: string, access: "read" | "write"): Plan | Incomplete {
  const sql = input.trim();
  if (sql === "") return { reason: "Enter a statement to see the command." };

  return {
    method: "POST",
    path: `${apiPath("services", service)}/sql`,
    body: { sql, write: access === "write" },
    command: command("sql", ...(access === "read" ? ["--read-only"] : []), ...operands(service, sql)),
  };
}
