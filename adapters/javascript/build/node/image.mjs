// Prepares the image of a Node.js application, whose files are in a folder as a task will see them.

import { statSync } from "node:fs";
import { basename, extname, join as joinOnDisk } from "node:path";
import { ASSETS, MANIFEST, PORTABLE, PRECOMPILE, TYPESCRIPT, UNAVAILABLE } from "../../node/manifest.mjs";
import { dirname, join } from "../../node/resolver.mjs";
import { ADAPTER } from "../builtins.mjs";
import { writeFiles } from "../files.mjs";
import { carryContext } from "./context.mjs";
import { intlFiles } from "./intl.mjs";
import { externalsOfNext } from "./next.mjs";
import { choosePackages, manifestOf } from "./packages.mjs";
import { Root } from "./root.mjs";
import { ensureRuntime } from "./runtime.mjs";
import { CODE_FILE, exportsOf, trace } from "./trace.mjs";
import { Compiler } from "./typescript.mjs";

const DECLARATIONS = /\.d\.[cm]?ts$/;
/** Finds the module in the settings of pm2. */
const PM2_SCRIPT = /\bapps"?\s*:\s*\[\s*\{[^}]*?\bscript"?\s*:\s*["']([^"']+)/;
/** Next.js has bundled most packages. With more than this, they would crowd an image. */
const PACKAGES_OF_NEXT_BYTES_MAX = 96 << 20;
/** The folders in which Astro, Nuxt, SvelteKit and Next.js write only files with a hash in their name. */
const BUILT_ASSET =
  /\/(?:dist\/client(?=\/_astro\/)|\.output\/public(?=\/_nuxt\/)|build\/client(?=\/_app\/immutable\/)|(\.next)(?=\/static\/))(.*)/;

/**
 * Leaves the generated files in WORK/files, and returns the report.
 *
 * @param {{ root: string, needed: string[], possible: string[] }} request The modules that the service runs, and those
 * of other commands.
 * @param {string} work
 */
export async function prepareImage(request, work) {
  const root = new Root(request.root);
  const own = root.walk("/");
  const modules = own.files.filter((path) => CODE_FILE.test(path) && !DECLARATIONS.test(path));
  const compiler = new Compiler(
    root,
    modules.filter((path) => TYPESCRIPT.test(path)),
  );
  await compiler.compile();

  const fileOf = (/** @type {string} */ path) => root.tryResolve(path, "/", "require") ?? [];
  const programs = request.needed.flatMap(fileOf).flatMap((path) => {
    const [, script] = PM2_SCRIPT.exec(root.text(path)) ?? [];
    return [path, script ? fileOf(join(dirname(path), script)) : []].flat();
  });
  const needed = await trace(root, compiler, programs);
  const further = await trace(
    root,
    compiler,
    request.possible.flatMap(fileOf).filter((path) => !needed.files.has(path)),
  );
  const manifests = own.files.filter((path) => path.endsWith("/package.json"));
  const traced = [...needed.files, ...further.files];
  let packages = choosePackages(root, own, traced, manifests.map(dirname));

  const bytes = packages.files.reduce((sum, path) => sum + statSync(root.onDisk(path)).size, 0);
  const externals = bytes > PACKAGES_OF_NEXT_BYTES_MAX && externalsOfNext(root, own.files);
  if (externals) {
    const outside = externals.filter((path) => root.kind(path) && !path.includes("/node_modules/next/"));
    packages = choosePackages(root, own, [...traced, ...outside], []);
    needed.effects.add("the packages are large, so the image has only those that Next.js or a command imports");
  }

  // A command can run any other module too.
  const included = new Set([...own.files, ...packages.files]);
  const found = await trace(root, compiler, [...modules, ...programs, ...request.possible.flatMap(fileOf)], (path) =>
    included.has(path),
  );

  const { codes, generated, compiled } = change(root, compiler, found.usesContext ? included : []);
  /** @type {import("../../node/manifest.mjs").Manifest} */
  const manifest = {
    packageFolders: own.packageFolders,
    links: packages.links,
    leftOut: packages.leftOut,
    exports: await exportsOf(root, found.imported, (path) => codes.get(path) ?? root.text(path)),
    compiled,
    aliases: compiler.aliases,
    carriesContext: found.usesContext,
    readsLastMatch: found.readsLastMatch,
  };

  const shared = joinOnDisk(work, "..", "shared");
  const locales = manifests.flatMap((path) => manifestOf(root, dirname(path)).minicloud?.locales ?? []);
  if (found.usesIntl || locales.length > 0) {
    Object.assign(
      generated,
      await intlFiles(
        shared,
        [...modules, ...own.files.filter((path) => found.files.has(path) && !extname(path))].map((path) =>
          root.text(path),
        ),
        locales,
      ),
    );
  }

  const runtime = await ensureRuntime(joinOnDisk(shared, `node-${basename(ADAPTER)}.json`));
  for (const [name, text] of Object.entries(runtime)) generated[`node/${name}`] = text;
  const likely = [...[...needed.files].sort(), ...[...found.files].sort()].filter(
    (path) => included.has(path) && CODE_FILE.test(path),
  );
  generated[basename(PRECOMPILE)] = JSON.stringify([...new Set(likely)]);
  generated[ASSETS] = JSON.stringify(own.files.flatMap(urlOfAsset));
  writeFiles(joinOnDisk(work, "files"), new Map(), { ...generated, [MANIFEST]: JSON.stringify(manifest) });

  const { addons, notes } = findingsOf(needed.needs);
  const obstacles = [];
  for (const path of request.needed.filter((it) => !root.tryResolve(it, "/", "require"))) {
    obstacles.push(`the command runs ${path}, which is not in the image: correct the command, or build that file`);
  }
  for (const [path, error] of compiler.errors) if (needed.files.has(path)) obstacles.push(error);
  for (const name of needed.replaced) notes.push(`${name} is replaced by ${PORTABLE.get(name) ?? "compiled code"}`);
  notes.push(...needed.effects, ...compiler.notes());
  return { packages: packages.files, package_folders: own.packageFolders, addons, obstacles, notes };
}

/** @param {string} path */
function urlOfAsset(path) {
  const [, ofNext, rest] = BUILT_ASSET.exec(path) ?? [];
  return rest ? [encodeURI(ofNext ? `/_next${rest}` : rest)] : [];
}

/** @type {(root: Root, compiler: Compiler, withContext: Iterable<string>) => any} */
function change(root, compiler, withContext) {
  const codes = new Map();
  /** @type {[Record<string, string>, Record<string, string>]} */
  const [generated, compiled] = [{}, {}];

  for (const [path, [code, lines]] of compiler.outputs) {
    codes.set(path, code);
    [compiled[path], generated[`compiled${path}.lines`]] = ["lines moved", lines];
  }

  for (const path of withContext) {
    const isCode = codes.has(path) || (CODE_FILE.test(path) && !TYPESCRIPT.test(path));
    const code = isCode && carryContext(codes.get(path) ?? root.text(path));
    if (code) codes.set(path, code);
  }

  for (const [path, code] of codes)
    [generated[`compiled${path}`], compiled[path]] = [code, compiled[path] ?? "lines kept"];
  return { codes, generated, compiled };
}

/**
 * A package often imports a module for a feature that the application does not use, so only an addon is an obstacle.
 *
 * @param {Map<string, Set<string>>} needs
 */
function findingsOf(needs) {
  const usersOf = (/** @type {string} */ thing) =>
    [...needs]
      .filter(([, things]) => things.has(thing))
      .map(([user]) => user)
      .sort();

  const notes = Object.entries(UNAVAILABLE)
    .filter(([name]) => usersOf(name).length > 0)
    .map(
      ([name, advice]) =>
        `the functions of node:${name} throw in a task, and ${usersOf(name).join(", ")} may call them: ${advice}`,
    );
  return { addons: usersOf("addon"), notes };
}
