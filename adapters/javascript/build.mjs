// Builds a JavaScript or TypeScript project for minicloud:
//
//     node build.mjs --project DIR --work WORK [--app FILE] [--check | --node REQUEST]
//
// It always leaves WORK/report.json, which host/build/src/providers/javascript.rs reads. For a project with programs, it
// also leaves WORK/component.wasm and WORK/files, which becomes /app. With --check, it runs no build script, makes
// no snapshot, and puts its errors into the report. WORK/../shared keeps snapshots for all projects. MINICLOUD_WIT
// names a folder with the definitions of WASI in `deps`.
//
// For a Node.js application, the report only says how to build it. When that is done, --node prepares its image.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { findEntry, runsOnNode } from "./build/entry.mjs";
import { Failure, NeedsNode, Unsupported } from "./build/failure.mjs";
import { planImage, writeImage } from "./build/image.mjs";
import { installDependencies, runInstallScripts } from "./build/install.mjs";
import { impliedBuild } from "./build/node/implied.mjs";
import { readProject } from "./build/project.mjs";
import { buildSite } from "./build/site.mjs";

try {
  await main();
} catch (error) {
  // Errors of the system and of the arguments have a code, and a message that says enough.
  const isExpected = error instanceof Failure || (error instanceof Error && "code" in error);
  console.error(isExpected ? `error: ${error.message}` : error);
  process.exitCode = 1;
}

async function main() {
  const text = /** @type {const} */ ({ type: "string" });
  const { values } = parseArgs({
    options: { project: text, work: text, app: text, node: text, check: { type: "boolean" } },
  });
  if (!values.project || !values.work)
    throw new Failure("usage: build.mjs --project DIR --work DIR [--app FILE] [--check]");

  const work = resolve(values.work);
  mkdirSync(work, { recursive: true });
  rmSync(join(work, "report.json"), { force: true });

  const report = values.node
    ? await (await import("./build/node/image.mjs")).prepareImage(JSON.parse(readFileSync(values.node, "utf8")), work)
    : await (values.check ? check : build)(values.project, work, values.app);
  writeFileSync(join(work, "report.json"), JSON.stringify(report));
}

/** @type {(folder: string, work: string, app?: string) => Promise<object>} */
function build(folder, work, app) {
  return withEntry(folder, app, async (project, entry) => {
    if (!entry) {
      rmSync(join(work, "component.wasm"), { force: true });
      return { site: buildSite(project, work) };
    }

    installDependencies(project, work);
    runInstallScripts(project, work);
    const image = await planImage(project, entry, work);
    await writeImage(image, work);
    return { package: image.report };
  });
}

/** @type {typeof build} */
async function check(folder, work, app) {
  try {
    return await withEntry(folder, app, async (project, entry) => {
      if (!entry) return {};

      installDependencies(project, work);
      const image = await planImage(project, entry, work);
      await image.checkPackages();
      return { package: image.report };
    });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { obstacles: error.message.split("\nerror: ").map((message) => message.split("\n")[0]) };
  }
}

/**
 * Returns the report of `make`, or that of a Node.js application.
 *
 * @param {string} folder
 * @param {string | undefined} app
 * @param {(project: import("./build/project.mjs").Project, entry?: string) => Promise<object>} make
 */
async function withEntry(folder, app, make) {
  const project = readProject(folder);
  let entry;
  try {
    entry = findEntry(project, app);
    return await make(project, entry);
  } catch (error) {
    const canSwitch = error instanceof Unsupported && entry && runsOnNode(join(project.root, entry));
    if (!canSwitch && !(error instanceof NeedsNode)) throw error;

    const named = app ?? project.manifest.minicloud?.app;
    return {
      node: impliedBuild(project, entry ?? /** @type {NeedsNode} */ (error).main, named ? `${named}` : undefined),
    };
  }
}
