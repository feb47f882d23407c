const { once } = require("node:events");
const http = require("node:http");
const net = require("node:net");
const { text } = require("node:stream/consumers");

const server = http.createServer(async (request, response) => {
  response.sendDate = false;
  if (request.url === "/ignore") return response.end("ignored");
  if (request.url === "/break") return response.write("part", () => response.destroy());
  if (request.url === "/empty") return response.writeHead(204).end();
  if (request.url === "/moved") return response.writeHead(302, { location: "/chunks" }).end();

  const body = await text(request).catch((error) => error.code);
  response.setHeader("Set-Cookie", ["a=1", "b=2"]);
  if (request.url === "/chunks") response.write("first ");
  response.end(
    JSON.stringify([request.method, body.slice(0, 9), body.length, request.headers.cookie, request.trailers]),
  );
});
server.on("upgrade", (_, socket, head) => {
  socket.write("HTTP/1.1 101 Go\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n");
  socket.write(head);
  socket.destroy();
});

/** The last request of each text closes the connection, or is invalid. */
const CLOSE = "Host: a\r\nConnection: close\r\n";
const TEXTS = [
  `GET / HTTP/1.1\r\nHost: a\r\nCookie: a\r\nCookie: b\r\n\r\nHEAD / HTTP/1.1\r\nHost: a\r\n\r\nGET /chunks HTTP/1.1\r\n${CLOSE}\r\n`,
  `POST /ignore HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabcGET /empty HTTP/1.1\r\n${CLOSE}\r\n`,
  `PUT / HTTP/1.1\r\n${CLOSE}Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n2;x=y\r\nab\r\n1\r\nc\r\n0\r\nSum: 3\r\n\r\n`,
  "GET /chunks HTTP/1.0\r\n\r\n",
  "GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\nearly",
  `POST / HTTP/1.1\r\n${CLOSE}Content-Length: 1\r\nContent-Length: 2\r\n\r\nab`,
  `POST / HTTP/1.1\r\n${CLOSE}Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
  `POST / HTTP/1.1\r\n${CLOSE}Transfer-Encoding: chunked\r\n\r\nzz\r\n`,
  `GET / HTTP/1.1\r\n${CLOSE}Large: ${"a".repeat(17_000)}\r\n\r\n`,
  "nonsense\r\n\r\n",
];

server.listen(0, "127.0.0.1", async () => {
  const { port } = server.address();
  for (const sent of TEXTS) {
    const socket = net.connect(port, "127.0.0.1");
    socket.write(sent);
    console.log(JSON.stringify(await text(socket)));
  }

  const url = `http://127.0.0.1:${port}`;
  for (const path of ["/", "/chunks", "/break"]) {
    const request = http.request(url + path, { method: "POST" }).on("error", () => {});
    request.end(path === "/" ? "x".repeat(1_000_000) : undefined);
    const [response] = await once(request, "response");
    console.log(
      response.headers["set-cookie"],
      await text(response).catch((error) => error.code),
      request.reusedSocket,
    );
    await new Promise(setImmediate);
  }

  const fetched = await fetch(`${url}/moved`, { method: "POST", body: "dropped" });
  console.log(fetched.status, fetched.statusText, fetched.redirected, await fetched.text());

  server.close(async () => {
    const [refusal] = await once(net.connect(port, "127.0.0.1"), "error");
    console.log(refusal.code, await fetch(url).catch((error) => error.name));
  });
});
