// Uses the web platform and the modules of Node.js. The result in a task must equal the one on Node.js.

import { createHash, createHmac, pbkdf2Sync } from "node:crypto";
import { EventEmitter, once } from "node:events";
import path from "node:path";
import { Readable } from "node:stream";
import { format } from "node:util";

const URLS = [
  "http://db",
  "https://example.com:443/a/../b?x=1&y=%C3%A4#top",
  "http://127.0.0.1:8080/a//b/?",
  "http://127.1/",
  "http://example.com:99999/",
  "http://bücher.example/ä ö?q='",
  "http://a.example/%2e%2E/b",
  "v2/pipeline?x",
  "/root",
  "//other.example",
  "?only",
  "mailto:x",
];

const hex = (/** @type {ArrayBuffer | Uint8Array} */ bytes) => Buffer.from(new Uint8Array(bytes)).toString("hex");
const utf8 = (/** @type {string} */ text) => new TextEncoder().encode(text);

/** @param {() => unknown} run */
async function outcomeOf(run) {
  try {
    return await run();
  } catch (error) {
    return /** @type {Error} */ (error).name;
  }
}

export async function compute() {
  return {
    urls: await Promise.all(URLS.map((url) => outcomeOf(() => new URL(url, "https://base.example/a/b?c").href))),
    texts: texts(),
    messages: await messages(),
    cryptography: await cryptography(),
    timers: await timers(),
    node: await node(),
  };
}

function texts() {
  const long = "x".repeat(99);
  const decoder = new TextDecoder();
  const smile = utf8("🙂");

  return [
    ["", "ä", "\ud800", "%41+\0", long, `${long}é`, `${long}€`].map((text) => hex(utf8(text))),
    ["efbbbf41", "c328", "eda080", "f09f99", hex(utf8(`${long}é`))].map((digits) =>
      decoder.decode(Buffer.from(digits, "hex")),
    ),
    decoder.decode(smile.subarray(0, 2), { stream: true }) + decoder.decode(smile.subarray(2)),
    new TextDecoder("latin1").decode(new Uint8Array([0xe4])),
    ["-_8", "+/8=", "YQ==YQ", "Y Q"].map((text) => Buffer.from(text, "base64url").toString("hex")),
    Buffer.from("größer?>").toString("base64url"),
  ];
}

async function messages() {
  const headers = new Headers({ B: " 1 ", "set-cookie": "a" });
  headers.append("b", "2");
  headers.append("Set-Cookie", "b");

  const request = new Request("http://a.example", { method: "post", body: new URLSearchParams({ a: "b c" }) });
  const copy = request.clone();
  const stream = new Blob(["a", utf8("ä")]).stream().pipeThrough(new CompressionStream("deflate"));

  return [
    [...headers],
    await outcomeOf(() => headers.set("a", "b\r\nc: d")),
    [
      request.method,
      request.headers.get("content-type"),
      [...(await request.formData())],
      request.bodyUsed,
      await copy.text(),
    ],
    [...(await new Response("a=%u20AC%ff%&&b&=c=d+%C3%A4", { headers: request.headers }).formData())],
    await outcomeOf(() => request.text()),
    await outcomeOf(() => new Response("a", { status: 204 })),
    await new Response(stream.pipeThrough(new DecompressionStream("deflate"))).text(),
    await new Response(Response.json({ a: 1 }).body).json(),
    [...structuredClone(new Map([[1, new Date(0)]]))],
    AbortSignal.any([AbortSignal.abort()]).reason.name,
  ];
}

async function cryptography() {
  const { subtle } = crypto;
  const password = await subtle.importKey("raw", utf8("password"), "PBKDF2", false, ["deriveKey"]);
  const derivation = { name: "PBKDF2", hash: "SHA-256", salt: utf8("salt"), iterations: 10 };
  const key = await subtle.deriveKey(derivation, password, { name: "AES-GCM", length: 256 }, true, [
    "encrypt",
    "decrypt",
  ]);
  const cipher = { name: "AES-GCM", iv: new Uint8Array(12) };
  const encrypted = await subtle.encrypt(cipher, key, utf8("plain"));

  const pair = await subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign", "verify"]);
  const ecdsa = { name: "ECDSA", hash: "SHA-256" };
  const lengths = [0, 55, 56, 64, 111, 112, 128, 70_000];

  return [
    hex(await subtle.exportKey("raw", key)),
    [hex(encrypted), hex(await subtle.decrypt(cipher, key, encrypted))],
    await outcomeOf(() => subtle.decrypt(cipher, key, encrypted.slice(1))),
    await subtle.verify(ecdsa, pair.publicKey, await subtle.sign(ecdsa, pair.privateKey, utf8("a")), utf8("a")),
    hex(await subtle.digest("SHA-384", utf8("a"))),
    ["md5", "sha1", "sha256", "sha512"].map((name) =>
      lengths.map((n) => createHash(name).update("a".repeat(n)).digest("hex")),
    ),
    createHmac("sha256", "key").update("a").update("b").digest("base64"),
    pbkdf2Sync("password", "salt", 10, 80, "sha512").toString("hex"),
  ];
}

async function timers() {
  /** @type {unknown[]} */
  const order = [];
  clearTimeout(setTimeout(() => order.push("cleared"), 1));
  for (const label of [1, 2, 3]) setTimeout(() => order.push(label), 2);
  queueMicrotask(() => order.push("microtask"));

  await new Promise((resolve) => {
    const interval = setInterval(() => order.push("round") === 6 && resolve(clearInterval(interval)), 5);
  });
  await new Promise((resolve) => setImmediate(resolve));
  return order;
}

async function node() {
  const emitter = new EventEmitter();
  setTimeout(() => emitter.emit("done", 7));

  return [
    await once(emitter, "done"),
    await Readable.from(["a", "b"]).toArray(),
    path.join("/a", "../b", "c.txt"),
    /a(\d+)/.test("a42") && RegExp.$1,
    [0, -0.0004, 1.0005, 999.9999, -1234567.891, 1e21, NaN, 10n ** 20n].map((it) => it.toLocaleString()),
    new Date(2026, 0, 9, 0, 5).toLocaleString().replace("\u202f", " "),
    ["b", "Ä", "a", "B"].sort((a, b) => a.localeCompare(b)),
    [URL.name, Buffer.name, createHmac("sha256", "00ff", { encoding: "hex" }).digest("hex")],
    format("%s %d", "a", 1, { b: [new Map([[1, 2n]])] }),
  ];
}
