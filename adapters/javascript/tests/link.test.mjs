// A linked bundle behaves like the modules from which it was made.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { bundleApplication } from "../build/application.mjs";
import { readProject } from "../build/project.mjs";
import { newProject, withPackage } from "./project.mjs";

test("each form of import reaches the linker, and the user's text stays as it is", async (t) => {
  const { root } = newProject(t, {
    ...withPackage("library", ""),
    "src/old.cjs": 'module.exports = [require("library").a, __dirname];',
    "src/index.js": `#!/usr/bin/env node
      import "library";
      import first, * as all from "library";
      import second, { a, b as ünïcode } from "library";
      import old from "./old.cjs";
      void (await (0, await 1))?.toString();
      (() => {})();
      const text = \`\nimport { a } from "library";\`;
      export default JSON.stringify([first, second, all.a, a, ünïcode, (await import("library")).b, old, text, import.meta.url]);`,
  });
  const { code, imports } = await bundleApplication(readProject(root), "src/index.js");
  assert.deepEqual(imports, ["import:node_modules/library/index.js", "require:node_modules/library/index.js"]);

  let result = "";
  await runInNewContext(code, { process })({
    load: () => ({ default: 0, a: 1, b: 2 }),
    awaited: (/** @type {unknown} */ value) => value,
    dropped() {},
    finish: (/** @type {{ default: string }} */ entry) => (result = entry.default),
  });
  const text = '\nimport { a } from "library";';
  assert.deepEqual(JSON.parse(result), [0, 0, 1, 1, 2, 2, [1, "/app/src"], text, "file:///app/src/index.js"]);
});
