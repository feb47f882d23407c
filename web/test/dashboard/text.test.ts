import { describe, expect, it } from "vitest";
import { href, parseAddress, withParams } from "../../dashboard/logic/address";
import { plainError, printable, splitCommands, splitLines, splitMatches } from "../../dashboard/logic/lines";
import { compare, paging } from "../../dashboard/logic/paging";
import { bytes, figure, latency, relative } from "../../dashboard/logic/units";

describe("addresses", () => {
  it("keep any name and parameter", () => {
    const [name, search] = ["a/b?c#d%", "x&y=z +?"];
    expect(parseAddress(href("routes", name, { search, page: "" }))).toEqual({
      section: "routes",
      name,
      params: { search },
    });
  });

  it("accept what a person types", () => {
    expect(parseAddress("")).toEqual({ section: "", name: "", params: {} });
    expect(parseAddress("#/nodes/%zz").name).toBe("%zz");
  });

  it("lose a parameter that becomes empty", () => {
    expect(withParams(parseAddress("#/tasks?page=3&ended=yes"), { page: "", search: "a" })).toBe(
      "#/tasks?ended=yes&search=a",
    );
  });
});

describe("lines", () => {
  it("wait for their end", () => {
    expect(splitLines("a\n\nb\nc")).toEqual({ lines: ["a", "b"], rest: "c" });
  });

  it("lose their colours, and show control characters", () => {
    expect(printable("\u001b[1;31mred\u001b[0m\ta\rb\u202ec")).toBe("red\ta\\u{d}b\\u{202e}c");
  });

  it("are searched literally, in any case", () => {
    expect(splitMatches("A.( axb a.(", "a.(")).toEqual(["", "A.(", " axb ", "a.(", ""]);
  });

  it("have commands, but other quotes stay", () => {
    expect(splitCommands("Run 'minicloud why --x' on 'a', or --force.")).toEqual([
      "Run ",
      "minicloud why --x",
      " on 'a', or ",
      "--force",
      ".",
    ]);
  });
});

describe("tables", () => {
  it("show the nearest page", () => {
    expect(paging("999", 10_000)).toMatchObject({ page: 200, offset: 9950 });
    for (const wanted of ["", "0", "-1", "x", "1e99"]) expect(paging(wanted, 10_000).page).toBe(1);
    expect(paging("2", 0)).toMatchObject({ page: 1, pages: 1 });
  });

  it("sort large numbers first, and names naturally", () => {
    expect([1, null, 30, 4].sort(compare)).toEqual([30, 4, 1, null]);
    expect(["node10", "node2"].sort(compare)).toEqual(["node2", "node10"]);
  });
});

describe("units", () => {
  it("have two or three digits", () => {
    expect([0, 0.001, 0.25, 9.84, 1234.5, 12_540, null].map(figure)).toEqual([
      "0",
      "<0.01",
      "0.25",
      "9.8",
      "1,235",
      "12.5K",
      "–",
    ]);
    expect([0.5, 999.7, 1500].map(latency)).toEqual(["0.5 ms", "1 s", "1.5 s"]);
    expect([0, 1536, 2 ** 30].map(bytes)).toEqual(["0 B", "1.5 KiB", "1 GiB"]);
  });

  it("describe the past and the future", () => {
    expect([-500, -90_000, 3 * 86_400_000 - 900].map((at_ms) => relative(at_ms, 0))).toEqual([
      "just now",
      "90 seconds ago",
      "in 3 days",
    ]);
  });
});

it("an error in a form names neither JSON nor flags", () => {
  expect(plainError("invalid request body: invalid route 'a b' at line 1 column 52; see /openapi.json")).toBe(
    "invalid route 'a b'",
  );
  expect(plainError("a deployer needs a stack; add --stack NAME")).toBe(
    "a deployer needs a stack; enter one under Stacks",
  );
});
