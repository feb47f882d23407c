// Makes projects in temporary folders, and runs the build on them.

import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const SCRIPT = fileURLToPath(new URL("../build.mjs", import.meta.url));
const BUILD_TIMEOUT_MS = 120_000;

export const SERVER = 'export default { fetch: () => new Response("ok") };';

/**
 * @param {import("node:test").TestContext} t
 * @param {Record<string, string | object>} files An object is written as JSON.
 */
export function newProject(t, files) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "adapter-")));
  t.after(() => rmSync(folder, { recursive: true }));
  const [root, work] = [join(folder, "größere app"), join(folder, "work")];

  /** @param {Record<string, string | object>} written */
  function write(written) {
    for (const [path, content] of Object.entries(written)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), typeof content === "string" ? content : JSON.stringify(content));
    }
  }

  /** @param {Record<string, string>} [variables] */
  function build(variables) {
    const options = { env: { ...process.env, ...variables }, timeout: BUILD_TIMEOUT_MS };
    const { status, stderr } = spawnSync(process.execPath, [SCRIPT, "--project", root, "--work", work], options);
    return { status, stderr: stderr.toString().trim() };
  }

  write({ "package.json": {}, ...files });
  const report = () => JSON.parse(readFileSync(join(work, "report.json"), "utf8"));
  return { folder, root, work, write, build, report };
}

/**
 * The files of a project whose server imports one installed package.
 *
 * @param {string} name
 * @param {string} code
 */
export function withPackage(name, code) {
  return {
    "package.json": { dependencies: { [name]: "1.0.0" } },
    "index.js": `import "${name}"; ${SERVER}`,
    [`node_modules/${name}/package.json`]: { name, version: "1.0.0" },
    [`node_modules/${name}/index.js`]: code,
  };
}
