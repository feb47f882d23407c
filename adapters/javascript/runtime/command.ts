// An image has only the server. A command that names another program must not start the server in its place.

import { getArguments } from "wasi:cli/environment@0.2.12";
import { SCRIPT_FILE } from "../layout.mjs";
import { console } from "./console.ts";

/** What the build knows about the ways to start the server. */
export interface Server {
  entry: string;
  /** The names of the files that each script of package.json mentions. */
  files: Record<string, string[]>;
}

const RUNNERS = /^(.*\/)?(node|nodemon|tsx|ts-node(-dev)?|bun|deno|npm|npx|pnpm|yarn|sh|bash)$/;
const SCRIPT = /\b(?:npm|pnpm|yarn|bun)\s+(?:run\s+)?([\w:.-]+)/;
const SERVER_SCRIPTS = /^(start|dev|serve|preview)([:-]\w+)?$/;

/** Other words are only arguments, as for every component. */
export function checkCommand(server: Server): void {
  const words = getArguments().slice(1);
  if (!RUNNERS.test(words[0] ?? "")) return;

  const commands = words.join(" ").split(/&&|;/);
  const others = commands.map((command) => command.trim()).filter((it) => it && !startsServer(it, server));
  const problem = `a JavaScript image can only run its server, ${server.entry}`;
  if (!commands.some((command) => startsServer(command, server))) {
    throw new Error(`cannot run '${words.join(" ")}': ${problem}; remove the command`);
  }
  for (const other of others) console.error(`minicloud: '${other}' does not run: ${problem}`);
}

function startsServer(command: string, { entry, files }: Server): boolean {
  const [, script] = SCRIPT.exec(command) ?? [];
  if (SERVER_SCRIPTS.test(script ?? "") || /\b(node|bun)\s+\.?\/?(dist|build)?\/?$/.test(command)) return true;

  const known = [...(entry.match(SCRIPT_FILE) ?? []), ...(files.start ?? [])];
  const named = [...(command.match(SCRIPT_FILE) ?? []), ...(Object.hasOwn(files, script) ? files[script] : [])];
  return named.some((name) => known.includes(name));
}
