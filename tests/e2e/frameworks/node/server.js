const http = require("node:http");

http
  .createServer((request, response) => setTimeout(() => response.end(`${request.url} of ${process.env.VERSION}`), 20))
  .listen(3000);
