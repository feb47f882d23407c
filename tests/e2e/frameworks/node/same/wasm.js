// The modules of WebAssembly that packages bring.
const bytes = require("node:fs").readFileSync(`${__dirname}/../lib/calls.wasm`);
const { Instance, Memory, Module, Table, Global } = WebAssembly;

let back = (number) => number * 2;
const host = { back: (number) => back(number), pair: (big) => [big + 1n, 0.5], base: 100 };
const compiled = new Module(bytes);
const own = new Instance(compiled, { host }).exports;

function show(...calls) {
  for (const call of calls) {
    try {
      console.log(`${call()}`);
    } catch (error) {
      console.log(error.name ?? error, error instanceof WebAssembly.RuntimeError);
    }
  }
}

console.log(
  JSON.stringify([Module.imports(compiled), Module.exports(compiled).sort((a, b) => (a.name < b.name ? -1 : 1))]),
);
console.log(WebAssembly.validate(bytes), WebAssembly.validate(bytes.subarray(0, 40)), own.add.length);
console.log(
  own.add("1", 2 ** 32 + 2),
  own.add(),
  own.back(4),
  own.pair(2n ** 64n - 2n).join(),
  own.count.value++,
  +own.count,
);

const before = own.memory.buffer;
new Uint8Array(before)[9] = 65;
console.log(Buffer.from(before, 8, 4).toString(), own.load(9), before === own.memory.buffer);
back = (pages) => (console.log(pages, before.byteLength, own.memory.buffer.byteLength), own.load(9));
console.log(own.growAndCall(), own.memory.grow(1), own.memory.buffer.byteLength);

own.functions.set(
  1,
  new Instance(compiled, { host: { ...host, base: new Global({ value: "i32" }, 200) } }).exports.add,
);
console.log(own.functions.get(0) === own.add, own.indirect(0), own.indirect(1), own.functions.length);

const kept = { name: "kept" };
own.keep(kept);
for (let count = 0; count < 5000; count++) if (own.same("x".repeat(100_000) + count).length < 100_000) throw count;
console.log(own.kept.get(0) === kept, own.same(null), own.same(undefined), own.same(0));

for (let count = 0; count < 5000; count++)
  new Uint8Array(new Instance(compiled, { host }).exports.memory.buffer).fill(1);

const table = new Table({ element: "externref", initial: 2 }, "first");
console.log(table.grow(1), table.get(1), table.get(2), new Memory({ initial: 2 }).buffer.byteLength);

show(
  () => own.load(-1),
  () => own.indirect(2),
  () => own.endless(),
  () => own.pair(1),
  () => own.memory.grow(5),
  () => own.functions.get(2),
  () => own.functions.set(0, () => {}),
  () => new Module(bytes.subarray(0, 40)),
  () => new Instance(compiled, {}),
  () => new Instance(compiled, { host: { ...host, back: 1 } }),
  () => ((back = (number) => own.back(number)), own.back(1)),
  () => ((back = () => JSON.parse("{")), own.back(1)),
  () => ((back = (number) => (number ? own.back(number - 1) + 1 : 0)), own.back(20)),
);

WebAssembly.instantiate(bytes, { host }).then(({ instance }) => console.log(instance.exports.add(1, 1)));
