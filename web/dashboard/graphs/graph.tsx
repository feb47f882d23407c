/**
 * One graph with its legend. The legend shows the latest values, or those under the pointer.
 */

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { onPaletteChange } from "../../src/palette";
import type { History, Measure } from "../api/details";
import { useWidth } from "../hooks/browser";
import { createStore, useStore } from "../hooks/store";
import { sum, timeOfDay } from "../logic/units";
import { createPlot } from "./plot";

export interface GraphKind {
  title: string;
  lines: readonly { measure: Measure; label: string; colour: string }[];
  format(value: number | null): string;
  steps?: readonly number[];
}

const paletteChanges = createStore(0);
onPaletteChange(() => paletteChanges.set(paletteChanges.get() + 1));

export function Graph({
  kind,
  history,
  from_ms,
  to_ms,
}: {
  kind: GraphKind;
  history: History;
  from_ms: number;
  to_ms: number;
}) {
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const width = useWidth(element);
  const palette = useStore(paletteChanges);

  useLayoutEffect(() => {
    if (element.current === null) return undefined;

    const colours = kind.lines.map(({ colour }) => colour);
    const created = createPlot(element.current, {
      colours,
      format: kind.format,
      steps: kind.steps,
      onPoint: setPointed,
    });
    plot.current = created;
    return () => created.destroy();
  }, [kind, palette]);

  useLayoutEffect(() => {
    const current = plot.current;
    current?.batch(() => {
      if (width > 0) current.setSize({ width, height: current.height });
      current.setData(
        [history.at_ms.map((at_ms) => at_ms / 1000), ...kind.lines.map(({ measure }) => history[measure])],
        false,
      );
      current.setScale("x", { min: from_ms / 1000, max: to_ms / 1000 });
    });
  }, [kind, palette, history, width, from_ms, to_ms]);

  const index = pointed ?? history.tasks.findLastIndex((value) => value !== null);
  const isEmpty = kind.lines.every(({ measure }) => history[measure].every((value) => value === null));
  const pointed_ms = pointed === null ? undefined : history.at_ms[pointed];
  return (
    <figure class="card graph">
      <figcaption>
        <h3>
          {kind.title} {pointed_ms !== undefined && <small>at {timeOfDay(pointed_ms)}</small>}
        </h3>
        <ul class="legend">
          {kind.lines.map(({ measure, label, colour }) => (
            <li key={measure}>
              {label !== "" && <span class="swatch" style={{ color: `var(${colour})` }} />}
              {label} <strong>{kind.format(history[measure][index] ?? null)}</strong>
            </li>
          ))}
        </ul>
      </figcaption>
      <div ref={element} class="plot" data-empty={isEmpty} role="img" aria-label={describe(kind, history)} />
    </figure>
  );
}

function describe({ title, lines, format }: GraphKind, history: History): string {
  const sentences = lines.map(({ measure, label }) => {
    const values = history[measure].filter((value) => value !== null);
    if (values.length === 0) return `${label || title}: no data.`;

    const average = sum(values, (value) => value) / values.length;
    return `${label || title}: from ${format(Math.min(...values))} to ${format(Math.max(...values))}, on average ${format(average)}.`;
  });
  return [`Graph: ${title}.`, ...sentences].join(" ");
}
