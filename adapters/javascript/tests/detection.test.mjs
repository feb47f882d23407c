// Which module is the server, which projects are sites, and which files go into an image.

import assert from "node:assert/strict";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { findEntry } from "../build/entry.mjs";
import { planFiles } from "../build/files.mjs";
import { findLock } from "../build/install.mjs";
import { findPrograms, pathsOf } from "../build/modules.mjs";
import { readProject } from "../build/project.mjs";
import { newProject, SERVER } from "./project.mjs";

const WRITE_DIST = "mkdir -p dist && echo built > dist/index.html";

/** @type {[string, Record<string, string | object>, string | undefined][]} */
const ENTRIES = [
  ["a usual name", { "src/index.ts": SERVER }, "src/index.ts"],
  ["main, with a byte order mark", { "package.json": '\uFEFF{"main": "a b.js"}\r\n', "a b.js": SERVER }, "a b.js"],
  ["exports", { "package.json": { exports: { ".": { import: "./lib/a.js" } } }, "lib/a.js": SERVER }, "lib/a.js"],
  ["a script", { "package.json": { scripts: { dev: "tsx watch api/a.ts" } }, "api/a.ts": SERVER }, "api/a.ts"],
  ["any export", { "package.json": { scripts: { start: "tsx a.ts" } }, "a.ts": "export default app;" }, "a.ts"],
  ["wrangler.toml", { "wrangler.toml": 'main = "w.ts"', "w.ts": SERVER, "index.js": SERVER }, "w.ts"],
  ["wrangler.jsonc", { "wrangler.jsonc": '// A comment\n{ "main": "w.ts", }', "w.ts": SERVER }, "w.ts"],
  [
    "the source before its output",
    {
      "package.json": { main: "dist/index.js", scripts: { build: "tsc" } },
      "dist/index.js": SERVER,
      "src/index.ts": SERVER,
    },
    "src/index.ts",
  ],
  [
    "the caller of serve before the module that it imports",
    { "src/app.ts": SERVER, "src/index.ts": 'import { serve } from "@hono/node-server";' },
    "src/index.ts",
  ],
  [
    "a site whose component calls fetch",
    { "index.html": "", "src/app.jsx": 'export default function App() { fetch("/api").then(show); }' },
    undefined,
  ],
];

for (const [name, files, entry] of ENTRIES) {
  test(`entry: ${name}`, (t) => assert.equal(findEntry(readProject(newProject(t, files).root)), entry));
}

const LISTENS = 'import http from "node:http"; http.createServer(answer).listen(3000);';

/** @type {[string, object, Record<string, string>, string][]} */
const FOR_NODE = [
  ["node:http", { scripts: { start: "node server.js" } }, { "server.js": LISTENS, "index.html": "" }, "npm run start"],
  ["without a script", {}, { "app.js": 'module.exports = require("express")().listen(80)' }, "node app.js"],
  [
    "in another module",
    { scripts: { start: "A=1 node bin/www" } },
    { "bin/www": "", "index.html": "" },
    "npm run start",
  ],
  [
    "beside a build",
    { scripts: { build: WRITE_DIST, start: "node api" } },
    { "api/index.js": LISTENS },
    "npm run start",
  ],
  ["from a build", { scripts: { build: "make", start: "node dist/a.js" } }, {}, "npm run start"],
  ["a worker", { main: "jobs.js" }, { "jobs.js": "" }, "node jobs.js"],
  ["the program of a package", { scripts: { start: "json-server db.json" } }, {}, "npm run start"],
  ["with exports", { scripts: { start: "node a.js" } }, { "a.js": "module.exports = { run };" }, "npm run start"],
  [
    "with a client",
    {},
    { "app.js": 'const client = require("tls").connect(1); module.exports = client' },
    "node app.js",
  ],
  ["with a function", {}, { "app.js": "export default async function run() { await fetch(url); }" }, "node app.js"],
  [
    "NestJS",
    { dependencies: { "@nestjs/core": "11" }, scripts: { build: "a", start: "nest start", "start:prod": "node a" } },
    {},
    "npm run start:prod",
  ],
  ["Nuxt", { dependencies: { nuxt: "4" }, scripts: { build: "nuxt build" } }, {}, "node .output/server/index.mjs"],
  ["a named module", { minicloud: { app: "a.js" }, scripts: { start: "make" } }, { "a.js": "" }, "node a.js"],
  ["Hono with a socket", {}, { "index.js": 'import "@hono/node-server"; import "net";' }, "node index.js"],
];

for (const [name, manifest, files, command] of FOR_NODE) {
  test(`a Node.js application: ${name}`, (t) => {
    const project = newProject(t, { "package.json": manifest, ...files });
    assert.deepEqual(project.build(), { status: 0, stderr: "" });
    assert.equal(project.report().node.command.join(" "), command);
  });
}

