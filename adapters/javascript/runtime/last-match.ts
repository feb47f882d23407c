// The static properties of `RegExp` that describe the last match, such as `$1`. Both engines use this.
//
// QuickJS lacks them. To record a match, `exec` must be replaced, which turns off the fast paths of all methods of
// strings. So that happens only if the build has found such a property in the code.

interface Match {
  groups: (string | undefined)[];
  index: number;
  input: string;
}

const PROPERTIES: Record<string, (match: Match) => string | undefined> = {
  "input $_": ({ input }) => input,
  "lastMatch $&": ({ groups }) => groups[0],
  "lastParen $+": ({ groups }) => groups.slice(1).at(-1),
  "leftContext $`": ({ input, index }) => input.slice(0, index),
  "rightContext $'": ({ input, index, groups }) => input.slice(index + groups[0]!.length),
};
for (let number = 1; number <= 9; number++) PROPERTIES[`$${number}`] = ({ groups }) => groups[number];

let last: Match | undefined;

for (const [names, read] of Object.entries(PROPERTIES)) {
  for (const name of names.split(" ")) {
    const get = (): string => {
      if (!last) throw new TypeError(`RegExp.${name} is not available, because the build has not found it in the code`);
      return read(last) ?? "";
    };
    Object.defineProperty(RegExp, name, { get, set() {}, configurable: true });
  }
}

export function recordMatches(): void {
  const { exec } = RegExp.prototype;
  const { slice } = Array.prototype;
  last = { groups: [""], index: 0, input: "" };

  RegExp.prototype.exec = function (text: string): RegExpExecArray | null {
    const match = exec.call(this, text);
    if (match) last = { groups: slice.call(match), index: match.index, input: match.input };
    return match;
  };
}
