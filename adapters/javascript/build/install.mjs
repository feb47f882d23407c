// Installs the dependencies of a project if they are missing or differ from its lock file. No script of a package runs.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { Failure } from "./failure.mjs";
import { isFile, readSettings } from "./project.mjs";
import { findWorkspace, PNPM_WORKSPACE } from "./workspace.mjs";

/** @typedef {import("./project.mjs").Project} Project */

const INSTALL_TIMEOUT_MS = 30 * 60_000;
/** This file stays if npm was killed or could not write. */
const UNFINISHED = "node_modules/.minicloud-unfinished";
/** The script `prepare` is not among them, because it usually installs hooks into the user's repository. */
const OWN_SCRIPTS = ["preinstall", "install", "postinstall"];
const SCRIPTS_STAMP = "scripts-run";

const NPM = ["npm", "install", "--ignore-scripts", "--include=dev", "--no-save", "--no-audit", "--no-fund"];
const PNPM = ["pnpm", "install", "--ignore-scripts", "--prod=false"];
/** The command for each lock file. Yarn 2 has no flag for scripts, so both versions get a variable instead. */
const COMMANDS = {
  "package-lock.json": NPM,
  "npm-shrinkwrap.json": NPM,
  "pnpm-lock.yaml": PNPM,
  "yarn.lock": ["yarn", "install"],
  "bun.lock": ["bun", "install", "--ignore-scripts"],
  "bun.lockb": ["bun", "install", "--ignore-scripts"],
  [PNPM_WORKSPACE]: PNPM,
};

/**
 * @param {Project} project
 * @param {string} work
 */
export function installDependencies(project, work) {
  const { folder, lock, command } = findLock(project.root);
  const marker = join(folder, UNFINISHED);
  if (isFile(marker)) rmSync(dirname(marker), { recursive: true });

  const stampFile = join(work, "installed");
  const stamp = () =>
    createHash("sha256")
      .update(JSON.stringify(project.dependencies))
      .update(lock ? readFileSync(join(folder, lock)) : "")
      .digest("hex");

  const previous = isFile(stampFile) ? readFileSync(stampFile, "utf8") : undefined;
  const isPresent = Object.keys(project.dependencies).every((name) => installedManifest(project.root, name));
  if (isPresent && previous === stamp()) return;

  // Only the lock file of npm is compared with node_modules. Any change of another one counts.
  const matchesLock = lock === "package-lock.json" ? matchesNpmLock(folder) : !lock || !previous;
  if (!isPresent || !matchesLock || !matchesRanges(project)) install(folder, command, lock);
  rmSync(join(work, SCRIPTS_STAMP), { force: true });
  writeFileSync(stampFile, stamp());
}

/**
 * Runs the project's own scripts that follow an installation, and may patch its packages. A check does not run them.
 *
 * @param {Project} project
 * @param {string} work
 */
export function runInstallScripts({ root, manifest }, work) {
  const names = OWN_SCRIPTS.filter((name) => manifest.scripts?.[name]);
  const [stampFile, stamp] = [join(work, SCRIPTS_STAMP), JSON.stringify(names.map((name) => manifest.scripts?.[name]))];
  if (isFile(stampFile) && readFileSync(stampFile, "utf8") === stamp) return;

  // A script such as only-allow asks which tool has started it.
  const [tool] = findLock(root).command;
  const flags = ["--ignore-scripts", ...(tool === "npm" ? [] : [`--user-agent=${tool}/0`])];
  for (const name of names) {
    const options = { cwd: root, timeout: INSTALL_TIMEOUT_MS };
    const { status } = spawnSync("npm", ["run", ...flags, name], { ...options, stdio: ["ignore", 2, 2] });
    if (status !== 0) throw new Failure(`npm run ${name} failed`);
  }
  writeFileSync(stampFile, stamp);
}

/**
 * Returns the folder in which to install, its lock file, and the command.
 *
 * @param {string} root
 */
export function findLock(root) {
  const workspace = findWorkspace(root);
  for (const folder of [root, workspace ?? root]) {
    const [lock, command] = Object.entries(COMMANDS).find(([name]) => isFile(join(folder, name))) ?? [];
    if (command) return { folder, lock, command };
  }
  return { folder: workspace ?? root, lock: undefined, command: NPM };
}

/**
 * @param {string} folder
 * @param {string[]} command
 * @param {string} [lock]
 */
function install(folder, [program, ...args], lock) {
  console.error(`Installing the dependencies with ${program}`);
  const env = { ...process.env, YARN_IGNORE_SCRIPTS: "true", YARN_ENABLE_SCRIPTS: "false" };
  const options = { cwd: folder, env, timeout: INSTALL_TIMEOUT_MS };
  const { error, status } =
    program === "npm" ? runNpm(args, options) : spawnSync(program, args, { ...options, stdio: ["ignore", 2, 2] });

  const isMissing = error && "code" in error && error.code === "ENOENT";
  if (isMissing && program !== "npm") {
    // npm would choose other versions, or take a package of the workspace from the registry.
    throw new Failure(`only ${program} can install the versions of ${join(folder, `${lock}`)}: install ${program}`);
  } else if (status !== 0) {
    throw new Failure(`cannot install the dependencies: ${error?.message ?? `${program} install failed`}`);
  }
}

/**
 * npm only warns of a file that it cannot write, and later takes a package that lacks files for installed.
 *
 * @param {string[]} args
 * @param {{ cwd: string, env: NodeJS.ProcessEnv, timeout: number }} options
 */
function runNpm(args, options) {
  const marker = join(options.cwd, UNFINISHED);
  mkdirSync(dirname(marker), { recursive: true });
  writeFileSync(marker, "");

  const result = spawnSync("npm", [...args, "--loglevel=warn"], {
    ...options,
    stdio: ["ignore", 2, "pipe"],
    maxBuffer: Infinity,
  });
  const messages = result.stderr?.toString() ?? "";
  const [, reason] = /TAR_ENTRY_ERROR (.*)/.exec(messages) ?? [];
  if (reason) throw new Failure(`cannot write the dependencies to ${dirname(marker)}: ${reason}`);

  process.stderr.write(messages);
  if (!result.signal) rmSync(marker, { force: true });
  return result;
}

/** @param {Project} project */
function matchesRanges({ root, dependencies }) {
  const semver = createRequire(import.meta.url)("semver");

  return Object.entries(dependencies).every(([name, range]) => {
    const path = installedManifest(root, name);
    return path && (!semver.validRange(range) || semver.satisfies(readSettings(path, JSON.parse).version, range));
  });
}

/** @param {string} root */
function matchesNpmLock(root) {
  const { packages = {} } = readSettings(join(root, "package-lock.json"), JSON.parse);

  return Object.entries(packages).every(([folder, locked]) => {
    if (!folder.includes("node_modules/") || locked.link) return true;

    const path = join(root, folder, "package.json");
    return isFile(path) ? readSettings(path, JSON.parse).version === locked.version : locked.optional;
  });
}

/**
 * A workspace keeps packages in the folders above.
 *
 * @param {string} folder
 * @param {string} name
 * @returns {string | undefined}
 */
function installedManifest(folder, name) {
  const path = join(folder, "node_modules", name, "package.json");
  if (isFile(path)) return path;
  return dirname(folder) === folder ? undefined : installedManifest(dirname(folder), name);
}
