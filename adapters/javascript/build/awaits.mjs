// Turns asynchronous functions into calls of `then`, which runtime/node/async-hooks.ts and runtime/rejections.ts need.
//
// esbuild cannot do this while it bundles a top-level await, so it is a second step on the linked function.

import * as esbuild from "esbuild";

/** @typedef {{ code: string, sourceMap: string }} Bundle */

/**
 * @param {Bundle} bundle
 * @returns {Promise<Bundle>}
 */
export async function withoutAwait({ code, sourceMap }) {
  const comment = `//# sourceMappingURL=data:application/json;base64,${Buffer.from(sourceMap).toString("base64")}`;
  const result = await esbuild.transform(`${code}\n${comment}`, {
    supported: { "async-await": false, "async-generator": false, "for-await": false },
    sourcemap: "external",
    sourcesContent: false,
    logLevel: "silent",
  });
  return { code: result.code, sourceMap: result.map };
}
