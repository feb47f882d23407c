// The standard streams of `process`, and the class Console.

import { Writable } from "node:stream";
import { createConsole } from "../../runtime/web/console.ts";
import { builtin, engine } from "../core/index.ts";

export const stdout = (): Writable => output(1);
export const stderr = (): Writable => output(2);

export function stdin(): object {
  const { Socket } = builtin("net");
  const stream = new Socket({ allowHalfOpen: true });
  stream._handle = { id: engine.standardInput() };

  // As in Node.js, input that nobody reads does not keep the program alive.
  stream.on("pause", () => stream.unref()).on("resume", () => stream.ref());
  return Object.assign(stream, { fd: 0, isTTY: false });
}

export function Console(first: Loose, second?: Loose): object {
  const { stdout: out, stderr: errors = out } = first.write ? { stdout: first, stderr: second } : first;
  const { format, inspect } = builtin("util");
  const [writeOutput, writeErrors] = [out, errors].map((stream) => (text: string) => stream.write(text));
  return createConsole({ writeOutput, writeErrors, format, inspect, nowMs: engine.now });
}

function output(fd: number): Writable {
  const write = (chunk: Buffer, _: string, done: () => void): void => {
    engine.writeAt(fd, chunk, undefined);
    done();
  };
  return Object.assign(new Writable({ write }), { fd, isTTY: false, _isStdio: true });
}
