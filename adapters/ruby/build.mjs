// Installs the gems that `request.json` in the work folder asks for. Leaves the folder `out` there.
//
// RubyGems and Bundler do the work, inside WebAssembly, because a Gemfile is a program. See `installer/main.rb`.
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { runRuby } from "./build/ruby.mjs";
import { Sources } from "./build/sources.mjs";

const { work = "" } = parseArgs({ options: { project: { type: "string" }, work: { type: "string" } } }).values;
/** @type {{ installs: { env: Record<string, string>, settings: string }[] }} */
const request = JSON.parse(readFileSync(join(work, "request.json"), "utf8"));
const sources = new Sources(request.installs, join(work, "..", "shared", "gems"));

rmSync(join(work, "out"), { recursive: true, force: true });
await runRuby(
  {
    script: "main.rb",
    inputs: { stages: join(work, "stages"), "request.json": join(work, "request.json") },
    output: join(work, "out"),
    variables: { MINICLOUD_GEM_SOURCES: sources.ofGemrc().join(" ") },
  },
  (url) => sources.get(url),
);

// Only an installation without obstacles writes a manifest.
if (existsSync(join(work, "out", "files", "manifest"))) sources.keep();
