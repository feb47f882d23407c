// Changes each `await`, and the text of each `eval`, so that AsyncLocalStorage keeps its store.

import { parse } from "acorn";
import { simple } from "acorn-walk";
import { CARRY, CARRY_EACH, CARRY_IN_TEXT } from "../../node/manifest.mjs";

/**
 * Returns nothing if the code needs no change. All lines keep their numbers.
 *
 * @param {string} code
 */
export function carryContext(code) {
  const program = /\b(await\b|eval\s*[()])/.test(code) && (parseAs(code, "module") ?? parseAs(code, "script"));
  if (!program) return undefined;

  /** @type {[number, string][]} */
  const insertions = [];
  /** @type {(name: string, start: number, end: number) => void} */
  const wrap = (name, start, end) => void insertions.push([start, ` ${name}((`], [end, "))"]);
  simple(program, {
    AwaitExpression: ({ start, end }) => wrap(CARRY, start + "await".length, end),
    ForOfStatement: (loop) => loop.await && wrap(CARRY_EACH, loop.right.start, loop.right.end),
    CallExpression: ({ callee, arguments: [text] }) => {
      const called = callee.type === "SequenceExpression" ? callee.expressions.at(-1) : callee;
      const isEval = called?.type === "Identifier" && called.name === "eval";
      if (isEval && text && text.type !== "SpreadElement") wrap(CARRY_IN_TEXT, text.start, text.end);
    },
  });

  let [changed, done] = ["", 0];
  for (const [position, text] of insertions.sort((a, b) => a[0] - b[0])) {
    [changed, done] = [changed + code.slice(done, position) + text, position];
  }
  return insertions.length > 0 ? changed + code.slice(done) : undefined;
}

/** @type {(code: string, sourceType: "module" | "script") => import("acorn").Program | undefined} */
function parseAs(code, sourceType) {
  try {
    return parse(code, { ecmaVersion: "latest", sourceType, allowReturnOutsideFunction: true });
  } catch {
    return undefined;
  }
}
