// What a user reads when a project cannot be built.

import assert from "node:assert/strict";
import { test } from "node:test";
import { newProject, SERVER, withPackage } from "./project.mjs";

/** @type {[Record<string, string | object>, RegExp][]} */
const FAILURES = [
  [{}, /^error: found nothing to run: .*"app": "server.js"}$/],
  [{ "package.json": "{" }, /^error: cannot read .*package.json: .*$/],
  [{ "package.json": "null" }, /^error: .*package.json must contain an object$/],
  [{ "package.json": { minicloud: "a.js" } }, /^error: "minicloud" in package.json must be an object, .*$/],
  [
    { "package.json": { minicloud: { file: [] } } },
    /^error: unknown key "file" in .*: use app, files, locales or site$/,
  ],
  [{ "package.json": { dependencies: { express: "5" } } }, /^error: found no command that starts the application: .*$/],
  [
    { "package.json": { minicloud: { files: [".."] } }, "index.js": SERVER },
    /^error: cannot add '..' to the image: .*$/,
  ],
  [{ "package.json": { scripts: { build: "exit 3" } } }, /\nerror: npm run build failed$/],
  [
    { "package.json": { scripts: { build: "true" } }, "public/index.html": "" },
    /\nerror: npm run build wrote no index.html .*$/,
  ],
  [{ "src/index.ts": `${SERVER}\nconst = 1;` }, /^error: src\/index.ts:2:7: Expected identifier/],
  [{ "index.js": `import "absent"; ${SERVER}` }, /^error: index.js:1:8: cannot find "absent": /],
  [{ "index.js": `${SERVER}\nimport "net";` }, /^error: index.js:2 needs node:net, .*: use fetch, .*$/],
  [
    { "index.js": `import { writeFile } from "fs"; ${SERVER} writeFile();` },
    /^error: 'writeFile' of node:fs is not available .*$/,
  ],
  [
    withPackage("@some/driver", 'require("node:net")'),
    /^error: the package @some\/driver needs node:net, .*: use fetch, .*$/,
  ],
  [
    withPackage("sqlite3", 'require("bindings")("a")'),
    /^error: the package sqlite3 needs a native addon, .*@libsql\/client.*$/,
  ],
  [
    { ...withPackage("outer", 'require("inner")'), "node_modules/inner/index.js": 'require("tls")' },
    /^error: the package outer needs node:tls \(through inner\), .*$/,
  ],
  [withPackage("fast", 'require("./fast.node")'), /^error: the package fast needs a native addon, .*$/],
];

for (const [files, message] of FAILURES) {
  test(message.source, (t) => {
    const { status, stderr } = newProject(t, files).build();
    assert.match(stderr, message);
    assert.equal(status, 1);
  });
}
