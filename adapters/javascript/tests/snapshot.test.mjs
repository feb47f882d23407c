// When a snapshot is made, and what it must not contain. MINICLOUD_WIT must name the definitions of WASI.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { ADAPTER } from "../build/builtins.mjs";
import { isFile } from "../build/project.mjs";
import { newProject, SERVER, withPackage } from "./project.mjs";

const SECRET = "a value of the build machine";

test("only a change of the dependencies makes a snapshot, and nothing of this machine enters it", (t) => {
  const project = newProject(t, {
    ...withPackage("library", "log(process.env.SECRET, __dirname)"),
    ".env": `SECRET=${SECRET}`,
  });
  const component = join(project.work, "component.wasm");
  const snapshotted = { status: 0, stderr: "Making a snapshot of the JavaScript engine with the dependencies" };
  assert.deepEqual(project.build({ SECRET, NODE_ENV: SECRET }), snapshotted);

  const files = readdirSync(join(project.work, "files"), { recursive: true }).map((name) =>
    join(project.work, "files", `${name}`),
  );
  for (const file of [component, ...files.filter(isFile)]) {
    const bytes = readFileSync(file);
    for (const text of [SECRET, basename(project.folder), ADAPTER])
      assert.ok(!bytes.includes(text), `${file} contains ${text}`);
  }

  const { mtimeMs } = statSync(component);
  project.write({ "index.js": `import "library"; console.log("edited"); ${SERVER}` });
  assert.deepEqual(project.build(), { status: 0, stderr: "" });
  assert.equal(statSync(component).mtimeMs, mtimeMs);
  assert.match(readFileSync(join(project.work, "files/.minicloud/program_0.js"), "utf8"), /edited/);

  project.write({ "node_modules/library/index.js": 'log("patched")' });
  assert.deepEqual(project.build(), snapshotted);
  assert.ok(readFileSync(component).includes("patched"));
});

test("the image keeps the notices of the bundled code, also if its snapshot is reused", (t) => {
  const project = newProject(t, withPackage("library", "/*! Copyright of the library */ log()"));
  assert.equal(project.build().status, 0);

  project.write({ "index.js": `/** @license of the application */ import "library"; ${SERVER}` });
  assert.deepEqual(project.build(), { status: 0, stderr: "" });
  const notices = readFileSync(join(project.work, "files/.minicloud/notices.txt"), "utf8");
  assert.match(notices, /of the application[^]*of the library/);
});
