/**
 * Draws one graph with uPlot. The colours come from the style sheet.
 */

import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { readPalette } from "../../src/palette";
import { timeOfDay } from "../logic/units";

export interface PlotOptions {
  /** The custom property with the colour of each line. The first line has an area, and the others are dashed. */
  colours: readonly string[];
  format(value: number): string;
  /** The possible distances between the labels of the value axis. The default is decimal. */
  steps: readonly number[] | undefined;
  /** Receives the index of the sample under the pointer. */
  onPoint(index: number | null): void;
}

const HEIGHT_PX = 150;

/** The times are in seconds. The time axis is set by `setScale`. */
export function createPlot(element: HTMLElement, options: PlotOptions): uPlot {
  const palette = readPalette(element);
  const style = getComputedStyle(element);
  const axis = { stroke: palette.label, font: palette.font, ticks: { show: false } };

  const lines = options.colours.map((colour, index): uPlot.Series => {
    const stroke = style.getPropertyValue(colour).trim();
    const points = { show: false, filter: isolatedPoints, size: 4, fill: stroke };
    return index === 0
      ? { stroke, points, width: 2, fill: palette.fillBottom }
      : { stroke, points, width: 1.5, dash: [5, 4] };
  });

  const settings: uPlot.Options = {
    width: element.clientWidth,
    height: HEIGHT_PX,
    padding: [10, 18, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: "graphs" } },
    scales: { x: { auto: false }, y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1] } },
    series: [{}, ...lines],
    axes: [
      {
        ...axis,
        size: 28,
        space: 72,
        grid: { show: false },
        values: (_plot, times) => times.map((at_s) => timeOfDay(at_s * 1000).slice(0, 5)),
      },
      {
        ...axis,
        ...(options.steps ? { incrs: [...options.steps] } : {}),
        size: 66,
        space: 30,
        grid: { stroke: palette.grid, width: 1 },
        values: (_plot, values) => values.map((value) => (value === 0 ? "0" : options.format(value))),
      },
    ],
    hooks: { setCursor: [(plot) => options.onPoint(plot.cursor.idx ?? null)] },
  };
  return new uPlot(settings, [[], ...lines.map(() => [])], element);
}

/** A sample between two gaps has no line, so it is drawn as a point. */
function isolatedPoints(plot: uPlot, series: number): number[] {
  const values = (plot.data[series] ?? []) as (number | null)[];
  const isGap = (index: number) => (values[index] ?? null) === null;
  return [...values.keys()].filter((index) => !isGap(index) && isGap(index - 1) && isGap(index + 1));
}
