import { describe, expect, it } from "vitest";
import type { Call } from "../../dashboard/api/types";
import { MAP_BOXES_MAX } from "../../dashboard/limits";
import { layOut } from "../../dashboard/map/layout";
import { callKey, ends, selectCalls } from "../../dashboard/map/selection";

function call(from: string | null, to: string | null, requests_per_second = 1, errors_per_second = 0): Call {
  return { from, to, traffic: { requests_per_second, errors_per_second, latency_ms: 1, latency_p95_ms: 2 } };
}

const many = Array.from({ length: 300 }, (_, number) => call(`web${number}`, `db${number}`, 100 + number));

describe("selectCalls", () => {
  it("limits a large cluster, and keeps the bottleneck, the failures and the busiest calls", () => {
    const selected = selectCalls([...many, call("a", "slow"), call("b", "broken", 1, 1)], "slow", new Set());
    expect(new Set(selected.flatMap(ends)).size).toBe(MAP_BOXES_MAX);
    expect(selected.map(callKey)).toEqual(expect.arrayContaining(["a slow", "b broken", "web299 db299"]));
  });

  it("shows the other calls of a service before those of further services", () => {
    expect(selectCalls([...many, call("db299", "disk", 50)], null, new Set()).map(callKey)).toContain("db299 disk");
  });

  it("keeps its choice when the load varies", () => {
    const first = selectCalls(many, null, new Set()).map(callKey);
    const varied = many.map(({ from, to }, number) => call(from, to, 400 - number));
    expect(selectCalls(varied, null, new Set(first)).map(callKey)).toEqual(first);
  });
});

describe.each(["across", "down"] as const)("layOut %s", (direction) => {
  const calls = [
    call(null, "a"),
    call("a", "1"),
    call("1", "a"),
    call("a", "a"),
    call("a", "constructor"),
    call("1", null),
  ];
  const layout = layOut(calls, direction);

  it("draws cycles, loops and both ends outside the cluster", () => {
    expect(layout.boxes.size).toBe(5);
    expect([...layout.arrows.keys()]).toEqual(calls.map(callKey));
    for (const { path } of layout.arrows.values()) expect(path).toMatch(/^M[\d.,CVH -]+$/);
  });

  it("keeps the boxes apart and inside", () => {
    const { width, height } = layout.box;
    const boxes = [...layout.boxes.values()];
    for (const box of boxes) {
      expect(boxes.filter(({ x, y }) => Math.abs(x - box.x) < width && Math.abs(y - box.y) < height)).toHaveLength(1);
      expect(box.x + width / 2).toBeLessThanOrEqual(layout.width);
      expect(box.y + height / 2).toBeLessThanOrEqual(layout.height);
    }
  });

  it("does not depend on the load", () => {
    expect(
      layOut(
        calls.map(({ from, to }) => call(from, to, 5000, 3)),
        direction,
      ),
    ).toEqual(layout);
  });
});
