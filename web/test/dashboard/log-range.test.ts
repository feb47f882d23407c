import { describe, expect, it } from "vitest";
import type { LogLine } from "../../dashboard/api/details";
import { matches, parseRange, planLogDownload, type Range } from "../../dashboard/logic/log-range";

const ALL = { since_ms: null, until_ms: null };
const line = (text: string, at_ms = 0) => ({ task: "web.1", stream: "stdout", text, at_ms }) as LogLine;

describe("a search", () => {
  it("finds text across colours, and not their codes", () => {
    const coloured = line("\u001b[31mERROR\u001b[0m in db");
    expect(matches(coloured, { ...ALL, search: "error in" })).toBe(true);
    expect(matches(coloured, { ...ALL, search: "31m" })).toBe(false);
  });

  it("is part of the command for a download", () => {
    const commandOf = (search: string, stream: string) => planLogDownload("web", { ...ALL, search, stream }).command;
    const logs = "minicloud service logs --timestamps web";
    expect(commandOf("", "")).toBe(`${logs} > web.log 2>&1`);
    expect(commandOf("", "stderr")).toBe(`${logs} > /dev/null 2> web.log`);
    expect(commandOf("a b", "stderr")).toBe(`${logs} 2>&1 > /dev/null | grep -iF -e 'a b' > web.log`);
  });
});

describe("a range", () => {
  it("includes all of its last second", () => {
    const range = parseRange({ since: "1970-01-01T00:00:12Z", until: "1970-01-01T00:00:12Z" }) as Range;
    const found = [11_999, 12_000, 12_999, 13_000].filter((at_ms) => matches(line("", at_ms), range));
    expect(found).toEqual([12_000, 12_999]);
  });

  it("cannot end before it begins", () => {
    expect(parseRange({ since: "1970-01-01T00:00:13Z", until: "1970-01-01T00:00:12Z" })).toHaveProperty("reason");
  });
});
