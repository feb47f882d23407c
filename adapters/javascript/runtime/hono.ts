// Takes the place of Hono's adapters for Node.js, Bun, Deno and Cloudflare, so that applications need no change.

import { resolve } from "pathe";
import { type Fetch, application, setOwnServer } from "./program.ts";
import { stat, workingDirectory } from "./files.ts";
import { afterRequests } from "./http/open-requests.ts";
import { decodePath, serveFile, typeOf } from "./http/static.ts";
import { Headers } from "./web/headers.ts";
import type { Request } from "./web/request.ts";
import type { Response } from "./web/response.ts";

/** The part of Hono's context that this module uses. */
interface Context {
  req: { raw: Request; path: string };
  res: Response;
  finalized: boolean;
}

interface StaticOptions {
  root?: string;
  path?: string;
  index?: string;
  precompressed?: boolean;
  mimes?: Record<string, string>;
  rewriteRequestPath?(path: string, c: Context): string;
  onFound?(path: string, c: Context): unknown;
  onNotFound?(path: string, c: Context): unknown;
}

const ENCODINGS = Object.entries({ br: ".br", zstd: ".zst", gzip: ".gz" });

const USUAL_PORT = 3000;

/** The node listens for the task. */
export function serve(options: { fetch: Fetch; port?: number }, onListening?: (address: object) => void): object {
  const address = { address: "0.0.0.0", family: "IPv4", port: Number(options.port ?? USUAL_PORT) };
  setOwnServer(options.fetch, address.port);
  onListening?.(address);

  const server = {
    address: () => address,
    on: () => server,
    once: () => server,
    close(onClosed?: () => void) {
      if (onClosed) afterRequests(onClosed);
      return server;
    },
  };
  return server;
}

/** wasi:http does not pass the peer of a connection. The node appends it to this header. */
export function getConnInfo(c: Context): object {
  const address = c.req.raw.headers.get("x-forwarded-for")?.split(",").at(-1)?.trim();
  return { remote: address ? { address, addressType: address.includes(":") ? "IPv6" : "IPv4" } : {} };
}

export function serveStatic(options: StaticOptions = {}): (c: Context, next: () => Promise<void>) => Promise<unknown> {
  return async (c, next) => {
    if (c.finalized) return next();

    const wanted = pathOf(options, c);
    const path = wanted && typeAt(wanted) === "directory" ? `${wanted}/${options.index ?? "index.html"}` : wanted;
    if (!path || typeAt(path) !== "regular-file" || (!options.path && isForCommands(path))) {
      await options.onNotFound?.(path ?? c.req.path, c);
      return next();
    }

    const headers = new Headers({
      "content-type": options.mimes?.[path.slice(path.lastIndexOf(".") + 1)] ?? typeOf(path),
    });
    const file = options.precompressed ? compressedFile(path, c.req.raw, headers) : path;

    await options.onFound?.(path, c);
    c.res = serveFile(file, c.req.raw, headers);
    return c.res;
  };
}

function pathOf(options: StaticOptions, c: Context): string | undefined {
  const root = options.root ?? ".";
  if (options.path) return `${root}/${options.path}`;

  // Hono has decoded the path once, except for reserved characters. An encoded slash must not get past its routes.
  const requested = /%(2f|5c)/i.test(c.req.path)
    ? undefined
    : decodePath(c.req.path.replace(/%(?!2[3-6bc]|3[abdf]|40)/gi, "%25"));
  if (requested === undefined) return undefined;

  // Hidden names include `..` and the folder with the code of the application.
  const path = options.rewriteRequestPath?.(requested, c) ?? requested;
  if (/\/\/|\\/.test(requested) || /(^|\/)\.(?!well-known(\/|$)|\/)/.test(path) || requested.includes("/./"))
    return undefined;
  return `${root}/${path}`;
}

/** The build adds these files unasked, so a root such as `./` must not publish them. */
function isForCommands(path: string): boolean {
  const absolute = `${resolve(workingDirectory, path)}/`;
  return (application().unserved ?? []).some((own) => absolute.startsWith(`${own}/`));
}

function compressedFile(path: string, request: Request, headers: Headers): string {
  headers.set("vary", "Accept-Encoding");
  const accepted = (request.headers.get("accept-encoding") ?? "").split(",").map((name) => name.trim());

  for (const [encoding, suffix] of ENCODINGS) {
    if (!accepted.includes(encoding) || typeAt(path + suffix) !== "regular-file") continue;
    headers.set("content-encoding", encoding);
    return path + suffix;
  }
  return path;
}

function typeAt(path: string): string | undefined {
  try {
    return stat(path).type;
  } catch {
    return undefined;
  }
}
