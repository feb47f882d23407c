// The formatting of values, from the library that is extracted from Node.js.

import "../../runtime/atomics.ts";

export { format, formatWithOptions, inspect } from "node-inspect-extracted";

Reflect.deleteProperty(globalThis, "Atomics");
