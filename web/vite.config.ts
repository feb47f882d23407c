/**
 * The build configuration of the DockerCoins page, and that of the unit tests. The dashboard has its own.
 */

import { defineConfig } from "vitest/config";

/** Makes the browser block every request to a server other than the page's own. */
const POLICY = "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'";

export default defineConfig(({ mode }) => ({
  // Relative URLs, so that the page works under any path.
  base: "./",
  build: {
    license: mode === "notices",
    modulePreload: { polyfill: false },
    rolldownOptions: { input: { index: "index.html" } },
  },
  plugins: [
    {
      name: "content-security-policy",
      apply: "build",
      transformIndexHtml: () => [
        { tag: "meta", attrs: { "http-equiv": "Content-Security-Policy", content: POLICY }, injectTo: "head-prepend" },
      ],
    },
  ],
  test: { include: ["test/**/*.test.ts"] },
}));
