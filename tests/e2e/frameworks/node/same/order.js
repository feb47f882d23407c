const { AsyncLocalStorage } = require("node:async_hooks");
const { setTimeout: sleep } = require("node:timers/promises");

const seen = [];
const cleared = setTimeout(() => seen.push("cleared"), 5);
setImmediate(() => (seen.push("immediate"), process.nextTick(() => seen.push("its tick"))));
setImmediate(() => (seen.push("second immediate"), setTimeout(() => seen.push("timer"), 20)));
Promise.resolve().then(() => seen.push("promise"));
process.nextTick(() => seen.push("tick"));
clearTimeout(cleared);
setInterval(() => {}, 1000).unref();

const storage = new AsyncLocalStorage();
async function* numbers() {
  yield await sleep(1, 1);
}
async function work(name, delay) {
  await sleep(delay);
  await Promise.reject(new Error()).catch(() => {});
  // oxlint-disable-next-line no-thenable -- Query builders are such objects.
  for await (const _ of numbers()) await { then: (resolve) => setImmediate(resolve) };
  return `${name}=${storage.getStore()}`;
}
Promise.all(["a", "b"].map((name, index) => storage.run(name, work, name, 9 - 5 * index))).then((all) => {
  console.log(all, storage.getStore());
});

process.on("unhandledRejection", (reason) => console.log("unhandled", reason));
Promise.reject("nobody");
process.on("exit", (code) => console.log(seen, code));
