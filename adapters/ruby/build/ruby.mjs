// Runs a script of `installer` in another thread, and downloads for it while it waits.
import { once } from "node:events";
import { MessageChannel, Worker } from "node:worker_threads";

/** Unoptimised code of Ruby has large frames. */
const STACK_MIB = 256;

/**
 * @typedef {object} Task
 * @property {string} script
 * @property {Record<string, string>} inputs The files and folders that Ruby sees a copy of, by their names in its root.
 * @property {string} output It gets what Ruby has written to `/out`.
 * @property {Record<string, string>} variables
 */

/**
 * @param {Task} task
 * @param {(url: string) => Promise<Uint8Array | null>} download Returns null for a file that does not exist.
 * @returns {Promise<void>}
 */
export async function runRuby(task, download) {
  const { port1: port, port2: other } = new MessageChannel();
  const signal = new Int32Array(new SharedArrayBuffer(4));
  port.on("message", async (/** @type {string} */ url) => {
    const failed = (/** @type {Error} */ error) => Buffer.from(`!${error.message}`);
    const found = (/** @type {Uint8Array | null} */ body) =>
      Buffer.concat([Buffer.from(body ? "+" : "-"), body ?? Buffer.of()]);
    port.postMessage(await download(url).then(found, failed));
    Atomics.store(signal, 0, 1);
    Atomics.notify(signal, 0);
  });

  const worker = new Worker(new URL("interpreter.mjs", import.meta.url), {
    workerData: { task, port: other, signal },
    transferList: [other],
    resourceLimits: { stackSizeMb: STACK_MIB },
  });
  try {
    [process.exitCode] = await once(worker, "exit");
  } catch (error) {
    const { code, message } = /** @type {NodeJS.ErrnoException} */ (error);
    console.error(code === "ENOSPC" ? "the disk is full: free some space" : `Ruby has failed: ${message}`);
    process.exitCode = 1;
  }
  port.close();
}
