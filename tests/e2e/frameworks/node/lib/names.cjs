console.log("names runs after what was imported before it:", globalThis.isFirst);
exports.alpha = 1;
Object.defineProperty(exports, "beta", { value: 2 });
