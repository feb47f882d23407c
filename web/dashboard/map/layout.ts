/**
 * Places the boxes and arrows of the map. The result depends only on who calls whom, never on the load.
 */

import { Graph, layout } from "@dagrejs/dagre";
import type { Call } from "../api/types";
import { MAP_NARROW_PX, MAP_SCALE_MIN } from "../limits";
import { callKey, ends } from "./selection";

export type Direction = "across" | "down";

export interface Point {
  x: number;
  y: number;
}

/** All lengths are in pixels. A point is the centre of its box or label. */
export interface Layout {
  direction: Direction;
  width: number;
  height: number;
  box: { width: number; height: number };
  boxes: Map<string, Point>;
  arrows: Map<string, { path: string; label: Point }>;
}

const SIZES = {
  across: {
    box: { width: 208, height: 68 },
    label: { width: 132, height: 24 },
    rankdir: "LR",
    nodesep: 22,
    ranksep: 104,
  },
  down: { box: { width: 96, height: 72 }, label: { width: 64, height: 40 }, rankdir: "TB", nodesep: 10, ranksep: 72 },
} as const;
const MARGIN_PX = 12;
/** The distance between the arrows that meet one side of a box. */
const PORT_GAP_PX = 12;
/** An arrow ends this far from its box, and its head covers the rest. */
const HEAD_PX = 8;
/** The share of the size of a label for which its arrow is straight, on each side of the centre. */
const STRAIGHT_SHARE = 0.4;

/** Prefers a map from left to right. It runs from top to bottom on a narrow screen, or if it fits only that way. */
export function layOutFor(calls: readonly Call[], width: number): Layout {
  if (width < MAP_NARROW_PX) return layOut(calls, "down");

  const fits = (candidate: Layout) => candidate.width * MAP_SCALE_MIN <= width;
  const across = layOut(calls, "across");
  if (fits(across)) return across;

  const down = layOut(calls, "down");
  return fits(down) ? down : across;
}

export function layOut(calls: readonly Call[], direction: Direction): Layout {
  const { box, label, ...spacing } = SIZES[direction];
  const graph = new Graph();
  graph.setGraph({ ...spacing, edgesep: 12, marginx: MARGIN_PX, marginy: MARGIN_PX });
  for (const call of calls) {
    const [from, to] = ends(call);
    // The prefix keeps names such as `constructor` and `1` from having a meaning as keys of objects.
    for (const name of [from, to]) graph.setNode(`:${name}`, { ...box });
    graph.setEdge(`:${from}`, `:${to}`, { ...label, labelpos: "c" });
  }
  layout(graph);

  const boxes = new Map(graph.nodes().map((id): [string, Point] => [id.slice(1), graph.node(id) as Point]));
  const routes = calls.map((call) => {
    const [from, to] = ends(call);
    const edge = graph.edge(`:${from}`, `:${to}`) as Point & { points: Point[] };
    return { key: callKey(call), from, to, label: { x: edge.x, y: edge.y }, bends: edge.points.slice(1, -1) };
  });

  const [along, side] = direction === "across" ? (["x", "y"] as const) : (["y", "x"] as const);
  const [length, breadth] = direction === "across" ? [box.width, box.height] : [box.height, box.width];

  /** Returns where an arrow meets a box. Arrows keep their order, so that they do not cross there. */
  function port(name: string, bend: Point, gap: number): Point {
    const centre = boxes.get(name) ?? bend;
    const sign = Math.sign(bend[along] - centre[along]);
    const neighbours = routes
      .filter((route) => route.from !== route.to)
      .flatMap((route) =>
        route.from === name ? route.bends.slice(0, 1) : route.to === name ? route.bends.slice(-1) : [],
      )
      .filter((other) => Math.sign(other[along] - centre[along]) === sign);
    const position = neighbours.filter((other) => other[side] < bend[side]).length - (neighbours.length - 1) / 2;

    const point = { x: centre.x, y: centre.y };
    point[along] += sign * (length / 2 + gap);
    point[side] += position * Math.min(PORT_GAP_PX, (breadth - 2 * PORT_GAP_PX) / neighbours.length);
    return point;
  }

  const arrows: Layout["arrows"] = new Map();
  for (const { key, from, to, label: middle, bends } of routes) {
    const [start, end] = [port(from, bends[0] ?? middle, 0), port(to, bends.at(-1) ?? middle, HEAD_PX)];

    // An arrow passes straight through its label, and bends before and after it.
    const reach =
      Math.sign(end[along] - start[along]) * (direction === "across" ? label.width : label.height) * STRAIGHT_SHARE;
    const through = (bend: Point) => [-reach, reach].map((offset) => ({ ...bend, [along]: bend[along] + offset }));
    const points = [start, ...bends.flatMap((bend) => (bend[along] === middle[along] ? through(bend) : [bend])), end];

    const path = from === to ? loop(boxes.get(from) ?? middle, middle, direction) : curve(points, direction);
    arrows.set(key, { path, label: middle });
  }

  const { width = 0, height = 0 } = graph.graph() as { width?: number; height?: number };
  return { direction, width, height, box, boxes, arrows };
}

/** Returns an SVG path that passes each point in the direction of the map. */
function curve(points: readonly Point[], direction: Direction): string {
  const parts = points.map((to, index) => {
    const from = points[index - 1];
    if (from === undefined) return `M${to.x},${to.y}`;

    const [x, y] = [(from.x + to.x) / 2, (from.y + to.y) / 2];
    return `C${direction === "across" ? `${x},${from.y} ${x},${to.y}` : `${from.x},${y} ${to.x},${y}`} ${to.x},${to.y}`;
  });
  return parts.join("");
}

/** Returns the SVG path for a service that calls itself. */
function loop({ x, y }: Point, label: Point, direction: Direction): string {
  const { width, height } = SIZES[direction].box;
  const spread = 2 * PORT_GAP_PX;
  return direction === "across"
    ? `M${x - spread},${y + height / 2}V${label.y}H${x + spread}V${y + height / 2 + HEAD_PX}`
    : `M${x + width / 2},${y - spread}H${label.x}V${y + spread}H${x + width / 2 + HEAD_PX}`;
}
