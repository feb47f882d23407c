// Reads the settings of pm2. A task runs their one application.

import { absolute, createRequire, engine, hostPath, lifecycle, process, readText, warnOnce } from "../core/index.ts";
import OF_NODE from "../node.keys";
import OF_PM2 from "../pm2.keys";
import { Keys } from "./keys.ts";

/** The options of `node` that the interpreter reads itself. */
const PASSED = ["--require", "--import", "--max-http-header-size"];

const keys = new Keys("pm2", OF_PM2);

/** Sets the variables and the folder. Returns the module with its arguments. `section` has further variables. */
export function enterApplication(file: string, section: string): string[] {
  // For pm2, JSON may have comments.
  const settings: Loose = file.endsWith(".json")
    ? engine.evaluate(`(${readText(hostPath(file))}\n)`, file)
    : createRequire(file)(file);
  const all = [settings.apps ?? settings].flat();
  const [application] = all;
  const script = application?.script ?? application?.exec;
  if (all.length !== 1 || !script || ["npm", "pnpm", "yarn"].includes(script)) {
    throw new Error("the settings of pm2 must name one module: give each application a service with its own command");
  }

  check(application);
  passOptions(wordsOf(application.node_args ?? application.interpreter_args ?? application.interpreterArgs));
  setVariables(application, section);
  if (application.cwd) process.chdir(application.cwd);
  lifecycle.stopEvent = application.shutdown_with_message
    ? "message"
    : (application.kill_signal ?? lifecycle.stopEvent);
  return [absolute(script), ...wordsOf(application.args)];
}

function check(application: Loose): void {
  for (const [key, value] of Object.entries(application)) if (value) keys.check(key);

  const { instances, autostart, interpreter = application.exec_interpreter ?? "node" } = application;
  if (instances > 1) {
    keys.refuse("instances", `instances: ${instances}`, "a task runs one process, so use 'max', and add replicas");
  }
  if (autostart === false) keys.refuse("autostart", "autostart: false", "remove the service");
  if (!/(^|\/)(node|tsx|ts-node)$/.test(interpreter)) {
    keys.refuse("interpreter", `interpreter: ${interpreter}`, "put that program into the command");
  }
}

function passOptions(words: string[]): void {
  const ofNode = new Keys("node", OF_NODE);
  for (let word; (word = words.shift());) {
    const [name, value] = word.replace(/^-r$/, "--require").split(/=(.*)/);
    if (PASSED.includes(name)) process.execArgv.push(name, value ?? words.shift());
    else ofNode.check(name.replaceAll("_", "-"));
  }
}

function setVariables(application: Loose, section: string): void {
  // pm2 goes on too.
  if (section !== "env" && !application[section]) warnOnce(`the settings of pm2 lack ${section}: --env has no effect`);

  if (application.name) process.env.name = application.name;
  if (application.instance_var) process.env[application.instance_var] = 0;
  for (const [name, value] of Object.entries({ ...application.env, ...application[section] })) {
    process.env[name] = typeof value === "object" ? JSON.stringify(value) : value;
  }
}

function wordsOf(args: string | unknown[] = []): string[] {
  if (typeof args !== "string") return args.map(String);
  return (args.match(/"[^"]*"|'[^']*'|\S+/g) ?? []).map((word) => word.replace(/^(["'])(.*)\1$/, "$2"));
}
