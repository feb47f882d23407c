// Sorts as Node.js does with a function that is not consistent, such as `(a, b) => (a < b ? -1 : 0)`.
//
// Its engine asks only whether a later element comes before an earlier one. This engine asks in both directions.

type Compare = (a: unknown, b: unknown) => number;

const { sort: plainSort, toSorted: plainToSorted } = Array.prototype;

const methods = {
  sort(this: unknown[], compare: Compare): unknown[] {
    if (!isUsual(this, compare)) return plainSort.call(this, compare);

    const values = sorted(this, compare);
    for (let index = 0; index < values.length; index++) this[index] = values[index];
    return this;
  },

  toSorted(this: unknown[], compare: Compare): unknown[] {
    return isUsual(this, compare) ? sorted(this, compare) : plainToSorted.call(this, compare);
  },
};

export function correctSorting(): void {
  for (const [name, value] of Object.entries(methods)) Object.defineProperty(Array.prototype, name, { value });
}

/** Holes and `undefined` come last without a comparison. */
function isUsual(values: unknown[], compare: unknown): boolean {
  return typeof compare === "function" && Array.isArray(values) && !values.includes(undefined);
}

function sorted(given: unknown[], compare: Compare): unknown[] {
  const values = [...given];
  const byIndex = (a: number, b: number): number =>
    a > b ? (compare(values[a], values[b]) < 0 ? -1 : 1) : compare(values[b], values[a]) < 0 ? 1 : -1;
  return plainSort.call([...values.keys()], byIndex).map((index: number) => values[index]);
}
