// Puts an image together from the programs of a project, its snapshot and its files.

import { join } from "node:path";
import { NOTICES, PROGRAMS, SNAPSHOT_BUNDLE, SUPPORT } from "../layout.mjs";
import { bundleApplication } from "./application.mjs";
import { bundleDependencies, promisesOf } from "./dependencies.mjs";
import { kindOf } from "./entry.mjs";
import { planFiles, writeFiles } from "./files.mjs";
import { installDependencies } from "./install.mjs";
import { findPrograms, inImage, pathsOf } from "./modules.mjs";
import { bundleOthers, filesOf } from "./programs.mjs";
import { ensureSnapshot } from "./snapshot.mjs";

/**
 * @param {import("./project.mjs").Project} project
 * @param {string} entry
 * @param {string} work
 */
export async function planImage(project, entry, work) {
  installDependencies(project, work);
  const { copies, forCommands, assets } = planFiles(project);

  const main = await bundleApplication(project, entry);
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
      // An application that serves files itself may have put a password in front of them.
      assets: index === 0 && assets && !application.servesFiles ? inImage(assets) : undefined,
      unserved: forCommands.map(inImage),
    };
  }

  generated[PROGRAMS] = JSON.stringify(settings);
  generated[NOTICES] = [...notices, snapshot.notices].join("");
  const inSupport = Object.entries(generated).map(([name, text]) => [`${SUPPORT}/${name}`, text]);
  writeFiles(join(work, "files"), copies, Object.fromEntries(inSupport));
}

/** @param {number} index */
function bundleName(index) {
  return `program_${index}`;
}