test("a server for Bun is no site", (t) => {
  const { stderr } = newProject(t, { "index.html": "", "index.ts": "Bun.serve({ port: 80 })" }).build();
  assert.match(stderr, /^error: index.ts needs Bun.serve/);
});

test("a server for development does not hide a site", (t) => {
  const scripts = { build: WRITE_DIST, start: "node scripts/start.js" };
  const project = newProject(t, { "package.json": { scripts }, "scripts/start.js": "", "server.js": LISTENS });
  const { status, stderr } = project.build();
  assert.equal(status, 0);
  assert.match(stderr, /^warning: server.js does not run/);
});

/** @type {[Record<string, string | object>, string | undefined][]} */
const WORKSPACES = [
  [{ "pnpm-workspace.yaml": "packages: [lib, 'apps/*']", "pnpm-lock.yaml": "" }, "pnpm"],
  [{ "pnpm-workspace.yaml": "\uFEFFpackages:\r\n# all\r\n- lib\r\n- ./apps/** # too\r\ncatalog: {}\r\n" }, "pnpm"],
  [{ "pnpm-workspace.yaml": 'packages:\n  - "**"\n  - "!apps/web"\n' }, undefined],
  [{ "pnpm-workspace.yaml": "packages:\n  - lib\nother:\n  - apps/web\n" }, undefined],
  [{ "package.json": { workspaces: { packages: ["{apps,libs}/*"] } }, "yarn.lock": "" }, "yarn"],
  [{ "package.json": { workspaces: ["apps/web/"] }, "package-lock.json": {} }, "npm"],
  [{ "yarn.lock": "" }, undefined],
];

test("the lock file of a workspace counts for its members", (t) => {
  for (const [files, program] of WORKSPACES) {
    const { root } = newProject(t, { ...files, "apps/web/package.json": {} });
    const { folder, command } = findLock(join(root, "apps/web"));
    const expected = program ? [root, program] : [join(root, "apps/web"), "npm"];
    assert.deepEqual([folder, command[0]], expected, JSON.stringify(files));
  }
});

test("a site is the output of its build script, until it becomes a server", (t) => {
  const project = newProject(t, {
    "package.json": { scripts: { build: WRITE_DIST } },
    "index.html": "",
    "public/index.html": "",
  });
  assert.equal(project.build().status, 0);
  assert.equal(project.report().site, join(project.root, "dist"));

  project.write({ "index.js": `import "./missing.js"; ${SERVER}` });
  assert.equal(project.build().status, 1);
  assert.ok(!existsSync(join(project.work, "report.json")));
});

test("a site without a build script is its folder", (t) => {
  const project = newProject(t, { "index.html": "" });
  assert.equal(project.build().status, 0);
  assert.equal(project.report().site, project.root);
});

test("an image leaves out hidden files, and links that lead to them or out of the project", (t) => {
  const { root, folder } = newProject(t, {
    "package.json": { minicloud: { files: ["data/a.csv"] } },
    ".env": "",
    "data/a.csv": "",
    "data/b.csv": "",
    "public/.env": "",
    "public/.well-known/a": "",
  });
  for (const [name, target] of Object.entries({ out: folder, env: "../.env", loop: ".", b: "../data/b.csv" })) {
    symlinkSync(target, join(root, "public", name));
  }

  const { copies, assets } = planFiles(readProject(root));
  assert.deepEqual([...copies.keys()].sort(), ["data/a.csv", "public/.well-known/a", "public/b"]);
  assert.equal(assets, "public");
});

test("programs are the modules that a script names, and those that export nothing", (t) => {
  const scripts = { start: "node dist/bundle.js", mail: "A=1 tsx --watch a/b/mail", test: "node a/test.js" };
  const { root } = newProject(t, {
    "package.json": { scripts },
    Procfile: "web: npm start\r\nclock: node dist/clock.js\r\n",
    "a/b/mail.ts": "export const a = 1;",
    "a/test.js": "",
    "src/clock.ts": "export const a = 1;",
    "src/index.ts": SERVER,
    "src/library.ts": "export const a = 1;",
    "scripts/seed.cjs": "exports.a = 1; if (require.main === module) seed();",
    "vite.config.js": "",
    "worker.js": "",
  });

  const project = readProject(root);
  const programs = findPrograms(project, "src/index.ts");
  assert.deepEqual(programs, ["a/b/mail.ts", "src/clock.ts", "worker.js", "scripts/seed.cjs"]);
  const paths = pathsOf(project, "src/index.ts", programs);
  assert.deepEqual([paths["/app/dist/bundle"], paths["/app/dist/clock"]], ["/app/src/index.ts", "/app/src/clock.ts"]);
});
