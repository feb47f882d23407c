// Builds a JavaScript or TypeScript project for minicloud:
//
//     node build.mjs --project DIR --work WORK [--app FILE]
//
// For a server, it leaves WORK/component.wasm and WORK/files, which becomes /app. WORK/imported has the paths of
// the files that are in its code, each followed by a zero byte. For a site, it writes the path of the folder to publish
// to WORK/site. WORK/../shared keeps snapshots for all projects. MINICLOUD_WIT names a folder with the definitions of
// WASI in `deps`.

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { bundleApplication } from "./build/application.mjs";
import { withoutAwait } from "./build/awaits.mjs";
import { findEntry } from "./build/entry.mjs";
import { Failure } from "./build/failure.mjs";
import { planFiles, writeFiles } from "./build/files.mjs";
import { installDependencies } from "./build/install.mjs";
import { positionsOf } from "./build/positions.mjs";
import { readProject } from "./build/project.mjs";
import { buildSite } from "./build/site.mjs";
import { ensureSnapshot } from "./build/snapshot.mjs";
import { APPLICATION_CODE, APPLICATION_POSITIONS, DEPENDENCY_POSITIONS, NOTICES } from "./layout.mjs";

try {
  await main();
} catch (error) {
  // Errors of the system and of the arguments have a code, and a message that says enough.
  const isExpected = error instanceof Failure || (error instanceof Error && "code" in error);
  console.error(isExpected ? `error: ${error.message}` : error);
  process.exitCode = 1;
}

async function main() {
  const { values } = parseArgs({
    options: { project: { type: "string" }, work: { type: "string" }, app: { type: "string" } },
  });
  if (!values.project || !values.work) throw new Failure("usage: build.mjs --project DIR --work DIR [--app FILE]");

  const work = resolve(values.work);
  mkdirSync(work, { recursive: true });
  rmSync(join(work, "site"), { force: true });

  const project = readProject(values.project);
  const entry = findEntry(project, values.app);
  if (entry) return buildServer(project, entry, work);

  writeFileSync(join(work, "site"), buildSite(project, work));
  rmSync(join(work, "component.wasm"), { force: true });
}

/**
 * @param {import("./build/project.mjs").Project} project
 * @param {string} entry
 * @param {string} work
 */
async function buildServer(project, entry, work) {
  installDependencies(project, work);
  const { copies, assets } = planFiles(project);

  const application = await bundleApplication(project, { entry, assets });
  const snapshot = await ensureSnapshot(project, application.imports, work);
  const { code, sourceMap } = snapshot.hasAsyncHooks ? await withoutAwait(application) : application;

  writeFileSync(join(work, "imported"), application.files.map((path) => `${path}\0`).join(""));
  writeFiles(join(work, "files"), copies, {
    [APPLICATION_CODE]: code,
    [APPLICATION_POSITIONS]: positionsOf(sourceMap, "columns"),
    [DEPENDENCY_POSITIONS]: snapshot.positions,
    [NOTICES]: application.notices + snapshot.notices,
  });
}
