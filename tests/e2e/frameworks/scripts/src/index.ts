const startedAt = Date.now();
process.on("SIGTERM", () => process.exit(1));

export default {
  port: 3000,
  fetch: (request: Request) => new Response(`${new URL(request.url).pathname} since ${startedAt}`),
};
