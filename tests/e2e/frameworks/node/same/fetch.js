// `fetch` against a server that answers with fixed bytes: framing, reuse of connections, uploads and failures.
const http = require("node:http");
const net = require("node:net");

const OK = "HTTP/1.1 200 OK\r\n";
/** The parts of each answer. `null` ends the connection. */
const ANSWERS = {
  length: [`${OK}Content-Length: 4\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n\r\nab`, "cd"],
  chunks: [`${OK}Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n`, "1\r\nc\r\n0\r\nX-Sum: 1\r\n\r\n"],
  hints: ["HTTP/1.1 103 Early Hints\r\n\r\n", `${OK}Content-Length: 2\r\n\r\nok`],
  empty: ["HTTP/1.1 204 No Content\r\n\r\n"],
  closing: [`${OK}Connection: close\r\nContent-Length: 2\r\n\r\nok`],
  brief: [`${OK}Keep-Alive: timeout=1\r\nContent-Length: 2\r\n\r\nok`],
  unmeasured: [`${OK}\r\nab`, "c", null],
  dropped: [`${OK}Content-Length: 2\r\n\r\nok`, null],
  surplus: [`${OK}Content-Length: 2\r\n\r\nok`, `${OK}Content-Length: 5\r\n\r\nwrong`],
  cut: [`${OK}Content-Length: 9\r\n\r\nab`, null],
  "cut-chunks": [`${OK}Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n`, null],
  ambiguous: [`${OK}Content-Length: 1\r\nContent-Length: 2\r\n\r\nab`],
  garbage: ["hello\r\n\r\n"],
  nothing: [null],
  early: ["HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno"],
  pieces: [`${OK}Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n`],
  silent: [],
  endless: [`${OK}Content-Length: 9\r\n\r\nab`],
};
const REUSABLE = ["length", "chunks", "hints", "empty"];
const FINAL = "closing brief unmeasured dropped surplus cut cut-chunks ambiguous garbage nothing".split(" ");

const closed = (socket) => socket.closed || new Promise((resolve) => socket.on("close", resolve));
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const listen = (server) =>
  new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(`http://127.0.0.1:${server.address().port}`)));
const outcome = (answer) => answer.then(async (it) => `${it.status} ${await it.text()}`).catch((error) => error.name);

async function toArray(stream) {
  const chunks = [];
  for await (const chunk of stream) chunks.push(chunk);
  return chunks;
}

async function fixedAnswers() {
  const sockets = [];
  let used;
  const server = net.createServer((socket) => {
    sockets.push(socket.on("error", () => {}));
    socket.on("data", async (request) => {
      used = socket;
      for (const part of ANSWERS[/ \/(\S+)/.exec(request)?.[1]] ?? []) {
        if (part === null) socket.end();
        else socket.write(part);
        await pause(5);
      }
    });
  });
  const url = await listen(server);

  for (const name of [...REUSABLE, ...FINAL]) {
    const first = await outcome(fetch(`${url}/${name}`));
    const earlier = used;
    await (FINAL.includes(name) ? closed(earlier) : pause(20));
    console.log(name, first, await outcome(fetch(`${url}/length`)), used === earlier ? "same" : "new", "connection");
    await pause(20);
  }
  console.log((await fetch(`${url}/length`)).headers.getSetCookie().join(" "));

  console.log(await outcome(fetch(`${url}/silent`, { signal: AbortSignal.timeout(20) })));
  const controller = new AbortController();
  const reading = (await fetch(`${url}/endless`, { signal: controller.signal })).text();
  controller.abort();
  console.log(await reading.catch((error) => error.name));

  console.log(await fetch(`${url}/silent`, { signal: AbortSignal.abort(Symbol("early")) }).catch(String));
  const strange = new AbortController();
  const waiting = fetch(`${url}/silent`, { signal: strange.signal }).catch(String);
  strange.abort(Symbol("late"));
  console.log(await waiting);

  const pieces = await toArray((await fetch(`${url}/pieces`)).body);
  console.log(`${Buffer.concat(pieces)}`, new Set(pieces.map((it) => it.buffer)).size === pieces.length);

  const stalled = new ReadableStream({ start: (source) => source.enqueue(Buffer.from("a")) });
  console.log(await outcome(fetch(`${url}/early`, { method: "POST", body: stalled, duplex: "half" })));
  await closed(used);

  const { body } = await fetch(`${url}/endless`);
  await Promise.all([closed(used), body.cancel()]);

  server.close();
  for (const socket of sockets) socket.destroy();
}

async function uploads() {
  const server = http.createServer(async (request, response) => {
    const parts = await request.toArray().catch(() => []);
    const { "content-length": length, "transfer-encoding": coding } = request.headers;
    response.end(request.url === "/echo" ? Buffer.concat(parts) : `${length} ${coding} ${Buffer.concat(parts)}`);
  });
  const url = await listen(server);
  const stream = (...parts) =>
    new ReadableStream({
      pull(controller) {
        const part = parts.shift();
        if (part instanceof Error) throw part;
        if (part === undefined) controller.close();
        else controller.enqueue(Buffer.from(part));
      },
    });
  const post = (body, headers) => outcome(fetch(url, { method: "POST", body, headers, duplex: "half" }));

  console.log(await post("grüße"), await post());
  console.log(await post(stream("ab", "", "c")), await post(stream("ab", "c"), { "content-length": "3" }));
  console.log(await post(stream("ab"), { "content-length": "3" }), await post(stream("ab", new Error("broken"))));
  console.log(await post(stream("ab", "cd"), { "content-length": "3" }), await outcome(fetch(url, { method: "HEAD" })));
  console.log(await post(stream("ab"), { "content-length": "many" }));

  // The body is larger than what a connection reads ahead.
  const large = Buffer.alloc(3 << 20, "large");
  const echoes = await Promise.all([1, 2].map(() => fetch(`${url}/echo`, { method: "PUT", body: large })));
  await pause(50);
  for (const echo of echoes) console.log(large.equals(Buffer.from(await echo.arrayBuffer())));

  server.close();
  server.closeAllConnections();
}

void fixedAnswers().then(uploads);
