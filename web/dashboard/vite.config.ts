/**
 * The build configuration of the dashboard. The binary embeds the result, and sends the content security policy.
 */

import { defineConfig, loadEnv } from "vite";

export default defineConfig(({ mode }) => {
  // During development, a running node answers the requests for data.
  const target = loadEnv(mode, ".", "DASHBOARD_")["DASHBOARD_API"] ?? "http://127.0.0.1:9323";
  return {
    base: "./",
    build: {
      outDir: "../dist-dashboard",
      emptyOutDir: true,
      license: mode === "notices",
      modulePreload: { polyfill: false },
    },
    server: { proxy: { "/v1/": { target } } },
  };
});
