const http = require("node:http");

let assets = 0;

http
  .createServer((request, response) => {
    if (request.url.startsWith("/_nuxt/")) {
      response.setHeader("Cache-Control", request.url.includes("mine") ? "private" : "public, max-age=31536000, immutable");
      response.end(`asset ${++assets}`);
    } else {
      if (request.url === "/later") setTimeout(() => {}, 600_000);
      setTimeout(() => response.end(`${request.url} of ${process.env.VERSION}`), 20);
    }
  })
  .listen(3000, process.env.HOSTNAME);
