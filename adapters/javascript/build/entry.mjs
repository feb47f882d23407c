// Finds the module with the fetch handler. A project without one is a Node.js application or a site.
//
// The search reads the text of the candidates and never runs them. The runtime checks the result when a task starts.

import { readFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { Failure, NeedsNode } from "./failure.mjs";
import { MAIN_GUARD, filesIn, sourcesIn } from "./modules.mjs";
import { builtServerOf, isServerOfNext } from "./node/implied.mjs";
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
/** A function, or an object with only names. A program can export these. */
const PLAIN_EXPORT = /(\bexport\s+default\s|\bmodule\.exports\s*=)\s*((async\s+)?function\b|\{[\w\s,:]*\})/;
const FETCH_METHOD = /[{,]\s*(async\s+)?fetch\s*(\([^)]*\)\s*[{:]|[:,}])/;
const SIGN_OF_HANDLER = /\bfetch\b(?!\()|\bResponse\b|\b(hono|itty-router|h3|elysia|whatwg-node)\b/;
const SOCKET_MODULE = /(?:\brequire\(|\bfrom)\s*["'](?:node:)?(https?|http2|net|express|fastify|koa|@hapi\/hapi)["']/;
const OTHER_RUNTIME = /\b(Bun|Deno)\.serve\(/;
const STARTS_OUTPUT = /^(cross-env )?(\w+=\S+ )*(react-router-serve|node (\.\/)?(dist|build|out|\.output)\b)/;
const BUILDS_NO_SITE = /^((npx )?prisma generate( && |$))?(tsc\b|$)/;
const SVELTE_ADAPTER = /^@sveltejs\/adapter-(auto|cloudflare|netlify|vercel)/;
const RUNS_SCRIPT = /\b(?:npm|pnpm|yarn|bun)(?: +(?:run|run-script|-s|--silent))* +([\w:.-]+)/g;
const NODE_SERVER = /["']@hono\/node-server["']/;

/**
 * Returns the path of the module relative to the project, or nothing for a site. Throws `NeedsNode` for a Node.js
 * application.
 *
 * @param {Project} project
 * @param {string} [chosen] The file that the user has named.
 */
export function findEntry(project, chosen) {
  const { root, manifest } = project;

  const named = chosen ?? manifest.minicloud?.app ?? project.wrangler.main;
  if (named !== undefined) {
    const path = resolve(root, String(named));
    if (isFile(path) && kindOf(path, "main").kind === "program") throw new NeedsNode();
    if (isFile(path)) return relative(root, path);
    throw new Failure(`the module of the application does not exist: ${named}`);
  }
  if (manifest.minicloud?.site !== undefined) return undefined;
  if (isFile(join(root, "composer.json"))) {
    throw new Failure(
      "this is a project in PHP, which cannot run in a task: to build only its JavaScript, " +
        'name that in package.json, as in "minicloud": {"site": "dist"} or {"app": "server.js"}',
    );
  }
  if (isServerOfNext(project)) throw new NeedsNode();

  const mayBeSite = Boolean(manifest.scripts?.build) || isFile(join(root, "index.html"));
  const hasFramework = Object.keys(project.dependencies).some((name) => FRAMEWORKS.test(name));
  const hasServer = SOCKET_FRAMEWORKS.some((name) => manifest.dependencies?.[name]);
  for (const file of candidates(project)) {
    const text = readFileSync(join(root, file), "utf8");
    const mayBeHandler = !PLAIN_EXPORT.test(text) || /\bfetch\b(?!\()/.test(text);
    const isLikely = hasFramework || (mayBeHandler && !mayBeSite && !hasServer && !listens(root, file));
    if (NODE_SERVER.test(text) || (DEFAULT_EXPORT.test(text) && (isLikely || FETCH_METHOD.test(text)))) return file;
  }

  const adapters = Object.keys(project.dependencies).filter((name) => /svelte.*adapter-/.test(name));
  if (adapters.length > 0 && adapters.every((name) => SVELTE_ADAPTER.test(name))) {
    throw new Failure(`${adapters[0]} builds only for other platforms: use @sveltejs/adapter-node or adapter-static`);
  }

  const startsServer = STARTS_OUTPUT.test(startCommand(manifest));
  const isSiteBuilt = manifest.scripts?.build && isFile(join(root, "index.html"));
  const worker = hasFramework ? undefined : findWorker(project, mayBeSite);
  if ((hasServer && !isSiteBuilt) || worker || startsServer || builtServerOf(project))
    throw new NeedsNode(worker ?? candidates(project)[0]);

  checkHasNoServer(project, mayBeSite);
  if (mayBeSite) return undefined;
  // The script may run the program of a package.
  if (manifest.scripts?.start) throw new NeedsNode();
  throw new Failure(
    'found nothing to run: add the script "start" to package.json, or name the main module there, ' +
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
  const isServer = role === "main" && (callsServe || !(MAIN_GUARD.test(text) || mayBeWorker(text)));
  return { kind: isServer ? "server" : "either", callsServe };
}

/**
 * Returns whether an entry also works on the engine for Node.js: it starts its own server, or may have none.
 *
 * @param {string} path
 */
export function runsOnNode(path) {
  const text = readFileSync(path, "utf8");
  return NODE_SERVER.test(text) || mayBeWorker(text);
}

/**
 * Programs in CommonJS often export a value, such as their client. Only running them shows that it is no handler.
 *
 * @param {string} text
 */
function mayBeWorker(text) {
  return /\bmodule\.exports\s*=/.test(text) && !SIGN_OF_HANDLER.test(text);
}

/**
 * Returns the main module of a project that has no fetch handler, and no page either.
 *
 * @param {Project} project
 * @param {boolean} mayBeSite
 */
function findWorker(project, mayBeSite) {
  const { root, manifest } = project;
  const start = startCommand(manifest);

  // A script that starts a source beside a build is usually a server for development.
  const isCompiled = BUILDS_NO_SITE.test(String(manifest.scripts?.build)) && !isFile(join(root, "index.html"));
  if (mayBeSite && !isCompiled) return undefined;

  const file = sourcesIn(root, start).at(-1) ?? (mayBeSite ? undefined : candidates(project)[0]);
  return file && !OTHER_RUNTIME.test(readFileSync(join(root, file), "utf8")) ? file : undefined;
}

/**
 * Throws for a project that `npm start` runs as a server. Call it again after the build, which may write that file.
 *
 * @param {Project} project
 */
export function checkStartsNoServer(project) {
  for (const file of startedFiles(project)) {
    if (listens(project.root, file)) throw serverFailure(project.root, file);
    // Some generators start their server for development in this way, but never from their output.
    if (/^(dist|build|out|\.output)\//.test(file)) throw new NeedsNode(file);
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
    if (!listens(project.root, file)) continue;
    if (!hasBuild) throw serverFailure(project.root, file);
    console.error(
      `warning: ${file} does not run, because the script "start" does not name it; the image has only the site`,
    );
  }

  // Without a build, the site would be the whole folder, with this file in it.
  const [started] = startedFiles(project);
  if (started && mayBeSite && !hasBuild) throw new NeedsNode(started);
}

/** @type {(root: string, file: string) => Error} */
function serverFailure(root, file) {
  const [call] = OTHER_RUNTIME.exec(readFileSync(join(root, file), "utf8")) ?? [];
  if (!call) return new NeedsNode(file);
  return new Failure(
    `${file} needs ${call.slice(0, -1)}, which is not available: export the fetch handler as the default`,
  );
}

/**
 * Returns whether a module listens on a port.
 *
 * @param {string} root
 * @param {string} file
 */
function listens(root, file) {
  const text = readFileSync(join(root, file), "utf8");
  return (SOCKET_MODULE.test(text) && /\.listen\(|createServer\(/.test(text)) || OTHER_RUNTIME.test(text);
}

/**
 * The text of the script `start`, with that of each script that it runs, except for the build.
 *
 * @param {Project["manifest"]} manifest
 */
function startCommand({ scripts = {} }) {
  const seen = new Set(["build"]);
  /** @type {(name: string) => string} */
  const textOf = (name) => {
    seen.add(name);
    return String(scripts[name] ?? "").replace(RUNS_SCRIPT, (call, inner) =>
      Object.hasOwn(scripts, inner) && !seen.has(inner) ? textOf(inner) : call,
    );
  };
  return textOf("start");
}

/**
 * The files of the project that `npm start` gives to a runtime.
 *
 * @param {Project} project
 */
function startedFiles({ root, manifest }) {
  const paths = filesIn(startCommand(manifest))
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
    `${manifest.scripts?.dev} ${startCommand(manifest)}`.match(/[\w./-]+\.(m?[jt]s|[jt]sx)(?=\s|$)/g) ?? [];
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
