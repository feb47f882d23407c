// The module node:util/types. The library cannot know the keys of our node:crypto.

import * as types from "@bytecodealliance/jco-std/wasi/0.2.x/node/24.x.x/util/types";
import { builtin } from "../core/index.ts";

function isKeyObject(value: Loose): boolean {
  return value?.[Symbol.toStringTag] === "KeyObject" && value instanceof builtin("internal/keys").KeyObject;
}

export default { ...((types as Loose).default ?? types), isKeyObject };
