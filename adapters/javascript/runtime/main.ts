// The exports of the component. This module and all that it imports are evaluated before the snapshot.

import "./globals.ts";
import type { Request, Response } from "wasi:http/types@0.3.2";
import { type Application, start } from "./application.ts";
import { console } from "./console.ts";
import { Gate } from "./gate.ts";
import { serve } from "./http/server.ts";

export { link, port } from "./application.ts";

let application: Application | undefined;
let starting: Promise<void> | undefined;

export async function prepare(): Promise<void> {
  starting ??= start().then(
    (started) => void (application = started),
    (error) => {
      console.error(error);
      throw String(error).split("\n")[0].toWellFormed();
    },
  );

  const gate = new Gate();
  const open = (): void => gate.open();
  starting.then(open, open);
  await gate.opened;
  await starting;
}

export const handler = {
  handle: (request: Request): Promise<Response> =>
    application ? Promise.resolve(serve(application, request)) : handleFirst(request),
};

async function handleFirst(request: Request): Promise<Response> {
  try {
    await prepare();
  } catch (message) {
    request[Symbol.dispose]();
    throw { tag: "internal-error", val: message };
  }
  return handler.handle(request);
}
