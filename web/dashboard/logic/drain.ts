/**
 * Derives the effect of draining a node from the forecast for its loss.
 *
 * The tasks move in the same way. But a drained node keeps its vote and answers for routes, and a volume that has
 * no other copy moves with its task.
 */

import type { Forecast } from "../api/details";

/** Returns `null` if the loss would end the quorum, because the forecast then moves no task. */
export function asDrain(loss: Forecast): Forecast | null {
  if (!loss.keeps_quorum) return null;

  const volumes = loss.outages.filter(({ subject }) => subject === "volume").map(({ name }) => `volume '${name}'`);
  const services = loss.outages.filter(({ subject }) => subject === "service");
  const moving = services.filter(({ summary }) => volumes.some((volume) => summary.includes(volume)));

  return {
    ...loss,
    outages: services.filter((outage) => !moving.includes(outage)),
    warnings: moving.map(
      ({ name }) => `${name} has a volume that is only on this node. The volume moves with its task.`,
    ),
  };
}
