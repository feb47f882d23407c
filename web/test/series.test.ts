/** The series: size, speed, resets, gaps and averages. */

import { describe, expect, test } from "vitest";
import type { Reading } from "../src/reading";
import {
  append,
  appendMissed,
  averages,
  currentSpeed,
  gaps,
  lastReading,
  speeds,
  times,
  type Series,
} from "../src/series";

const at = (now: number, hashes: number, coins = 0): Reading => ({ now, hashes, coins });

/** Creates a series. Null is a poll without a response, one second after the previous sample. */
function seriesOf(...polls: (Reading | null)[]): Series {
  let series: Series = [];
  for (const reading of polls) {
    const last_s = series.at(-1)?.now ?? 0;
    series = reading === null ? appendMissed(series, last_s + 1) : append(series, reading);
  }
  return series;
}

test("the time before the first reading has no speed", () => {
  expect(speeds(seriesOf(at(1000, 42)))).toEqual([null]);
  expect(currentSpeed(seriesOf(at(1000, 42)))).toBeNull();
});

describe("size", () => {
  test("the series has 250 samples and drops the oldest", () => {
    let series: Series = [];
    for (let i = 0; i < 300; i++) series = append(series, at(i, i * 10));
    expect(series).toHaveLength(250);
    expect(series[0]).toMatchObject({ kind: "reading", now: 50 });
    expect(speeds(series).slice(1)).toEqual(new Array(249).fill(10));
    expect(speeds(series)[0]).toBeNull();
  });

  test("missed polls count as samples", () => {
    let series = seriesOf(at(0, 0));
    for (let i = 1; i <= 400; i++) series = appendMissed(series, i);
    expect(series).toHaveLength(250);
    expect(lastReading(series)).toBeNull();
    expect(currentSpeed(append(series, at(401, 9)))).toBeNull();
  });
});

describe("speed", () => {
  test("is the difference of the counters divided by the difference of the times", () => {
    expect(currentSpeed(seriesOf(at(10, 100), at(11.25, 105)))).toBe(4);
  });

  test("is unknown if there is no reading", () => {
    expect(currentSpeed([])).toBeNull();
  });

  test("is unknown for one sample if the counter was reset", () => {
    const series = seriesOf(at(1, 5000), at(2, 5010), at(3, 0), at(4, 7));
    expect(speeds(series).slice(-4)).toEqual([null, 10, null, 7]);
  });

  test("is unknown if the server's clock does not advance", () => {
    const series = seriesOf(at(5, 0), at(5, 10), at(3, 20), at(4, 24));
    expect(speeds(series).slice(-4)).toEqual([null, null, null, 4]);
  });
});

describe("a server that does not respond", () => {
  test("causes a gap, and the first sample after it has the average speed since the last response", () => {
    const series = seriesOf(at(0, 0), at(1, 4), null, null, at(4, 16), at(5, 20));
    expect(speeds(series).slice(-6)).toEqual([null, 4, null, null, 4, 4]);
    expect(gaps(series)).toEqual([{ from: -4, to: -1 }]);
  });

  test("causes a gap that lasts until the next response", () => {
    const series = seriesOf(at(0, 0), at(1, 4), null, null);
    expect(gaps(series)).toEqual([{ from: -2, to: 0 }]);
    expect(currentSpeed(series)).toBeNull();
    expect(lastReading(series)).toMatchObject({ now: 1 });
  });

  test("causes an unknown speed if the counter was reset in the meantime", () => {
    expect(currentSpeed(seriesOf(at(1, 500), null, at(3, 2)))).toBeNull();
  });

  test("has no effect before the first response", () => {
    expect(appendMissed([], 1)).toEqual([]);
    expect(gaps([])).toEqual([]);
  });
});

describe("times", () => {
  test("are relative to the newest sample", () => {
    expect(times(seriesOf(at(10, 0), at(11.5, 0), at(12, 0))).slice(-3)).toEqual([-2, -0.5, 0]);
  });

  test("ascend even if the server's clock goes back", () => {
    const series = seriesOf(at(100, 0), at(101, 0), at(40, 0), at(41, 0));
    expect(times(series).slice(-4)).toEqual([-3, -2, -1, 0]);
  });
});

describe("averages", () => {
  test("smooth the steps of the counter", () => {
    const counts = [0, 4, 8, 12, 12, 16, 20, 24, 24];
    const series = seriesOf(...counts.map((hashes, i) => at(i, hashes)));
    expect(averages(series, 4).slice(-4)).toEqual([3, 3, 3, 3]);
  });

  test("keep the headline near 3.3 while one worker reports 4 hashes every 1.2 seconds", () => {
    const readings = Array.from({ length: 40 }, (_, second) => at(second, 4 * Math.floor(second / 1.2)));
    for (let length = 12; length <= readings.length; length++) {
      expect(Math.abs(currentSpeed(seriesOf(...readings.slice(0, length)))! - 3.33)).toBeLessThan(0.3);
    }
  });

  test("ignore resets and are unknown in a gap", () => {
    const series = seriesOf(at(0, 100), at(1, 110), at(2, 0), null, at(4, 20));
    expect(averages(series, 30).slice(-4)).toEqual([10, 10, null, 10]);
  });
});
