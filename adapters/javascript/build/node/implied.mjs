// Decides how a Node.js application without a Dockerfile is installed, built and started.

import { join } from "node:path";
import { Failure } from "../failure.mjs";
import { findLock } from "../install.mjs";
import { isFile } from "../project.mjs";

/** @typedef {import("../project.mjs").Project} Project */

/** The server that the build of each framework writes, by the package that shows its use. */
const BUILT_SERVERS = {
  "@astrojs/node": "dist/server/entry.mjs",
  "@sveltejs/adapter-node": "build/index.js",
  nuxt: ".output/server/index.mjs",
};

/** @param {Project} project */
export function builtServerOf({ dependencies, manifest }) {
  const [, server] = Object.entries(BUILT_SERVERS).find(([name]) => dependencies[name]) ?? [];
  return manifest.scripts?.build && !/\bgenerate\b/.test(manifest.scripts.build) ? server : undefined;
}

/**
 * @param {Project} project
 * @param {string} [main] The module that seems to be the main one.
 * @param {string} [named] The module that the user has named.
 */
export function impliedBuild(project, main, named) {
  const { scripts = {} } = project.manifest;
  const { folder, lock, command } = findLock(project.root);
  if (folder !== project.root) {
    throw new Failure(
      `a member of the workspace in ${folder} needs its other files: add a Dockerfile there, and build that folder`,
    );
  }

  const tool = command[0] === "bun" ? "npm" : command[0];
  const install =
    tool === "npm"
      ? `npm ${lock && !lock.startsWith("bun") ? "ci" : "install"} --include=dev --no-audit --no-fund`
      : `${tool} install`;
  const steps = [install, ...(scripts.build ? [`${tool} run build`] : [])];

  const module = named ?? builtServerOf(project);
  const script = ["start:prod", "start"].find((name) => scripts[name]);
  if (script && !module) return { steps, command: ["npm", "run", script] };

  const started = module ?? [project.manifest.main, main].find((file) => isFile(join(project.root, `${file}`)));
  if (!started)
    throw new Failure('found no command that starts the application: add the script "start" to package.json');
  // Astro listens only on the loopback address without this.
  const variables = started === BUILT_SERVERS["@astrojs/node"] ? { HOST: "0.0.0.0" } : {};
  return { steps, command: ["node", started], variables };
}
