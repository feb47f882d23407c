// Puts an image together from the programs of a project, its snapshot and its files.

import { join } from "node:path";
import { NOTICES, PROGRAMS, READS_LAST_MATCH, SNAPSHOT_BUNDLE, SUPPORT } from "../layout.mjs";
import { bundleApplication } from "./application.mjs";
import { bundleDependencies, promisesOf } from "./dependencies.mjs";
import { kindOf, runsOnNode } from "./entry.mjs";
import { NeedsNode } from "./failure.mjs";
import { planFiles, writeFiles } from "./files.mjs";
import { findPrograms, inImage, pathsOf } from "./modules.mjs";
import { bundleOthers, filesOf } from "./programs.mjs";
import { ensureSnapshot } from "./snapshot.mjs";

/** Only the engine for Node.js has other locales than English. */
const USES_LOCALES = /\bIntl\.\w|\.toLocale(Date|Time)?String\((?!\))/;

/**
 * The dependencies must be installed.
 *
 * @param {import("./project.mjs").Project} project
 * @param {string} entry
 * @param {string} work
 */
export async function planImage(project, entry, work) {
  const { copies, forCommands, assets } = planFiles(project);

  const main = await bundleApplication(project, entry);
  if (USES_LOCALES.test(main.code) && runsOnNode(join(project.root, entry))) throw new NeedsNode(entry);
  const role = kindOf(join(project.root, entry), "main");
  const paths = findPrograms(project, entry);
  const others = await bundleOthers(project, main, promisesOf(role.kind), paths, work);
  const programs = [{ path: entry, application: main, ...role }, ...others.bundled];

  const scripts = Object.entries(project.manifest.scripts ?? {}).filter(([, text]) => typeof text === "string");
  const report = {
    main: inImage(entry),
    scripts: Object.fromEntries(scripts),
    modules: pathsOf(project, entry, paths),
    problems: Object.fromEntries([...others.problems].map(([path, problem]) => [inImage(path), problem])),
    programs: programs.map(({ path, application }, index) => ({
      module: inImage(path),
      bundle: `${SUPPORT}/${bundleName(index)}.`,
      imported: application.files,
    })),
    is_server: role.kind !== "program",
    files: [...copies.keys()],
    for_commands: forCommands,
  };

  const checkPackages = () => bundleDependencies(project.root, main.imports, "", "plain");
  return { project, programs, builtins: others.builtins, copies, forCommands, assets, report, checkPackages };
}

/**
 * @param {Awaited<ReturnType<typeof planImage>>} image
 * @param {string} work
 */
export async function writeImage({ project, programs, builtins, copies, forCommands, assets }, work) {
  const [main] = programs;
  const snapshot = await ensureSnapshot(project, main.application.imports, promisesOf(main.kind), builtins, work);
  /** @type {Record<string, string>} */
  const generated = { [`${SNAPSHOT_BUNDLE}.positions`]: snapshot.positions };
  const notices = new Set();
  /** @type {Record<string, import("../layout.mjs").Program>} */
  const settings = {};

  for (const [index, program] of programs.entries()) {
    const { path, application, packages, kind, callsServe } = program;
    Object.assign(generated, await filesOf(program, bundleName(index), snapshot));
    notices.add(application.notices).add(packages?.notices ?? "");
    settings[inImage(path)] = {
      kind,
      callsServe,
      bundle: bundleName(index),
      dependencies: packages?.name,
      // An application that serves files itself decides who gets them.
      assets: index === 0 && assets && !application.servesFiles ? assetsOf(project, assets) : undefined,
      readsLastMatch: READS_LAST_MATCH.test(application.code) || (packages ?? snapshot).readsLastMatch,
      unserved: forCommands.map(inImage),
    };
  }

  generated[PROGRAMS] = JSON.stringify(settings);
  generated[NOTICES] = [...notices, snapshot.notices].join("");
  const inSupport = Object.entries(generated).map(([name, text]) => [`${SUPPORT}/${name}`, text]);
  writeFiles(join(work, "files"), copies, Object.fromEntries(inSupport));
}

/**
 * Only Cloudflare serves files before the application has checked who asks.
 *
 * @param {import("./project.mjs").Project} project
 * @param {string} folder
 */
function assetsOf({ wrangler }, folder) {
  const { directory, run_worker_first: isWorkerFirst } = wrangler.assets ?? {};
  if (isWorkerFirst === true) return undefined;
  return { folder: inImage(folder), comeFirst: directory !== undefined && !isWorkerFirst };
}

/** @param {number} index */
function bundleName(index) {
  return `program_${index}`;
}
