// Answers with the files of the image: types, validators and ranges.

import { lookup } from "mrmime";
import { type FileInfo, readDirectory, readFile, stat } from "../files.ts";
import { CHUNK_BYTES } from "../limits.ts";
import { Source } from "../web/body.ts";
import { Headers } from "../web/headers.ts";
import type { Request } from "../web/request.ts";
import { Response } from "../web/response.ts";

/** A router does not take such a character for a separator, and would skip the login of its folder. */
const ESCAPED_SEPARATOR = /%(2f|5c)/i;
/** That of a letter, a digit or one of `!$&'()*+,-.:;=@_~`. The route of a login may not match such a path. */
const NEEDLESS_ESCAPE = /%(2[146-9a-e]|3[\dabd]|4[\da-f]|5[\daf]|6[1-9a-f]|7[\dae])/gi;

/** The files of the folder of assets, by the path of their URL. An image does not change. */
let assets: Map<string, string> | undefined;

/** Returns the path of the file that a request asks for. */
export function findAsset(folder: string, target: string, request: Request): string | undefined {
  if (request.method !== "GET" && request.method !== "HEAD") return undefined;
  assets ??= listAssets(folder, "/", new Map());

  const [encoded] = target.split("?", 1);
  const path = ESCAPED_SEPARATOR.test(encoded) ? undefined : decodePath(encoded);
  return path && assets.get(path);
}

/** Returns the usual spelling of a path and its query. */
export function withoutNeedlessEscapes(target: string): string {
  return target.replace(/^[^?]*/, (path) => path.replace(NEEDLESS_ESCAPE, decodeURIComponent));
}

/** Returns nothing if the encoding is invalid. */
export function decodePath(encoded: string): string | undefined {
  if (!encoded.includes("%")) return encoded;
  try {
    return decodeURIComponent(encoded);
  } catch {
    return undefined;
  }
}

export function typeOf(path: string): string {
  const type = lookup(path) ?? (path.endsWith(".ico") ? "image/x-icon" : "application/octet-stream");
  return type.startsWith("text/") ? `${type}; charset=utf-8` : type;
}

export function serveFile(
  path: string,
  request: Request,
  headers = new Headers({ "content-type": typeOf(path) }),
): Response {
  const info = stat(path);
  const tag = `W/"${info.size.toString(16)}-${Math.trunc(info.modifiedMs).toString(16)}"`;
  headers.set("etag", tag);
  if (request.headers.get("if-none-match")?.includes(tag.slice(2))) return new Response(null, { status: 304, headers });

  const range = rangeOf(request, info);
  const [start, end] = range ?? [0, info.size];
  if (range && start >= end)
    return new Response(null, { status: 416, headers: { "content-range": `bytes */${info.size}` } });

  if (range) headers.set("content-range", `bytes ${start}-${end - 1}/${info.size}`);
  headers.set("accept-ranges", "bytes");
  headers.set("content-length", `${end - start}`);
  return new Response(new FileSource(path, start, end), { status: range ? 206 : 200, headers });
}

class FileSource extends Source {
  readonly #path: string;
  readonly #end: number;
  #offset: number;

  constructor(path: string, start: number, end: number) {
    super();
    this.#path = path;
    this.#offset = start;
    this.#end = end;
  }

  async read(): Promise<Bytes | null> {
    if (this.#offset >= this.#end) return null;

    const chunk = readFile(this.#path, this.#offset, Math.min(this.#end - this.#offset, CHUNK_BYTES));
    this.#offset += chunk.length;
    return chunk.length > 0 ? chunk : null;
  }

  cancel(): void {
    this.#offset = this.#end;
  }
}

/** Supports one range. A weak tag never satisfies If-Range, so such a request gets the whole file. */
function rangeOf(request: Request, { size }: FileInfo): [number, number] | undefined {
  const match = /^bytes=(?:(\d+)-(\d*)|-(\d+))$/.exec(request.headers.get("range") ?? "");
  if (!match || request.headers.has("if-range")) return undefined;

  const [, first, last, suffix] = match;
  if (suffix) return [Math.max(size - Number(suffix), 0), size];
  return [Number(first), last ? Math.min(Number(last) + 1, size) : size];
}

function listAssets(folder: string, prefix: string, found: Map<string, string>): Map<string, string> {
  for (const { name, type } of readDirectory(folder)) {
    const path = `${folder}/${name}`;
    if (type === "directory") listAssets(path, `${prefix}${name}/`, found);
    else found.set(prefix + name, path);

    if (name === "index.html") found.set(prefix, path);
  }
  return found;
}
