// Reads a table with the settings of another tool. `host/keys` describes its format.

import { process } from "../core/index.ts";

export class Keys {
  readonly #tool: string;
  readonly #entries: { listed: string; kind: string; remedy: string }[] = [];

  constructor(tool: string, table: string) {
    this.#tool = tool;
    let [kind, remedy] = ["", ""];
    for (const line of table.split("\n").filter((it) => !it.startsWith("#"))) {
      const heading = /^\[(\w+)\] *(.*)/.exec(line);
      if (heading) [, kind, remedy] = heading;
      else for (const listed of line.match(/\S+/g) ?? []) this.#entries.push({ listed, kind, remedy });
    }
  }

  /** Throws, unless the key is honoured, harmless or accepted by the user. */
  check(key: string): void {
    const entry = this.#entries.find(({ listed }) =>
      listed.endsWith("*") ? key.startsWith(listed.slice(0, -1)) : key === listed,
    );
    if (entry?.kind !== "honoured" && entry?.kind !== "harmless") this.refuse(key, key, entry?.remedy ?? "remove it");
  }

  /** Throws, unless the user has accepted the key. `written` is its use. */
  refuse(key: string, written: string, remedy: string): void {
    const name = `${this.#tool}:${key}`;
    if (process.env.MINICLOUD_SKIP?.split(",").some((it: string) => it.trim() === name)) return;
    throw new Error(
      `'${written}' of ${this.#tool} is not supported: ${remedy}; to run without it, add '${name}' to 'skip'`,
    );
  }
}
