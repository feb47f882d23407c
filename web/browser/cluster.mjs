/**
 * Runs commands against the cluster of the test, and suspends its nodes.
 */

import { execFile, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";

/** The limit for each wait. Only a failing test reaches it. */
export const DEADLINE_MS = 120_000;
/** A command can compile large components without optimisation. */
const COMMAND_TIMEOUT_MS = 20 * 60_000;
const RETRY_MS = 100;

/** Waits until `condition` returns a true value, and returns it. */
export async function until(description, condition) {
  const deadline_ms = Date.now() + DEADLINE_MS;
  while (Date.now() < deadline_ms) {
    const result = await condition();
    if (result) return result;
    await setTimeout(RETRY_MS);
  }
  throw new Error(`timed out waiting until ${description}`);
}

export class Cluster {
  /** Contains the contexts of the users, so that the test does not touch those of the developer. */
  folder = mkdtempSync(join(tmpdir(), "minicloud-browser-"));
  #program;
  #dataDirs;
  #options;
  #tunnels = [];
  #suspended = [];

  constructor(program, dataDirs) {
    this.#program = program;
    this.#dataDirs = dataDirs;
    const { MINICLOUD_DATA_DIR, MINICLOUD_CONTEXT, ...env } = process.env;
    this.#options = { env: { ...env, XDG_CONFIG_HOME: this.folder } };
  }

  /** Runs a command on node1, and returns its output. `line` is split at spaces, and `words` follow as they are. */
  run(line, ...words) {
    return this.#execute(this.#program, ["--data-dir", this.#dataDirs[0], ...line.split(" "), ...words]);
  }

  /** Runs a command that the page shows, as a person would paste it into a shell. */
  paste(command) {
    const script = `program=$1 data=$2; minicloud() { "$program" --data-dir "$data" "$@" --detach; }; ${command}`;
    return this.#execute("sh", ["-c", script, "sh", this.#program, this.#dataDirs[0]]);
  }

  async inspect(kind, name) {
    return JSON.parse(await this.run(`${kind} inspect ${name}`))[0];
  }

  /** Creates a user, starts its tunnel to the dashboard, and returns its login link. */
  async linkForUser(name, grants) {
    const token = await this.run(`user create -q ${grants} ${name}`);
    const { address } = await this.inspect("node", "node1");
    await this.#execute(this.#program, ["login", "--name", name, token, address]);

    const args = ["--context", name, "dashboard", "--no-open"];
    const tunnel = spawn(this.#program, args, { ...this.#options, stdio: ["ignore", "pipe", "inherit"] });
    this.#tunnels.push(tunnel);
    for await (const line of createInterface(tunnel.stdout)) return line;
    throw new Error("'minicloud dashboard' has printed no link");
  }

  /** Stops the process of node 1, 2 or 3 until `resume`. */
  suspend(number) {
    const pid = Number.parseInt(readFileSync(join(this.#dataDirs[number - 1], "minicloud.pid"), "utf8"), 10);
    process.kill(pid, "SIGSTOP");
    this.#suspended.push(pid);
  }

  resume() {
    for (const pid of this.#suspended.splice(0)) process.kill(pid, "SIGCONT");
  }

  close() {
    this.resume();
    for (const tunnel of this.#tunnels) tunnel.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #execute(program, args) {
    const { stdout } = await promisify(execFile)(program, args, { ...this.#options, timeout: COMMAND_TIMEOUT_MS });
    return stdout.trim();
  }
}
