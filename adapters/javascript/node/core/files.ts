// Where the files of a task are. Packages stay in the image, so that a task starts without copying them.

import { MANIFEST, type Manifest, SUPPORT_FOLDER } from "../manifest.mjs";
import { join, Resolver } from "../resolver.mjs";
import { engine } from "./engine.ts";

const LINKS_FOLLOWED_MAX = 40;

export const manifest: Manifest = JSON.parse(readText(`${SUPPORT_FOLDER}/${MANIFEST}`));
export const working = { folder: engine.initialFolder() ?? "/" };

const links = new Map(Object.entries(manifest.links));

export const resolver = new Resolver({
  kind: (path) => engine.kind(hostPath(path)),
  text: (path) => readText(hostPath(path)),
  real: realPath,
});

export function absolute(path: string): string {
  return join(working.folder, path);
}

export function unalias(specifier: string, importer: string): string {
  const aliases = manifest.aliases[importer];
  return aliases && Object.hasOwn(aliases, specifier) ? aliases[specifier] : specifier;
}

/** Returns the path that the engine must get for an absolute one. */
export function hostPath(path: string): string {
  if (!path.includes("/node_modules")) return path;

  const real = realPath(path);
  const isPackaged = manifest.packageFolders.some((folder) => `${real}/`.startsWith(`${folder}/`));
  return isPackaged ? `${SUPPORT_FOLDER}/packages${real}` : real;
}

/** Follows the links of packages, which an image cannot contain. */
export function realPath(path: string): string {
  let [end, count] = [0, 0];
  while (links.size > 0 && end < path.length && count < LINKS_FOLLOWED_MAX) {
    end = `${path}/`.indexOf("/", end + 1);
    const target = links.get(path.slice(0, end));
    if (target) [path, end, count] = [target + path.slice(end), 0, count + 1];
  }
  return path;
}

/** Drops a byte order mark. */
export function readText(path: string): string {
  const text = engine.decodeUtf8(engine.readFile(path));
  return text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
}
