import { describe, expect, it } from "vitest";
import { STREAM_OVERLAP_MS } from "../../dashboard/limits";
import { Backlog } from "../../dashboard/logic/backlog";

interface Line {
  at_ms: number;
  text: string;
}

const create = (capacity: number) => new Backlog<Line>(capacity, ({ at_ms, text }) => `${at_ms} ${text}`);
const texts = (backlog: Backlog<Line>) =>
  backlog
    .entries()
    .map(({ line }) => line.text)
    .join("");

describe("Backlog", () => {
  it("keeps the newest lines in the order of their times", () => {
    const backlog = create(3);
    for (const at_ms of [5, 1, 4, 2, 6, 3]) backlog.add({ at_ms, text: String(at_ms) });
    expect(texts(backlog)).toBe("456");
  });

  it("keeps the order of lines from the same millisecond", () => {
    const backlog = create(9);
    for (const text of "cabb") backlog.add({ at_ms: 1, text });
    expect(texts(backlog)).toBe("cabb");
  });

  it("skips exactly the lines that a resumed stream repeats", () => {
    const backlog = create(9);
    expect(backlog.resume()).toBeNull();
    for (const text of "abb") backlog.add({ at_ms: 60_000, text });

    expect(backlog.resume()).toBe(60_000 - STREAM_OVERLAP_MS);
    for (const text of "abbbc") backlog.add({ at_ms: 60_000, text });
    expect(texts(backlog)).toBe("abbbc");
  });

  it("returns the same array until a line arrives", () => {
    const backlog = create(9);
    backlog.add({ at_ms: 1, text: "a" });
    expect(backlog.entries()).toBe(backlog.entries());
  });
});
