/**
 * The frame around every view: the navigation, the state of the connection, and the choice of the view.
 */

import type { ComponentType } from "preact";
import { useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { Notice } from "./actions/notice";
import { logOut } from "./api/request";
import type { Overview } from "./api/types";
import { useAddress } from "./hooks/browser";
import { ClusterContext } from "./hooks/cluster";
import { usePoll } from "./hooks/poll";
import { href, type Address } from "./logic/address";
import { Banner, Brand } from "./parts/frame";
import { Empty, Heading, Missing } from "./parts/page";
import { EventsView } from "./views/events";
import { NodeView } from "./views/node";
import { NodesView } from "./views/nodes";
import { OverviewView } from "./views/overview";
import { RoutesView, RouteView } from "./views/routes";
import { ServiceView } from "./views/service";
import { ServicesView } from "./views/services";
import { StacksView, StackView } from "./views/stacks";
import { TaskView } from "./views/task";
import { TasksView } from "./views/tasks";
import { VolumesView, VolumeView } from "./views/volumes";

const SECTIONS: { section: string; title: string; List: ComponentType; Detail?: ComponentType<{ name: string }> }[] = [
  { section: "", title: "Overview", List: OverviewView },
  { section: "nodes", title: "Nodes", List: NodesView, Detail: NodeView },
  { section: "stacks", title: "Stacks", List: StacksView, Detail: StackView },
  { section: "services", title: "Services", List: ServicesView, Detail: ServiceView },
  { section: "tasks", title: "Tasks", List: TasksView, Detail: TaskView },
  { section: "volumes", title: "Volumes", List: VolumesView, Detail: VolumeView },
  { section: "routes", title: "Routes", List: RoutesView, Detail: RouteView },
  { section: "events", title: "Events", List: EventsView },
];

export function Shell() {
  const address = useAddress();
  const polled = usePoll<Overview>("/v1/overview");
  const { data, error } = polled;
  const path = href(address.section, address.name);

  const connection = error !== null || data?.has_quorum === false ? "lost" : data === null ? "connecting" : "live";
  useLayoutEffect(() => {
    document.documentElement.dataset["connection"] = connection;
  }, [connection]);

  // A new view starts at its heading, as a new page would.
  const main = useRef<HTMLElement>(null);
  const shown = useRef(path);
  const focusHeading = () => main.current?.querySelector("h1")?.focus({ preventScroll: true });
  useLayoutEffect(() => {
    if (shown.current === path) return;

    shown.current = path;
    scrollTo(0, 0);
    focusHeading();
  }, [path]);

  return (
    <>
      <header class="masthead">
        <button type="button" class="skip" onClick={focusHeading}>
          Skip to the content
        </button>
        <Brand />
        <nav aria-label="Views">
          {SECTIONS.map(({ section, title }) => (
            <a key={section} href={href(section)} aria-current={section === address.section ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <p class="status">
          <span class="status-dot" aria-hidden="true" />
          {error !== null ? "Offline" : { lost: "No quorum", connecting: "Connecting", live: "Live" }[connection]}
        </p>
        <button type="button" onClick={logOut}>
          Log out
        </button>
      </header>

      <main ref={main} class="stack" data-outdated={error !== null}>
        <Banner {...polled} />
        <ClusterContext.Provider value={data}>
          {data === null ? <Heading title="Connecting…" /> : <View key={path} {...address} />}
        </ClusterContext.Provider>
        <Notice />
      </main>

      {data && (
        <footer class="colophon">
          Logged in as {data.user === null ? "the owner of a manager" : data.user} ({data.role}). The data comes from{" "}
          {data.manager}.
        </footer>
      )}
    </>
  );
}

function View({ section, name }: Address) {
  const [failure] = useErrorBoundary((error) => reportError(error));
  if (failure)
    return (
      <Empty title="This view has failed">
        Reload the page. If it fails again, please report a bug: {String(failure)}
      </Empty>
    );

  const found = SECTIONS.find((other) => other.section === section);
  if (found !== undefined && name === "") return <found.List />;
  return found?.Detail ? <found.Detail name={name} /> : <Missing kind="page" name={href(section, name)} />;
}
