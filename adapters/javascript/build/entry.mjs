// Finds the main module, which usually answers requests. A project without one is a site.
//
// The search reads the text of the candidates and never runs them. The runtime checks the result when a task starts.

import { readFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { Failure } from "./failure.mjs";
import { MAIN_GUARD, filesIn, sourcesIn } from "./modules.mjs";
import { isFile } from "./project.mjs";

/** @typedef {import("./project.mjs").Project} Project */

const EXTENSIONS = ["ts", "tsx", "mts", "js", "jsx", "mjs"];
const USUAL_FILES = ["src/", "", "server/", "src/server/"].flatMap((folder) =>
  ["index", "server", "main", "worker", "app"].flatMap((name) =>
    EXTENSIONS.map((extension) => `${folder}${name}.${extension}`),
  ),
);
const FRAMEWORKS = /^(hono|@hono\/.*|itty-router|h3|elysia|@whatwg-node\/server)$/;
const SOCKET_FRAMEWORKS = ["express", "fastify", "koa", "@nestjs/core", "@hapi/hapi"];

const DEFAULT_EXPORT = /\bexport\s+default\b|\bexport\s*\{[^}]*\bdefault\b|\bmodule\.exports\s*=/;
const FETCH_METHOD = /[{,]\s*(async\s+)?fetch\s*(\([^)]*\)\s*[{:]|[:,}])/;
const SOCKET_MODULE = /(?:\brequire\(|\bfrom)\s*["'](?:node:)?(https?|http2|net|express|fastify|koa|@hapi\/hapi)["']/;
const OTHER_RUNTIME = /\b(Bun|Deno)\.serve\(/;
const NODE_SERVER = /["']@hono\/node-server["']/;

/**
 * Returns the path of the module relative to the project, or nothing for a site.
 *
 * @param {Project} project
 * @param {string} [chosen] The file that the user has named.
 */
export function findEntry(project, chosen) {
  const { root, manifest } = project;

  const named = chosen ?? manifest.minicloud?.app ?? project.wrangler.main;
  if (named !== undefined) {
    const path = resolve(root, String(named));
    if (isFile(path)) return relative(root, path);
    throw new Failure(`the module of the application does not exist: ${named}`);
  }
  if (manifest.minicloud?.site !== undefined) return undefined;

  const mayBeSite = Boolean(manifest.scripts?.build) || isFile(join(root, "index.html"));
  const hasFramework = Object.keys(project.dependencies).some((name) => FRAMEWORKS.test(name));
  for (const file of candidates(project)) {
    const text = readFileSync(join(root, file), "utf8");
    if (NODE_SERVER.test(text)) return file;
    if (DEFAULT_EXPORT.test(text) && (hasFramework || !mayBeSite || FETCH_METHOD.test(text))) return file;
  }

  const framework = SOCKET_FRAMEWORKS.find((name) => manifest.dependencies?.[name]);
  if (framework && !(manifest.scripts?.build && isFile(join(root, "index.html")))) {
    throw new Failure(
      `${framework} needs node:http, which is not available: use a framework with a fetch handler, such as hono`,
    );
  }
  const worker = hasFramework ? undefined : findWorker(project, mayBeSite);
  if (worker) return worker;

  checkHasNoServer(project, mayBeSite);
  if (mayBeSite) return undefined;
  throw new Failure(
    "found no module whose default export has a method fetch: add src/index.ts, or name it in package.json, " +
      'as in "minicloud": {"app": "server.js"}',
  );
}

/**
 * Says from the text of a module whether it answers requests.
 *
 * @param {string} path
 * @param {"main" | "other"} role
 * @returns {Pick<import("../layout.mjs").Program, "kind" | "callsServe">}
 */
export function kindOf(path, role) {
  const text = readFileSync(path, "utf8");
  const callsServe = NODE_SERVER.test(text);
  if (!callsServe && !DEFAULT_EXPORT.test(text) && !/\bexport\s*\*|\bexports\.default\b/.test(text)) {
    return { kind: "program", callsServe };
  }
  return { kind: role === "main" && (callsServe || !MAIN_GUARD.test(text)) ? "server" : "either", callsServe };
}

/**
 * Returns the main module of a project that has no server, and no page either.
 *
 * @param {Project} project
 * @param {boolean} mayBeSite
 */
function findWorker(project, mayBeSite) {
  const { root, manifest } = project;
  const start = String(manifest.scripts?.start ?? "");

  // A script that starts a source beside a build is usually a server for development.
  const isCompiled = /^tsc\b/.test(String(manifest.scripts?.build)) && !isFile(join(root, "index.html"));
  if (mayBeSite && !isCompiled) return undefined;

  const file = sourcesIn(root, start).at(-1) ?? (mayBeSite ? undefined : candidates(project)[0]);
  return file && !socketsOf(root, file) ? file : undefined;
}

/**
 * Refuses a project that `npm start` runs as a server. Call it again after the build, which may write that file.
 *
 * @param {Project} project
 */
export function checkStartsNoServer(project) {
  for (const file of startedFiles(project)) {
    const needed = socketsOf(project.root, file);
    if (needed) throw serverFailure(`${file} needs ${needed}, which is not available`);
    // Some generators start their server for development in this way, but never from their output.
    if (/^(dist|build|out|\.output)\//.test(file)) throw serverFailure(`npm start runs ${file}, which is a server`);
  }
}

/**
 * @param {Project} project
 * @param {boolean} mayBeSite
 */
function checkHasNoServer(project, mayBeSite) {
  checkStartsNoServer(project);
  const hasBuild = Boolean(project.manifest.scripts?.build);

  for (const file of new Set(candidates(project))) {
    const needed = socketsOf(project.root, file);
    if (needed && !hasBuild) throw serverFailure(`${file} needs ${needed}, which is not available`);
    if (needed) console.error(`warning: ${file} does not run, because it needs ${needed}; the image has only the site`);
  }

  // Without a build, the site would be the whole folder, with this file in it.
  const [started] = startedFiles(project);
  if (started && mayBeSite && !hasBuild) throw serverFailure(`npm start runs ${started}, which has no fetch handler`);
}

/** @param {string} problem */
function serverFailure(problem) {
  return new Failure(
    `${problem}: use a framework with a fetch handler, such as hono; if the project is only a static site, name its ` +
      'folder in package.json, as in "minicloud": {"site": "dist"}',
  );
}

/**
 * Returns what a module needs to listen on a port, if it does that.
 *
 * @param {string} root
 * @param {string} file
 */
function socketsOf(root, file) {
  const text = readFileSync(join(root, file), "utf8");
  const [, module] = SOCKET_MODULE.exec(text) ?? [];
  if (module && /\.listen\(|createServer\(/.test(text)) return module === "net" ? "node:net" : "node:http";
  return OTHER_RUNTIME.exec(text)?.[0].slice(0, -1);
}

/**
 * The files of the project that `npm start` gives to a runtime.
 *
 * @param {Project} project
 */
function startedFiles({ root, manifest }) {
  const paths = filesIn(String(manifest.scripts?.start ?? ""))
    .map((word) => (word === "." ? String(manifest.main ?? word) : word))
    .flatMap((word) => [word, `${word}.js`, `${word}/index.js`])
    .map((path) => relative(root, resolve(root, path)));
  return paths.filter((path) => !/node_modules|(^|\/)\.env|\.html$/.test(path) && isFile(join(root, path)));
}

/**
 * Sources come before `main`, which often names the stale output of a compiler.
 *
 * @param {Project} project
 */
function candidates({ root, manifest }) {
  const scripts =
    `${manifest.scripts?.dev} ${manifest.scripts?.start}`.match(/[\w./-]+\.(m?[jt]s|[jt]sx)(?=\s|$)/g) ?? [];
  const declared = [...scripts, ...pathsIn(manifest.exports), ...pathsIn(manifest.module), ...pathsIn(manifest.main)]
    .map((file) => relative(root, resolve(root, file)))
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !/\.d\.[cm]?ts$|\.config\.|node_modules/.test(file));

  const isOutput = (/** @type {string} */ file) => /^(dist|build|out)\//.test(file);
  const ordered = [...declared.filter((file) => !isOutput(file)), ...USUAL_FILES, ...declared.filter(isOutput)];
  return ordered.filter((file) => isFile(join(root, file)));
}

/**
 * @param {unknown} value A path, or the conditions and subpaths of `exports`.
 * @returns {string[]}
 */
function pathsIn(value) {
  if (typeof value === "string") return [value];
  if (typeof value !== "object" || !value) return [];
  return "." in value ? pathsIn(value["."]) : Object.values(value).flatMap(pathsIn);
}
