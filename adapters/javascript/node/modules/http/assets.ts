// Lets the routes of a node repeat the assets of a framework, as they do with the files of a static site.

import { readText } from "../../core/index.ts";
import { ASSETS, SUPPORT_FOLDER } from "../../manifest.mjs";

/** Browsers and routes send these for anybody. Any other header can be a credential. */
const ANONYMOUS =
  /^(host|accept(-encoding|-language)?|user-agent|referer|origin|sec-(fetch|ch)-.*|sec-gpc|dnt|priority|pragma|cache-control|connection|te|via|forwarded|x-forwarded-(for|host|port|proto)|x-real-ip|x-request-id|traceparent|tracestate)$/;

let built: Set<string> | undefined;

/** Returns a line for the head of a response with status 200. A route checks the rest, such as its size and cookies. */
export function constantLine(request: Loose, cacheControl: unknown): string {
  const isForAll = /^(?=.*\bpublic\b)(?=.*\bimmutable\b)/.test(`${cacheControl}`);
  if (!isForAll || request?.method !== "GET") return "";

  built ??= new Set(JSON.parse(readText(`${SUPPORT_FOLDER}/${ASSETS}`)));
  const isBuilt = built.has(`${request.originalUrl ?? request.url}`.split("?")[0]);
  return isBuilt && Object.keys(request.headers).every((it) => ANONYMOUS.test(it))
    ? "Minicloud-Constant: true\r\n"
    : "";
}
