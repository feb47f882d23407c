// Builds a project that has no server, and finds the folder to publish.

import { spawnSync } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { checkStartsNoServer } from "./entry.mjs";
import { Failure } from "./failure.mjs";
import { installDependencies, runInstallScripts } from "./install.mjs";
import { isFile, isFolder } from "./project.mjs";

const BUILD_TIMEOUT_MS = 30 * 60_000;

/** Where site generators write. `public` is a source for Vite, but the output of Gatsby and Hexo. */
const OUTPUTS = [
  "dist",
  "build",
  "out",
  "_site",
  ".output/public",
  ".vitepress/dist",
  "docs/.vitepress/dist",
  "www",
  "public",
];

/**
 * Returns the absolute path of the folder.
 *
 * @param {import("./project.mjs").Project} project
 * @param {string} work
 */
export function buildSite(project, work) {
  const { root, manifest } = project;
  const named = manifest.minicloud?.site === undefined ? undefined : resolve(root, String(manifest.minicloud.site));
  const before = new Map(outputs(root).map((folder) => [folder, writtenAt(folder)]));

  if (manifest.scripts?.build) {
    installDependencies(project, work);
    runInstallScripts(project, work);
    runBuildScript(root);
    if (!named) checkStartsNoServer(project);
  }

  if (named && !isFolder(named)) throw new Failure(`the folder of the site does not exist: ${named}`);
  if (named || !manifest.scripts?.build) return named ?? root;

  // A generator with a cache may have written nothing. Then only a folder that is never a source qualifies.
  const found = outputs(root);
  const output =
    found.find((folder) => before.get(folder) !== writtenAt(folder)) ??
    found.find((folder) => !maybeSource(root, folder));
  if (output) return output;

  throw new Failure(
    'npm run build wrote no index.html to dist, build or out: name the folder of a site in package.json, as in "minicloud": ' +
      '{"site": "www"}, or the module of a server, as in {"app": "server.js"}',
  );
}

/** @param {string} root */
function runBuildScript(root) {
  const { error, status } = spawnSync("npm", ["run", "build"], {
    cwd: root,
    stdio: ["ignore", 2, 2],
    timeout: BUILD_TIMEOUT_MS,
  });
  if (status !== 0) throw new Failure(`npm run build failed${error ? `: ${error.message}` : ""}`);
}

/** @param {string} root */
function outputs(root) {
  // Angular writes to a folder with the name of the project.
  const dist = join(root, "dist");
  const nested = isFolder(dist) ? readdirSync(dist).map((name) => join(dist, name, "browser")) : [];
  return [...OUTPUTS.map((name) => join(root, name)), ...nested].filter((folder) => isFile(join(folder, "index.html")));
}

/** @param {string} folder */
function writtenAt(folder) {
  return statSync(join(folder, "index.html")).ctimeMs;
}

/**
 * @param {string} root
 * @param {string} folder
 */
function maybeSource(root, folder) {
  return folder === join(root, "public") || folder === join(root, "www");
}
