// Contexts of node:vm.
const vm = require("node:vm");

const sandbox = vm.createContext({ count: 1, list: [] });
console.log(vm.runInContext("count += 1; var declared = 3; added = 4; let own = 5; typeof require", sandbox));
console.log(Object.entries(sandbox).sort().join(";"), vm.isContext(sandbox), vm.isContext({}), typeof declared);

sandbox.declared = 6;
const later = vm.runInContext("() => [own, declared, ++count, ++added, late].join()", sandbox);
sandbox.late = 7;
console.log(later(), sandbox.count, sandbox.added);

const made = vm.runInContext("[list instanceof Array]", sandbox);
console.log(made[0], made instanceof Array, Array.isArray(made));
console.log(vm.runInNewContext("Array.prototype.mine = 1; Math", { Math: "replaced" }), [].mine);
console.log(new vm.Script("a * 2").runInNewContext({ a: 21 }), vm.compileFunction("return a + b", ["a", "b"])(1, 2));

for (const run of [() => new vm.Script("{"), () => vm.runInNewContext("absent"), () => vm.runInContext("1", {})]) {
  try {
    run();
  } catch (error) {
    console.log(error.name, error instanceof Error);
  }
}

for (let count = 0; count < 3000; count++) vm.runInNewContext("globalThis.text = 'x'.repeat(100000)");
vm.runInNewContext("(async () => done(await 8))()", { done: console.log });
