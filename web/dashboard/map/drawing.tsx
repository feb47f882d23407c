/**
 * Draws the map: arrows in SVG, and above them the boxes and labels in HTML.
 *
 * Screen readers get the boxes as links. The table next to the map gives them the calls.
 */

import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Call, Service } from "../api/types";
import { useWidth } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { MAP_SCALE_MIN } from "../limits";
import { href } from "../logic/address";
import { replicas, serviceStatus } from "../logic/status";
import { errorShare, latency, rate } from "../logic/units";
import { Icon } from "../parts/icon";
import { layOutFor, type Point } from "./layout";
import { callKey, CLIENTS, ends } from "./selection";

const KINDS = ["busy", "idle", "slow", "failing"] as const;

export function Drawing({ calls }: { calls: readonly Call[] }) {
  const cluster = useCluster();
  const frame = useRef<HTMLDivElement>(null);
  const width = useWidth(frame);
  const [pointed, setPointed] = useState<string | null>(null);

  const layout = useMemo(() => layOutFor(calls, width), [calls.map(callKey).join(), width]);
  const { direction } = layout;
  const scale = Math.max(MAP_SCALE_MIN, Math.min(1, width / layout.width));

  // A map that scrolls starts at its bottleneck.
  useLayoutEffect(() => {
    const [element, centre] = [frame.current, layout.boxes.get(cluster.bottleneck ?? "")];
    if (element && centre)
      element.scrollTo(centre.x * scale - element.clientWidth / 2, centre.y * scale - element.clientHeight / 2);
  }, [width]);

  const arrows = calls.flatMap((call) => {
    const arrow = layout.arrows.get(callKey(call));
    const isDimmed = pointed !== null && layout.boxes.has(pointed) && !ends(call).includes(pointed);
    return arrow ? [{ ...arrow, call, kind: kindOf(call, cluster.bottleneck), isDimmed }] : [];
  });
  const boxes = [...layout.boxes].sort(([, a], [, b]) =>
    direction === "across" ? a.x - b.x || a.y - b.y : a.y - b.y || a.x - b.x,
  );

  return (
    <div ref={frame} class={`map map-${direction}`}>
      <div class="map-size" style={size(Math.floor(layout.width * scale), layout.height * scale)}>
        <div class="map-sheet" style={{ ...size(layout.width, layout.height), scale: String(scale) }}>
          <svg width={layout.width} height={layout.height} aria-hidden="true">
            {KINDS.map((kind) => (
              <marker
                key={kind}
                id={`head-${kind}`}
                class={`call-${kind}`}
                markerUnits="userSpaceOnUse"
                markerWidth="10"
                markerHeight="12"
                refX="2"
                refY="6"
                orient="auto"
              >
                <path d="M0 1 9 6 0 11z" />
              </marker>
            ))}
            {arrows.map(({ call, path, kind, isDimmed }) => (
              <g key={callKey(call)} class={`arrow call-${kind}`} data-dimmed={isDimmed}>
                <path d={path} stroke-width={thickness(call)} marker-end={`url(#head-${kind})`} />
                {kind !== "idle" && <path class="arrow-flow" d={path} stroke-width={thickness(call) + 2.5} />}
              </g>
            ))}
          </svg>

          {arrows.map(({ call, label, kind, isDimmed }) => (
            <p
              key={callKey(call)}
              class={`map-label call-${kind}`}
              style={at(label)}
              data-dimmed={isDimmed}
              aria-hidden="true"
            >
              <strong>{kind === "idle" ? "idle" : rate(call.traffic.requests_per_second)}</strong>
              {call.traffic.latency_ms !== null && <span>{latency(call.traffic.latency_ms)}</span>}
              {kind === "failing" && <em>{errorShare(call.traffic)} fail</em>}
            </p>
          ))}

          {boxes.map(([name, centre]) => {
            const service = cluster.services.find((other) => other.name === name);
            const [point, leave] = [() => setPointed(name), () => setPointed(null)];
            const style = { ...at(centre), ...size(layout.box.width, layout.box.height) };
            return (
              <div
                key={name}
                class="map-place"
                style={style}
                onMouseEnter={point}
                onMouseLeave={leave}
                onFocusIn={point}
                onFocusOut={leave}
              >
                {service ? (
                  <ServiceBox service={service} />
                ) : (
                  <OutsideBox name={name === CLIENTS ? "Clients" : "Servers"} />
                )}
              </div>
            );
          })}
        </div>
      </div>
    </div>
  );
}

function ServiceBox({ service }: { service: Service }) {
  const cluster = useCluster();
  const { tone, label } = serviceStatus(service, cluster);
  const isBottleneck = cluster.bottleneck === service.name;
  const prefix = service.stack !== null && service.name.startsWith(`${service.stack}_`) ? `${service.stack}_` : "";

  return (
    <a
      class={`map-box tone-${tone}`}
      href={href("services", service.name)}
      title={service.name}
      data-bottleneck={isBottleneck}
    >
      <span class="map-icon">
        <Icon name={isBottleneck ? "hourglass" : tone === "problem" || tone === "warning" ? tone : "service"} />
      </span>
      <strong>
        <span class="map-stack">{prefix}</span>
        {service.name.slice(prefix.length)}
      </strong>
      <small>
        <span>{replicas(service)} tasks</span>{" "}
        {service.requests_queued > 0 && <span>{service.requests_queued} queued</span>}
      </small>
      {(isBottleneck || tone !== "ok") && <span class="map-flag">{isBottleneck ? "bottleneck" : label}</span>}
    </a>
  );
}

function OutsideBox({ name }: { name: string }) {
  return (
    <p class="map-box map-outside tone-neutral">
      <span class="map-icon">
        <Icon name="globe" />
      </span>
      <strong>{name}</strong> <small>outside the cluster</small>
    </p>
  );
}

function kindOf({ to, traffic }: Call, bottleneck: string | null): (typeof KINDS)[number] {
  if (traffic.errors_per_second > 0) return "failing";
  if (traffic.requests_per_second === 0) return "idle";
  return to !== null && to === bottleneck ? "slow" : "busy";
}

function thickness(call: Call): number {
  return Math.min(4, 1.25 + 0.7 * Math.log10(1 + call.traffic.requests_per_second));
}

function at({ x, y }: Point) {
  return { left: `${x}px`, top: `${y}px` };
}

function size(width: number, height: number) {
  return { width: `${width}px`, height: `${height}px` };
}
