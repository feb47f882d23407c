/**
 * Shows the answer of `minicloud forecast` for one node, as its loss or as the effect of draining it.
 */

import type { Forecast } from "../api/details";
import { usePoll } from "../hooks/poll";
import { FORECAST_ITEMS_MAX, SLOW_POLL_INTERVAL_MS } from "../limits";
import { query } from "../logic/address";
import { count, plural } from "../logic/units";
import { Icon } from "./icon";
import { Failure } from "./page";
import { Prose } from "./text";

export function NodeForecast({ node, cause }: { node: string; cause: "loss" | "drain" }) {
  const path = `/v1/forecast${query({ nodes: node, drain: String(cause === "drain") })}`;
  const { data, error } = usePoll<Forecast[]>(path, SLOW_POLL_INTERVAL_MS);
  const forecast = data?.[0];
  if (forecast === undefined) {
    return error ? <Failure error={error} /> : <p class="muted">Calculating the forecast…</p>;
  }

  const { outages, warnings } = forecast;
  const moves = [
    ...forecast.volume_moves.map(({ volume, to }) => `volume ${volume} → ${to}`),
    ...forecast.moves.map(({ task, to }) => `${task} → ${to}`),
  ];

  return (
    <div class="forecast">
      {outages.length === 0 && <Outcome severity="ok" text="Nothing would stay down." />}
      {outages.slice(0, FORECAST_ITEMS_MAX).map(({ summary }) => (
        <Outcome key={summary} severity="problem" text={summary} />
      ))}
      {outages.length > FORECAST_ITEMS_MAX && (
        <p>There would be {plural(outages.length - FORECAST_ITEMS_MAX, "more outage")}.</p>
      )}
      {warnings.map((text) => (
        <Outcome key={text} severity="warning" text={text} />
      ))}

      <p>{forecast.moves.length === 0 ? "No task" : plural(forecast.moves.length, "task")} would move.</p>
      <ul class="moves">
        {moves.slice(0, FORECAST_ITEMS_MAX).map((move) => (
          <li key={move}>{move}</li>
        ))}
        {moves.length > FORECAST_ITEMS_MAX && <li>and {count(moves.length - FORECAST_ITEMS_MAX)} more</li>}
      </ul>
    </div>
  );
}

function Outcome({ severity, text }: { severity: "ok" | "warning" | "problem"; text: string }) {
  return (
    <p class={`outcome tone-${severity}`}>
      <Icon name={severity} />
      <span>
        <Prose text={text} />
      </span>
    </p>
  );
}
