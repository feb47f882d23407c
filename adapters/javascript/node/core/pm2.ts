// Reads the settings of pm2. A task runs their one application, and the cluster restarts it.

import { createRequire } from "./commonjs.ts";
import { engine } from "./engine.ts";
import { warnOnce } from "./errors.ts";
import { absolute, hostPath, readText } from "./files.ts";
import { process } from "./process.ts";

/** The settings that would change what runs, but have no effect. */
const IGNORED = ["cron_restart", "env_file", "instances", "interpreter", "interpreter_args", "node_args"];

/** Sets the variables and the folder. Returns the module with its arguments. `section` has further variables. */
export function enterPm2Application(file: string, section: string): string[] {
  // For pm2, JSON may have comments.
  const settings: Loose = file.endsWith(".json")
    ? engine.evaluate(`(${readText(hostPath(file))}\n)`, file)
    : createRequire(file)(file);
  const all = [settings.apps ?? settings].flat();
  const [application] = all;
  if (all.length !== 1 || !application.script || ["npm", "pnpm", "yarn"].includes(application.script)) {
    throw new Error("the settings of pm2 must name one module: give each application a service with its own command");
  }

  for (const name of IGNORED.filter((it) => application[it] && application[it] !== 1)) {
    warnOnce(`the setting ${name} of pm2 has no effect: a task runs one process`);
  }
  if (section !== "env" && !application[section]) warnOnce(`the settings of pm2 lack ${section}: --env has no effect`);
  Object.assign(process.env, application.env, application[section]);
  if (application.cwd) process.chdir(application.cwd);

  const { args = [] } = application;
  const words = typeof args === "string" ? (args.match(/"[^"]*"|'[^']*'|\S+/g) ?? []).map(unquoted) : args;
  return [absolute(application.script), ...words];
}

function unquoted(word: string): string {
  return word.replace(/^(["'])(.*)\1$/, "$2");
}
