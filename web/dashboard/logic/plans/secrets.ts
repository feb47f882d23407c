/**
 * The plans for secrets. A command reads the content from a file, so that no command shows it.
 */

import type { Secret } from "../../api/data";
import type { SecretUse } from "../../api/details";
import type { Labels } from "../../api/types";
import { SECRET_BYTES_MAX } from "../../limits";
import { command, operands, option, planServiceUpdate, type Incomplete, type Plan, type Target } from "../plans";
import { bytes } from "../units";

const CONTENT_FILE = "secret.txt";
const FOLDER = "/run/secrets";
/** A deployment deletes each secret with such a label that neither a service nor the history needs. */
const STACK_LABELS = ["com.docker.stack.namespace", "com.docker.compose.project"];

export function planSecret(input: string, content: string): Plan | Incomplete {
  const name = input.trim();
  if (name === "") return { reason: "Enter the name of the secret." };
  return planContent("/v1/secrets", name, {}, content);
}

/** `uses` are all secrets of the service. The manager would replace one that has the same path. */
export function planSecretAdd(
  service: Target,
  uses: readonly SecretUse[],
  { source, target: input }: { source: string; target: string },
): Plan | Incomplete {
  if (source === "") return { reason: "Choose a secret." };

  const target = input.trim();
  const path = target.startsWith("/") ? target : `${FOLDER}/${target || source}`;
  const other = uses.find((use) => use.target === path);
  if (other !== undefined) return { reason: `The secret ${other.name} is at ${path}. Enter another path.` };

  const use = target === "" ? { source } : { source, target };
  return planServiceUpdate(service, { secrets_add: [use] }, option("--secret-add", useText(use)));
}

/** `uses` are all secrets of the service. The manager removes a secret from all paths, so the others are added again. */
export function planSecretRemoval(service: Target, uses: readonly SecretUse[], removed: SecretUse): Plan | Incomplete {
  const same = uses.filter(({ id }) => id === removed.id);
  const kept = same.filter(({ target }) => target !== removed.target);
  if (kept.length === same.length) return { reason: "The service no longer has this secret at this path." };

  return planReplacement(service, removed.name, removed.name, kept);
}

/**
 * The content of a secret never changes. This plan stores the next version, and puts it wherever the service has the
 * old one. `uses` are all uses of one secret. A repetition after a failure finds the version that it has stored.
 * No file has the new content, so the version must not belong to the deployments of the stack.
 */
export function planSecretChange(
  service: Target,
  uses: readonly SecretUse[],
  secrets: readonly Secret[],
  content: string,
): Plan | Incomplete {
  const old = secrets.find(({ id }) => id === uses[0]?.id);
  if (old === undefined) return { reason: "This secret is not in your stacks." };

  const names = new Set(secrets.map(({ name }) => name));
  const base = baseName(old.name, uses, names);
  const labels = Object.fromEntries(Object.entries(old.labels).filter(([key]) => !STACK_LABELS.includes(key)));
  const declare = planContent("/v1/secrets/declare", base, labels, content);
  if ("reason" in declare) return declare;

  const replace = (source: string) => planReplacement(service, old.name, source, uses);
  const expected = unusedName(base, names);
  return {
    ...declare,
    next: (declared) => replace((declared as { name: string }).name),
    command: `${createCommand(expected, labels)} &&\n${replace(expected).command}`,
  };
}

/** Removes the secret `old` from all its paths, and puts `source` at those of `uses`. */
function planReplacement(service: Target, old: string, source: string, uses: readonly SecretUse[]): Plan {
  const secrets_add = uses.map(({ target, mode }) => ({ source, target, mode }));
  const options = [...option("--secret-rm", old), ...secrets_add.flatMap((use) => ["--secret-add", useText(use)])];
  return planServiceUpdate(service, { secrets_rm: [old], secrets_add }, options) as Plan;
}

function planContent(path: string, name: string, labels: Labels, content: string): Plan | Incomplete {
  const data = new TextEncoder().encode(content);
  if (data.length === 0) return { reason: "Enter the content of the secret." };
  if (data.length > SECRET_BYTES_MAX) {
    return { reason: `The secret is larger than ${bytes(SECRET_BYTES_MAX)}. Use 'minicloud secret create'.` };
  }

  const body = { name, labels, data: btoa(String.fromCharCode(...data)) };
  return { method: "POST", path, body, command: createCommand(name, labels) };
}

function createCommand(name: string, labels: Labels): string {
  const options = Object.entries(labels).flatMap(([key, value]) => option("--label", `${key}=${value}`));
  return command("secret", "create", ...options, ...operands(name, CONTENT_FILE));
}

function useText({ source, target, mode = 0o444 }: { source: string; target?: string; mode?: number }): string {
  if (target === undefined) return source;
  return `source=${source},target=${target}${mode === 0o444 ? "" : `,mode=0${mode.toString(8)}`}`;
}

/** Returns `shop_key` for its version `shop_key_2`. A number can also be a part of the name, as in `shop_2024`. */
function baseName(name: string, uses: readonly SecretUse[], names: ReadonlySet<string>): string {
  const base = name.replace(/_\d+$/, "");
  const isTarget = uses.some(({ target }) => `_${base}`.endsWith(`_${target.split("/").at(-1)}`));
  return names.has(base) || isTarget ? base : name;
}

/** Chooses as the manager does. */
function unusedName(base: string, names: ReadonlySet<string>): string {
  let name = base;
  for (let number = 2; names.has(name); number++) name = `${base}_${number}`;
  return name;
}
