// Changes each `await`, so that AsyncLocalStorage keeps its store.

import { parse } from "acorn";
import { simple } from "acorn-walk";
import { CARRY, CARRY_EACH } from "../../node/manifest.mjs";

/**
 * Returns nothing if the code needs no change. All lines keep their numbers.
 *
 * @param {string} code
 */
export function carryContext(code) {
  const program = /\bawait\b/.test(code) && (parseAs(code, "module") ?? parseAs(code, "script"));
  if (!program) return undefined;

  /** @type {[number, string][]} */
  const insertions = [];
  /** @type {(name: string, start: number, end: number) => void} */
  const wrap = (name, start, end) => void insertions.push([start, ` ${name}((`], [end, "))"]);
  simple(program, {
    AwaitExpression: ({ start, end }) => wrap(CARRY, start + "await".length, end),
    ForOfStatement: (loop) => loop.await && wrap(CARRY_EACH, loop.right.start, loop.right.end),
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
