/**
 * Builds the request of each action together with the command that does the same, so that the two cannot differ.
 *
 * This file has the types, the quoting, and the plans for services and nodes. The folder `plans/` has the others.
 */

import type { ServiceSpec } from "../api/details";
import type { Change, Outcome } from "../api/request";
import { COPY_TIMEOUT_MS } from "../limits";
import { apiPath } from "./address";

export interface Plan extends Change {
  command: string;
  /** Returns a second request, which needs the response to the first. */
  next?(outcome: Outcome): Change;
}

export interface Download {
  path: string;
  fileName: string;
  command: string;
}

/** Says why the input cannot be sent yet. */
export interface Incomplete {
  reason: string;
}

/** The service or node that a dialog shows. Requests use its id, because another one can get its name. */
export interface Target {
  id: string;
  name: string;
  /** The manager refuses the request if the service has another version. */
  version?: number;
}

export type Variable = [name: string, value: string];

export interface Edit {
  image: string;
  variables: readonly Variable[];
  force: boolean;
}

export const UNCHANGED: Incomplete = { reason: "Change a setting to see the command." };

export function planScale({ id, name }: Target, input: string): Plan | Incomplete {
  if (!/^\d{1,9}$/.test(input)) return { reason: "Enter the number of replicas, such as 3." };

  const replicas = Number(input);
  const body = { services: { [id]: replicas } };
  return {
    method: "POST",
    path: "/v1/services/scale",
    body,
    command: command("service", "scale", `${name}=${replicas}`),
  };
}

export function planUpdate(service: Target, before: ServiceSpec["task"], edit: Edit): Plan | Incomplete {
  const image = edit.image.trim();
  const variables = edit.variables.filter(([name, value]) => name !== "" || value !== "");
  const names = new Set(variables.map(([name]) => name));
  if (image === "") return { reason: "Enter the name of an image." };
  if ([...names].some((name) => !/^[^=]+$/.test(name))) return { reason: "Each variable needs a name without “=”." };
  if (names.size < variables.length) return { reason: "Two variables have the same name." };

  const added = variables.filter(([name, value]) => before.env[name] !== value);
  const removed = Object.keys(before.env).filter((name) => !names.has(name));
  const isNewImage = image !== before.image.name;
  const options = [
    ...(isNewImage ? option("--image", image) : []),
    ...removed.flatMap((name) => option("--env-rm", name)),
    ...added.flatMap(([name, value]) => option("--env-add", `${name}=${value}`)),
    ...(edit.force ? ["--force"] : []),
  ];
  const body = {
    ...(isNewImage ? { image } : {}),
    env_add: Object.fromEntries(added),
    env_rm: removed,
    force: edit.force,
  };
  return planServiceUpdate(service, body, options);
}

export function planServiceUpdate(service: Target, body: object, options: readonly string[]): Plan | Incomplete {
  return options.length === 0 ? UNCHANGED : planChange(service, "update", body, options);
}

export function planRollback(service: Target): Plan {
  return planChange(service, "rollback", {}, []);
}

export function planAvailability(node: Target, availability: "active" | "drain"): Plan {
  const line = command("node", "update", "--availability", availability, node.name);
  return { method: "PATCH", path: apiPath("nodes", node.id), body: { availability }, command: line };
}

/** The manager takes snapshots before it changes a job, which can take long. */
function planChange({ id, name, version }: Target, verb: string, body: object, options: readonly string[]): Plan {
  return {
    method: "POST",
    path: `${apiPath("services", id)}/${verb}`,
    body: { ...body, version },
    timeout_ms: COPY_TIMEOUT_MS,
    command: command("service", verb, ...options, name),
  };
}

/** Returns a command line for a POSIX shell. */
export function command(...words: string[]): string {
  return ["minicloud", ...words.map(quote)].join(" ");
}

/** A terminal would act on a pasted control character, even between quotes, so such a character becomes its bytes. */
export function quote(word: string): string {
  if (/(?!\n)[\p{Cc}\p{Bidi_Control}]/u.test(word)) {
    const escape = (character: string) => encodeURIComponent(character).replaceAll("%", "\\x");
    return `$'${word.replace(/[\\']/g, "\\$&").replace(/[\p{Cc}\p{Bidi_Control}]/gu, escape)}'`;
  }
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Returns the last words of a command. One that starts with a dash would be read as an option. */
export function operands(...words: string[]): string[] {
  return words.some((word) => word.startsWith("-")) ? ["--", ...words] : words;
}

/** A separate value that starts with a dash would be read as another option. */
export function option(name: string, value: string): string[] {
  return value.startsWith("-") ? [`${name}=${value}`] : [name, value];
}
