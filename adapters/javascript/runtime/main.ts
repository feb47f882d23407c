// The exports of the component. This module and all that it imports are evaluated before the snapshot.

import "./globals.ts";
import type { Request, Response } from "wasi:http/types@0.3.2";
import { serve } from "./http/server.ts";
import { application } from "./program.ts";

export { link } from "./linker.ts";
export { start } from "./program.ts";

export function prepare(): never {
  throw "this image needs minicloud 0.5 on all nodes: upgrade them";
}

export const handler = {
  handle: (request: Request): Promise<Response> => Promise.resolve(serve(application(), request)),
};
