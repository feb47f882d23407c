/**
 * Saves responses as files. A link cannot carry the token, so the page reads the response and hands it to the browser.
 */

import { DOWNLOAD_BYTES_MAX, DOWNLOAD_LINK_LIFE_MS } from "../limits";
import { formatLine, isWarning, matches, type LogFilter } from "../logic/log-range";
import type { Download } from "../logic/plans";
import { bytes } from "../logic/units";
import type { LogLine } from "./details";
import { ApiError, send, stream } from "./request";

export async function downloadFile({ path, fileName }: Download, signal: AbortSignal): Promise<void> {
  const reader = (await send(path, { signal })).body?.getReader();
  const parts: BlobPart[] = [];
  let size_bytes = 0;
  for (let chunk = await reader?.read(); chunk?.value !== undefined; chunk = await reader?.read()) {
    size_bytes += chunk.value.length;
    if (size_bytes > DOWNLOAD_BYTES_MAX) await reader?.cancel();
    checkSize(size_bytes);
    parts.push(chunk.value);
  }
  save(fileName, parts);
}

/** Returns the warnings about missing lines, which the file has too. */
export async function downloadLog(
  { path, fileName }: Download,
  filter: LogFilter,
  signal: AbortSignal,
): Promise<string[]> {
  const lines: LogLine[] = [];
  let size_bytes = 0;
  for await (const batch of await stream(path, signal)) {
    for (const line of batch as LogLine[]) {
      if (!isWarning(line) && !matches(line, filter)) continue;

      size_bytes += line.text.length;
      lines.push(line);
    }
    checkSize(size_bytes);
  }
  save(fileName, lines.sort((a, b) => a.at_ms - b.at_ms).map(formatLine));
  return lines.filter(isWarning).map(({ text }) => text);
}

function checkSize(size_bytes: number): void {
  if (size_bytes <= DOWNLOAD_BYTES_MAX) return;
  throw new ApiError(413, `the download is larger than ${bytes(DOWNLOAD_BYTES_MAX)}; use the command instead`);
}

/** The type keeps the browser from showing the content, which would run its scripts beside the token. */
function save(fileName: string, parts: BlobPart[]): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  link.download = fileName;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_LINK_LIFE_MS);
}
