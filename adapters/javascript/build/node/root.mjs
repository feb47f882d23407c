// The files of a task, while they are in a folder of this machine. All paths here are those in the task.

import { lstatSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { join, Resolver } from "../../node/resolver.mjs";

export class Root {
  #folder;
  /** @type {Resolver} */
  resolver = new Resolver(this);

  /** @param {string} folder */
  constructor(folder) {
    this.#folder = realpathSync(folder);
  }

  /** @param {string} path */
  onDisk(path) {
    return this.#folder + path;
  }

  /** @param {string} path */
  inTask(path) {
    return `${path}/`.startsWith(`${this.#folder}/`) ? path.slice(this.#folder.length) || "/" : "/dev/null";
  }

  /**
   * A link that leaves the folder counts as missing.
   *
   * @param {string} path
   */
  kind(path) {
    try {
      const stats = statSync(this.onDisk(path), { throwIfNoEntry: false });
      if (!stats || !`${realpathSync.native(this.onDisk(path))}/`.startsWith(`${this.#folder}/`)) return undefined;
      return stats.isDirectory() ? "directory" : "file";
    } catch {
      return undefined;
    }
  }

  /** @param {string} path */
  text(path) {
    return readFileSync(this.onDisk(path), "utf8").replace(/^\uFEFF/, "");
  }

  /** @param {string} path */
  real(path) {
    return realpathSync.native(this.onDisk(path)).slice(this.#folder.length) || "/";
  }

  /** @param {string} path */
  isLink(path) {
    return lstatSync(this.onDisk(path)).isSymbolicLink();
  }

  /** @type {Resolver["resolve"]} */
  tryResolve(specifier, folder, way) {
    try {
      return this.resolver.resolve(specifier, folder, way);
    } catch {
      return undefined;
    }
  }

  /**
   * Returns the files below a folder, and the folders named node_modules, which it does not enter.
   *
   * @param {string} top
   */
  walk(top) {
    /** @type {{ files: string[], packageFolders: string[] }} */
    const found = { files: [], packageFolders: [] };
    const folders = [top];
    for (const folder of folders) {
      for (const entry of readdirSync(this.onDisk(folder), { withFileTypes: true })) {
        const path = join(folder, entry.name);
        if (entry.isFile()) found.files.push(path);
        else if (entry.isDirectory()) (entry.name === "node_modules" ? found.packageFolders : folders).push(path);
      }
    }
    return found;
  }

  /**
   * The names of the packages in a node_modules.
   *
   * @param {string} folder
   */
  packagesIn(folder) {
    const namesIn = (/** @type {string} */ path) => readdirSync(this.onDisk(path)).filter((name) => name[0] !== ".");
    return namesIn(folder).flatMap((name) =>
      name[0] === "@" ? namesIn(`${folder}/${name}`).map((it) => `${name}/${it}`) : name,
    );
  }
}
