// Fails if a tool lacks its native part. `minicloud build` runs this script after it has installed the tools.

import "componentize-qjs";
import { transformSync } from "esbuild";

transformSync("");
