import { describe, expect, it } from "vitest";
import type { LogLine } from "../../dashboard/api/details";
import { differenceRows, isOfPreview, previewStatus, shortCommit } from "../../dashboard/logic/deployments";
import * as input from "../../dashboard/logic/input";
import { formatLine, matches, planLogDownload } from "../../dashboard/logic/log-range";

describe("input", () => {
  it("reads sizes, and writes them exactly", () => {
    expect(["", "64m", "1.5GiB", "2 kb", "100"].map(input.parseSize)).toEqual([0, 64 << 20, 1.5 * 2 ** 30, 2048, 100]);
    expect(["64q", "-1", "m", "1e3", "9999999999999t"].map(input.parseSize)).toEqual(Array(5).fill(null));
    expect([0, 1000, 64 << 20, 1.5 * 2 ** 30].map(input.sizeText)).toEqual(["0", "1000", "64m", "1536m"]);
  });

  it("reads cores", () => {
    expect(["", "0.5", ".25", "2", "1.001"].map(input.parseCores)).toEqual([0, 500, 250, 2000, 1001]);
    expect(["half", "-1", "0.0001"].map(input.parseCores)).toEqual([null, null, null]);
  });

  it("writes a duration as it was typed", () => {
    for (const text of ["90m", "48h", "50h", "7d"])
      expect(input.durationText(input.parseDuration(text) ?? 0)).toBe(text);
    expect(["", "0h", "7", "1w"].map(input.parseDuration)).toEqual(Array(4).fill(null));
  });

  it("reads the local time that it writes", () => {
    const at_ms = Date.UTC(2026, 0, 31, 14);
    expect(input.parseTime(input.localText(at_ms))).toBe(at_ms);
    expect(input.utcText(at_ms)).toBe("2026-01-31T14:00:00Z");
    expect(["", "5", "2026-13-01T00:00", "1960-01-01T00:00"].map(input.parseTime)).toEqual(Array(4).fill(null));
  });
});

describe("a range of a log", () => {
  const line: LogLine = { task_id: "t", task: "web.1", node: "n1", at_ms: 2000, stream: "stdout", text: "Hello" };

  it("includes both ends", () => {
    const within = (since_ms: number | null, until_ms: number | null) => matches(line, { since_ms, until_ms });
    expect([within(null, null), within(2000, 2000), within(2001, null), within(null, 1999)]).toEqual([
      true,
      true,
      false,
      false,
    ]);
  });

  it("is downloaded without a limit of lines", () => {
    expect(planLogDownload("web", { since_ms: 1000, until_ms: 3000 })).toEqual({
      path: "/v1/services/web/logs?since_ms=1000",
      fileName: "web.log",
      command:
        "minicloud service logs --timestamps --since 1970-01-01T00:00:01Z --until 1970-01-01T00:00:03Z web > web.log 2>&1",
    });
    expect(formatLine(line)).toBe("1970-01-01T00:00:02.000Z web.1@n1 | Hello\n");
  });
});

describe("deployments", () => {
  it("has a row for each setting, and for each service that comes or goes", () => {
    const rows = differenceRows([
      { service: "a", change: "added", settings: [] },
      { service: "b", change: "changed", settings: [{ name: "env.LOG", old: null, new: '"debug"' }] },
    ]);
    expect(rows).toEqual([
      { service: "a", setting: "", from: "absent", to: "present" },
      { service: "b", setting: "env.LOG", from: "default", to: '"debug"' },
    ]);
  });

  it("shows an open preview as failed if its deployment has", () => {
    expect(previewStatus({ state: "open", result: "failed" }).tone).toBe("problem");
    expect(previewStatus({ state: "open", result: "succeeded" }).label).toBe("open");
    expect(previewStatus({ state: "cloning", result: "succeeded" }).label).toBe("cloning");
  });

  it("tells the objects of a preview from those with a similar name", () => {
    const names = ["shop-pr-1_db", "shop-pr-12_db", "shop_db"];
    expect(names.map((name) => isOfPreview(name, [{ stack: "shop-pr-1" }]))).toEqual([true, false, false]);
  });

  it("keeps the mark of a dirty commit", () => {
    expect(shortCommit("0123456789abcdef-dirty")).toBe("01234567-dirty");
  });
});
