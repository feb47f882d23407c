// Small differences that would each give a wrong result without an error.
const { AsyncLocalStorage } = require("node:async_hooks");
const fs = require("node:fs");
const vm = require("node:vm");

const attempt = (run) => {
  try {
    console.log(run());
  } catch (error) {
    console.log(error.name, error.code);
  }
};

attempt(() => /order-(\d+)(x)?/.test("an order-42!") && [RegExp.$1, RegExp.$2, RegExp.lastMatch, RegExp["$`"], RegExp.rightContext]);
attempt(() => "a1b2".replace(/(\d)/g, "") && !/z/.test("y") && RegExp.$1);
attempt(() => require("node:zlib").crc32("b", require("node:zlib").crc32("a")) + require("node:zlib").crc32("a"));
attempt(() => require("node:crypto").createHmac("sha1", "00ff", { encoding: "hex" }).update("a").digest("hex"));
attempt(() => new URL("x"));
attempt(() => [12345678901234567890n.toLocaleString("en-US"), [1000, null].toLocaleString("de-DE")]);
attempt(() => Intl.NumberFormat.supportedLocalesOf(["de-DE", "xx"]));

const headers = new Headers({ a: "1" });
const bound = new Proxy(headers, { get: (target, key) => target[key].bind(target) });
class Own extends Headers {
  *[Symbol.iterator]() {
    yield ["b", "2"];
  }
}
attempt(() => [...new Headers(bound), ...new Headers(new Own()), ...new Headers(headers)]);

attempt(() => vm.runInNewContext("try { for (;;); } catch {}", {}, { timeout: 20 }));
attempt(() => vm.runInThisContext("6 * 7", { timeout: 60_000 }));
const closed = vm.createContext({}, { codeGeneration: { strings: false } });
for (const code of ["eval('1')", "Function('')", "(async () => {}).constructor('')", "eval.constructor('')", "(() => {}) instanceof Function"]) {
  attempt(() => vm.runInContext(code, closed));
}

const folder = fs.mkdtempSync(`${require("node:os").tmpdir()}/details-`);
fs.writeFileSync(`${folder}/a`, "one");
const fd = fs.openSync(`${folder}/a`, "a+");
attempt(() => fs.readFileSync(fd, "utf8"));
fs.writeSync(fd, "two", 0);
fs.appendFileSync(`${folder}/a`, "three");
fs.writeSync(fd, "four");
attempt(() => fs.readFileSync(`${folder}/a`, "utf8"));
fs.utimesSync(`${folder}/a`, 1000, 2000);
fs.cpSync(`${folder}/a`, `${folder}/b`, { preserveTimestamps: true });
attempt(() => fs.statSync(`${folder}/b`).mtimeMs);
fs.rmSync(folder, { recursive: true });

const ties = [1, 1, 0, 1].map((key, index) => ({ key, index }));
console.log(["b", "a", "c"].sort((a, b) => (a < b ? -1 : 0)), [1, 2, 3, 4].toSorted(() => -1), [2, undefined, 1].sort((a, b) => a - b));
console.log(ties.sort((a, b) => (a.key > b.key ? 1 : -1)).map((it) => it.index));

const storage = new AsyncLocalStorage();
const made = new Function("a", "return (async () => { await null; return a.getStore() })()");
const text = "(async (a) => { await null; return a.getStore() })";
// oxlint-disable-next-line no-eval
const functions = [made, eval(text), vm.runInThisContext(text), vm.runInNewContext(text)];
Promise.all(functions.flatMap((it) => [7, 8].map((store) => storage.run(store, it, storage)))).then(console.log);

console.table([{ a: 1, b: "日本" }, { a: { c: 1 }, d: { e: 1, f: 2, g: 3 } }, 7, [1, [2]]]);
console.table({ one: { a: 1, b: 2 }, two: null }, ["b", "c"]);
for (const data of [new Map([["k", 1]]), new Set(["v"]), [], "text"]) console.table(data);
