// Finds the workspace of which a project is a member. Its lock file is the one that counts.

import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { isFile, readSettings } from "./project.mjs";

export const PNPM_WORKSPACE = "pnpm-workspace.yaml";

/**
 * Returns the folder of the workspace, if there is one.
 *
 * @param {string} root
 */
export function findWorkspace(root) {
  for (let folder = root; dirname(folder) !== folder;) {
    folder = dirname(folder);
    const [path, patterns] = [relative(folder, root), membersOf(folder)];
    const last = patterns.findLast((pattern) => matches(pattern.replace(/^!/, ""), path));
    if (last !== undefined && !last.startsWith("!")) return folder;
  }
  return undefined;
}

/**
 * @param {string} folder
 * @returns {string[]}
 */
function membersOf(folder) {
  if (isFile(join(folder, PNPM_WORKSPACE))) {
    // The list is in brackets or has one item on each line. Either way it ends before the next key.
    const text = readFileSync(join(folder, PNPM_WORKSPACE), "utf8").replace(/^\uFEFF|(^|\s)#.*/gm, "");
    const [, list = ""] = /^["']?packages["']?\s*:([^]*?)(?=^["'\w]|$(?![^]))/m.exec(text) ?? [];
    const items = [...list.matchAll(/"([^"]*)"|'([^']*)'|([^\s,[\]]+)/g)];
    return items.map((item) => item[1] ?? item[2] ?? item[3]).filter((item) => item !== "-");
  }

  if (!isFile(join(folder, "package.json"))) return [];
  if (!readFileSync(join(folder, "package.json"), "utf8").includes('"workspaces"')) return [];
  const { workspaces } = readSettings(join(folder, "package.json"), JSON.parse);
  const patterns = workspaces?.packages ?? workspaces;
  return Array.isArray(patterns) ? patterns.map(String) : [];
}

/**
 * @param {string} pattern
 * @param {string} path
 * @returns {boolean}
 */
function matches(pattern, path) {
  const [, before, choices, after] = /^(.*?)\{([^{}]*)\}(.*)$/.exec(pattern) ?? [];
  if (choices !== undefined) return choices.split(",").some((choice) => matches(before + choice + after, path));

  const names = pattern.split("/").filter((name) => name !== "" && name !== ".");
  const parts = names.map((name) =>
    name === "**" ? "(.*/)?" : `${name.replace(/[^\w*]/g, "\\$&").replace(/\*+/g, "[^/]*")}/`,
  );
  return new RegExp(`^${parts.join("")}$`).test(`${path}/`);
}
