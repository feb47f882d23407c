/**
 * The brand, and the banner that appears when the cluster is lost or has no quorum.
 */

import type { Overview } from "../api/types";
import type { Polled } from "../hooks/poll";
import icon from "../icon.svg";
import { sentence } from "../logic/lines";
import { timeOfDay } from "../logic/units";
import { Icon } from "./icon";
import { Prose } from "./text";

export function Brand() {
  return (
    <p class="brand">
      <img src={icon} width="32" height="32" alt="" />
      minicloud
    </p>
  );
}

export function Banner({ data, error, received_ms }: Polled<Overview>) {
  if (error !== null) {
    const age = data === null ? "" : `The data below is old: it is from ${timeOfDay(received_ms)}.`;
    return (
      <Alert
        title="The connection to the cluster is lost."
        text={`${sentence(error.message)} ${age} This page keeps trying. ${data === null ? "" : otherWays(data)}`}
      />
    );
  }
  if (data === null || data.has_quorum) return null;

  const text =
    "Too few managers can be reached. Tasks keep running, but nothing can change, and the data below can be outdated.";
  return <Alert title="The cluster has no quorum." text={text} />;
}

function otherWays({ manager, nodes }: Overview): string {
  const others = nodes.filter(({ role, hostname }) => role === "manager" && hostname !== manager);
  const names = others.map(({ hostname }) => hostname).join(" or ");
  const advice = `If it is down, run 'minicloud ${names === "" ? "start' there" : `dashboard' on ${names}`}.`;
  return `The manager ${manager} has served it. ${advice}`;
}

export function Alert({ title, text }: { title: string; text: string }) {
  return (
    <div class="banner" role="alert">
      <Icon name="problem" />
      <p>
        <strong>{title}</strong> <Prose text={text} />
      </p>
    </div>
  );
}
