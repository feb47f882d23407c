// Turns a bundle into a function that gets its imports from the linker of runtime/linker.ts.
//
// The engine cannot load modules after the snapshot, but it can evaluate a function. Imports that leave a bundle get
// a marked path, so that they cannot be confused with the user's text. All lines keep their numbers.

import { parse } from "acorn";
import { simple } from "acorn-walk";

const MARK = "minicloud-link:";
const STATEMENT = /^import (?:([^;"]*?) from )?"minicloud-link:(\w+)"(?: with \{[^}]*\})?;/gm;
const CALL = /(?:import|__require)\(\s*(?:\/\*[^]*?\*\/\s*)*"minicloud-link:(\w+)"\s*\)/g;
const META = '{ url: "file:///app/", dirname: "/app", filename: "/app/", env: process.env }';

/**
 * The result of a plugin for an import that the linker provides. The key starts with `import:` or `require:`.
 *
 * @param {string} key
 */
export function linked(key) {
  return { path: MARK + Buffer.from(key).toString("hex"), external: true };
}

/**
 * @param {import("esbuild").ImportKind} kind
 * @param {string} module
 */
export function keyOf(kind, module) {
  return `${kind === "require-call" ? "require" : "import"}:${module}`;
}

/** @param {string} key */
export function parseKey(key) {
  const colon = key.indexOf(":");
  return { kind: key.slice(0, colon), module: key.slice(colon + 1) };
}

/**
 * Returns the function, and the names that it imports by each key.
 *
 * @param {string} code The output of esbuild in the format `esm`, without exports.
 * @param {"checked" | "unchecked"} names Whether a missing export is an error. Packages import more than they use.
 */
export function toFunction(code, names) {
  /** @type {Map<string, string[]>} */
  const imports = new Map();
  const record = (/** @type {string} */ hex, /** @type {string[]} */ imported) => {
    const key = Buffer.from(hex, "hex").toString();
    imports.set(key, [...(imports.get(key) ?? []), ...imported]);
    return JSON.stringify(key);
  };

  // As in a module, the imports come before all other code.
  let head = "";
  const body = code
    .replace(STATEMENT, (statement, clause = "", hex) => {
      const { namespace, bindings } = parseClause(clause);
      const imported = bindings.map(([name]) => name);
      const load = `await __linker.load(${record(hex, imported)}, ${JSON.stringify(names === "checked" ? imported : [])})`;

      if (namespace) head += `var ${namespace} = ${load}; `;
      if (!namespace || bindings.length > 0)
        head += `var { ${bindings.map((pair) => pair.join(": ")).join(", ")} } = ${load}; `;
      return lineBreaksOf(statement);
    })
    .replace(CALL, (call, hex) => {
      const load = `__linker.load(${record(hex, [])})`;
      return (call.startsWith("import") ? `Promise.resolve().then(() => ${load})` : load) + lineBreaksOf(call);
    });

  const variables = `var __meta = ${META}, __main, __lack = __linker.refuse;`;
  return {
    code: withoutImports(`(async function (__linker) { "use strict"; ${variables} ${head}${body}\n})`),
    imports,
  };
}

/**
 * Replaces each `import()` that the bundler could not follow, because the engine would trap. The new name has the
 * same length.
 *
 * @param {string} code
 */
function withoutImports(code) {
  if (!code.includes("import(")) return code;

  let replaced = code;
  simple(parse(code, { ecmaVersion: "latest" }), {
    ImportExpression({ start }) {
      replaced = `${replaced.slice(0, start)}__lack${replaced.slice(start + "import".length)}`;
    },
  });
  return replaced;
}

/** @param {string} clause For example `a, { b, c as d }` or `* as e`. */
function parseClause(clause) {
  const first = /^[^\s,{*]+/.exec(clause)?.[0];
  const listed = (/\{([^}]*)\}/.exec(clause)?.[1] ?? "").split(",").map((item) => item.trim().split(" as "));

  const bindings = listed.filter(([name]) => name).map(([name, local = name]) => [name, local]);
  return { namespace: /\* as (\S+)/.exec(clause)?.[1], bindings: first ? [["default", first], ...bindings] : bindings };
}

/** @param {string} text */
function lineBreaksOf(text) {
  return text.replace(/[^\n]/g, "");
}
