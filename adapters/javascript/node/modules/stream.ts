// The module node:stream: that of readable-stream, with the conversions that it lacks.

import Stream from "readable-stream/lib/stream.js";
import { builtin, lazily } from "../core/index.ts";

const { Readable, Writable } = Stream;

Readable.fromWeb = (stream: ReadableStream, options?: Loose): object =>
  Readable.from(stream, { objectMode: false, ...options });

Readable.toWeb = (readable: Loose): ReadableStream => {
  const chunks = readable[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(readable.readableObjectMode || typeof value === "string" ? value : new Uint8Array(value));
    },
    cancel: (reason) => void readable.destroy(reason),
  });
};

Writable.fromWeb = (stream: WritableStream): object => {
  const writer = stream.getWriter();
  return new Writable({
    write: (chunk: unknown, _: string, done: Callback) => writer.write(chunk).then(() => done(), done),
    final: (done: Callback) => writer.close().then(() => done(), done),
  });
};

Writable.toWeb = (writable: Loose): WritableStream => {
  const call = (method: string, ...values: unknown[]): Promise<void> =>
    new Promise((resolve, reject) =>
      writable[method](...values, (error: Error) => (error ? reject(error) : resolve())),
    );
  return new WritableStream({
    write: (chunk) => call("write", chunk),
    close: () => call("end"),
    abort: (reason) => writable.destroy(reason),
  });
};

export default lazily(Stream, ["EventEmitter"], () => builtin("events"));
