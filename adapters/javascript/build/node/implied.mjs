// Decides how a Node.js application without a Dockerfile is installed, built and started.

import { readFileSync } from "node:fs";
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

const NEXT_SETTINGS = ["js", "mjs", "cjs", "ts", "mts"].map((extension) => `next.config.${extension}`);

/**
 * Next.js builds a site only if its configuration asks for one, or with the command of old versions.
 *
 * @param {Project} project
 */
export function isServerOfNext({ dependencies, manifest, root }) {
  if (!dependencies.next || !manifest.scripts?.build || /\bnext export\b/.test(manifest.scripts.build)) return false;

  const file = NEXT_SETTINGS.map((name) => join(root, name)).find(isFile);
  return !file || !/^(?!\s*(\/\/|\/?\*)).*\boutput["']?\s*:\s*["'`]export\b/m.test(readFileSync(file, "utf8"));
}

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

  const [tool] = command;
  if (tool === "bun") {
    throw new Failure(
      `npm cannot install the versions of ${lock}: add a lock file for it, with 'npm install --package-lock-only'`,
    );
  }
  const install =
    tool === "npm" ? `npm ${lock ? "ci" : "install"} --include=dev --no-audit --no-fund` : `${tool} install`;
  const steps = [install, ...(scripts.build ? [`${tool} run build`] : [])];

  const module = named ?? builtServerOf(project);
  // The script for production runs the output of the build.
  const script = (scripts.build ? ["start:prod", "start"] : ["start", "start:prod"]).find((name) => scripts[name]);
  const startsNext = !script || /\bnext( dev\b|$)/.test(scripts[script]);
  if (!module && startsNext && isServerOfNext(project)) return { steps, command: ["npx", "next", "start"] };

  // These listen only on the loopback address without it.
  const variables = project.dependencies.fastify || project.dependencies["@astrojs/node"] ? { HOST: "0.0.0.0" } : {};
  if (script && !module) return { steps, command: ["npm", "run", script], variables };

  const started = module ?? [project.manifest.main, main].find((file) => isFile(join(project.root, `${file}`)));
  if (!started)
    throw new Failure('found no command that starts the application: add the script "start" to package.json');
  return { steps, command: ["node", started], variables };
}
