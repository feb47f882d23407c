/**
 * The plans for the deployments and the previews of a stack.
 */

import type { Deployment, Preview } from "../../api/deployments";
import { apiPath, query } from "../address";
import { durationText, parseDuration } from "../input";
import { command, UNCHANGED, type Incomplete, type Plan } from "../plans";

type PreviewNames = Pick<Preview, "name" | "origin" | "stack">;

/** Without `to`, the services are compared with the last deploy. Without `from`, `to` with what it has replaced. */
export function comparison(stack: string, from: string, to: string): { path: string; command: string } {
  const start = to === "" ? "" : from;
  return {
    path: `${apiPath("stacks", stack)}/differences${query({ from: start, to })}`,
    command: command("stack", "diff", stack, ...[start, to].filter((number) => number !== "")),
  };
}

/** `newest` is the last deployment that the person has seen. */
export function planStackRollback(stack: string, number: number, newest: number): Plan {
  const line = command("stack", "rollback", stack, String(number));
  return { method: "POST", path: `${apiPath("stacks", stack)}/rollback`, body: { number, newest }, command: line };
}

export function planCancel(stack: string, { number, state }: Pick<Deployment, "number" | "state">): Plan {
  const path = `${apiPath("stacks", stack)}/cancel${query({ number, state })}`;
  return { method: "POST", path, command: command("stack", "cancel", stack) };
}

export function planPreviewUpdate(
  preview: PreviewNames,
  { expires, new_link }: { expires: string; new_link: boolean },
): Plan | Incomplete {
  const expires_in_ms = parseDuration(expires);
  if (expires_in_ms === null && expires.trim() !== "") return { reason: "Enter a time such as 48h or 7d." };
  if (expires_in_ms === null && !new_link) return UNCHANGED;

  const options = [
    ...(expires_in_ms === null ? [] : ["--expires", durationText(expires_in_ms)]),
    ...(new_link ? ["--new-link"] : []),
  ];
  return {
    method: "POST",
    path: `${previewPath(preview)}/update`,
    body: { expires_in_ms, new_link },
    command: command("preview", "update", ...options, preview.stack),
  };
}

export function planPreviewRemoval(preview: PreviewNames): Plan {
  return { method: "DELETE", path: previewPath(preview), command: command("preview", "rm", preview.stack) };
}

function previewPath({ origin, name }: PreviewNames): string {
  return `${apiPath("stacks", origin)}/previews/${encodeURIComponent(name)}`;
}
