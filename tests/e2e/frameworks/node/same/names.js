// The name of each class that Node.js and a task both export under the same key.
const modules = "assert async_hooks buffer crypto events fs http https net perf_hooks readline stream stream/web " +
  "string_decoder tls url util vm zlib";

const renamed = [];
for (const exports of [globalThis, ...modules.split(" ").map(require)]) {
  for (const key of Object.getOwnPropertyNames(exports).filter((it) => /^[A-Z][a-z]|^URL/.test(it))) {
    const name = exports[key]?.name;
    if (typeof name === "string" && name !== key && name.replace(/^_|\d+$/g, "") === key) renamed.push(name);
  }
}
console.log(renamed, Buffer.name, require("events").name, require("stream").name, new URL("a:b").constructor.name);
