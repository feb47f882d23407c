/**
 * Checks the output of `vite build` for both pages: it is small enough, and refers to no other server.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

const ROOT = fileURLToPath(new URL("./", import.meta.url));
const GZIP_MAX_BYTES = { dist: 60 * 1024, "dist-dashboard": 96 * 1024 };

/** XML namespaces look like addresses, but the browser requests nothing from them. */
const NAMESPACES = /http:\/\/www\.w3\.org\/[\w/]+/g;
/** The binary embeds and serves only such files. */
const EMBEDDED = /^dist-dashboard\/(index\.html|assets\/[\w-]+\.(js|css|svg))$/;

const problems = [];
for (const [folder, max_bytes] of Object.entries(GZIP_MAX_BYTES)) {
  const files = readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(ROOT, join(entry.parentPath, entry.name)));

  let total_bytes = 0;
  for (const file of files) {
    const content = readFileSync(join(ROOT, file));
    const gzip_bytes = gzipSync(content, { level: 9 }).length;
    total_bytes += gzip_bytes;
    console.log(`${String(gzip_bytes).padStart(7)}  ${file}`);

    checkAddresses(file, content.toString("utf8").replace(NAMESPACES, ""));
    if (folder === "dist-dashboard" && !EMBEDDED.test(file))
      problems.push(`${file}: the binary cannot serve this file`);
  }

  console.log(`${String(total_bytes).padStart(7)}  bytes in total with gzip, limit ${max_bytes}`);
  if (total_bytes > max_bytes) problems.push(`${folder}/ is too large: reduce it to ${max_bytes} bytes with gzip`);
}

for (const problem of problems) console.error(problem);
process.exitCode = problems.length > 0 ? 1 : 0;

function checkAddresses(file, text) {
  for (const [address] of text.matchAll(/(?:https?:)?\/\/[\w-]+\.[\w.-]+/g)) {
    problems.push(`${file}: refers to another server, ${address}`);
  }
  for (const [link] of text.matchAll(/(?:src|href)="\/[^"]*"/g)) {
    problems.push(`${file}: ${link} must be a relative URL`);
  }
}
