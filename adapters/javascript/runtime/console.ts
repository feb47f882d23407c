// The global `console`. It formats values as Node.js does, and writes to the log of the task.

import { format, inspect } from "node-inspect-extracted";
import { getStderr } from "wasi:cli/stderr@0.2.12";
import { getStdout, type OutputStream } from "wasi:cli/stdout@0.2.12";
import { encodeUtf8 } from "./bytes.ts";
import { performance } from "./clock.ts";
import { LOG_WRITE_BYTES_MAX } from "./limits.ts";
import { withSourcePositions } from "./stack.ts";
import { createConsole } from "./web/console.ts";

/** The stream is opened at its first use, because a snapshot cannot contain handles of the host. */
function writerTo(open: () => OutputStream): (data: string | Uint8Array) => void {
  let stream: OutputStream | undefined;

  return (data) => {
    const bytes = typeof data === "string" ? encodeUtf8(withSourcePositions(data)) : new Uint8Array(data);
    stream ??= open();
    for (let offset = 0; offset < bytes.length; offset += LOG_WRITE_BYTES_MAX) {
      stream.blockingWriteAndFlush(bytes.subarray(offset, offset + LOG_WRITE_BYTES_MAX));
    }
  };
}

export const writeStdout = writerTo(getStdout);
export const writeStderr = writerTo(getStderr);

export const console = createConsole({
  writeOutput: writeStdout,
  writeErrors: writeStderr,
  format,
  inspect,
  nowMs: performance.now,
});

export function reportError(reason: unknown): void {
  console.error("Uncaught", reason);
}
