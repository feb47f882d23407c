/**
 * The plans that change the routes and the limits of a service, and that run a job or a statement.
 */

import type { Resources } from "../../api/details";
import { apiPath } from "../address";
import { coresText, parseCores, parseSize, sizeText } from "../input";
import { command, operands, option, planServiceUpdate, type Incomplete, type Plan } from "../plans";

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

/** A route whose options change is only added, because that replaces the one with its name. */
export function planRoutes(service: string, before: readonly string[], rows: readonly RouteParts[]): Plan | Incomplete {
  const routes = rows
    .map(([name, options]) => [name.trim(), options.trim()].filter((part, index) => index === 0 || part).join(","))
    .filter((route) => route !== "");
  const names = new Set(routes.map((route) => splitRoute(route)[0]));
  if (names.has("")) return { reason: "Each route needs a host name." };
  if (names.size < routes.length) return { reason: "Two routes have the same host and path." };

  const routes_rm = before.map((route) => splitRoute(route)[0]).filter((name) => !names.has(name));
  const routes_add = routes.filter((route) => !before.includes(route));
  return planServiceUpdate(service, { routes_rm, routes_add }, [
    ...routes_rm.flatMap((name) => option("--route-rm", name)),
    ...routes_add.flatMap((route) => option("--route-add", route)),
  ]);
}

export function limitTexts(resources: Resources): LimitTexts {
  const texts = LIMITS.map(({ field, write }) => [field, resources[field] > 0 ? write(resources[field]) : ""]);
  return Object.fromEntries(texts) as LimitTexts;
}

export function planLimits(service: string, before: Resources, texts: LimitTexts): Plan | Incomplete {
  const body: Partial<Resources> = {};
  const options: string[] = [];
  for (const { field, flag, parse, write, advice } of LIMITS) {
    const value = parse(texts[field]);
    if (value === null) return { reason: advice };
    if (value === before[field]) continue;

    body[field] = value;
    options.push(flag, write(value));
  }
  return planServiceUpdate(service, body, options);
}

export function planRun(job: string): Plan {
  return { method: "POST", path: `${apiPath("services", job)}/run`, command: command("service", "run", job) };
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
