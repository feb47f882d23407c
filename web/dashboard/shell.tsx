/**
 * The frame around every view: the navigation, the state of the connection, and the choice of the view.
 */

import type { ComponentType } from "preact";
import { useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { OpenDialog } from "./actions/modal";
import { Notice, notifyFailure } from "./actions/notice";
import type { Preview } from "./api/deployments";
import { asApiError, logOut } from "./api/request";
import type { Overview, Role } from "./api/types";
import { useAddress } from "./hooks/browser";
import { ClusterContext } from "./hooks/cluster";
import { usePoll } from "./hooks/poll";
import { PreviewsContext } from "./hooks/previews";
import { href, type Address } from "./logic/address";
import { hasRole } from "./logic/status";
import { Banner, Brand } from "./parts/frame";
import { Empty, Heading, Missing } from "./parts/page";
import { AuditView } from "./views/audit";
import { EventsView } from "./views/events";
import { NodeView } from "./views/node";
import { NodesView } from "./views/nodes";
import { OverviewView } from "./views/overview";
import { RoutesView, RouteView } from "./views/routes";
import { SecretsView } from "./views/secrets";
import { ServiceView } from "./views/service";
import { ServicesView } from "./views/services";
import { StackView } from "./views/stack";
import { StacksView } from "./views/stacks";
import { TaskView } from "./views/task";
import { TasksView } from "./views/tasks";
import { UsersView } from "./views/users";
import { VolumeView } from "./views/volume";
import { VolumesView } from "./views/volumes";

interface Section {
  section: string;
  title: string;
  /** The navigation hides the section from lower roles. */
  needs?: Role;
  List: ComponentType;
  Detail?: ComponentType<{ name: string }>;
}

const SECTIONS: Section[] = [
  { section: "", title: "Overview", List: OverviewView },
  { section: "nodes", title: "Nodes", List: NodesView, Detail: NodeView },
  { section: "stacks", title: "Stacks", List: StacksView, Detail: StackView },
  { section: "services", title: "Services", List: ServicesView, Detail: ServiceView },
  { section: "tasks", title: "Tasks", List: TasksView, Detail: TaskView },
  { section: "volumes", title: "Volumes", List: VolumesView, Detail: VolumeView },
  { section: "routes", title: "Routes", List: RoutesView, Detail: RouteView },
  { section: "events", title: "Events", List: EventsView },
  { section: "secrets", title: "Secrets", needs: "deployer", List: SecretsView },
  { section: "users", title: "Users", needs: "administrator", List: UsersView },
  { section: "audit", title: "Audit", needs: "administrator", List: AuditView },
];

export function Shell() {
  const address = useAddress();
  const polled = usePoll<Overview>("/v1/overview");
  const { data, error } = polled;
  const previews = usePoll<Preview[]>("/v1/previews").data ?? [];
  const sections = SECTIONS.filter(({ needs = "viewer" }) => hasRole(data?.role ?? "viewer", needs));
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
          {sections.map(({ section, title }) => (
            <a key={section} href={href(section)} aria-current={section === address.section ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <p class="status">
          <span class="status-dot" aria-hidden="true" />
          {error !== null ? "Offline" : { lost: "No quorum", connecting: "Connecting", live: "Live" }[connection]}
        </p>
        <button type="button" onClick={leave}>
          Log out
        </button>
      </header>

      <main ref={main} class="stack" data-outdated={error !== null}>
        <Banner {...polled} />
        <ClusterContext.Provider value={data}>
          <PreviewsContext.Provider value={previews}>
            {data === null ? <Heading title="Connecting…" /> : <View key={path} {...address} />}
            <OpenDialog key={path} />
          </PreviewsContext.Provider>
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

function leave(): void {
  logOut().catch((caught: unknown) => {
    const { status, message } = asApiError(caught);
    if (status !== 401) notifyFailure(`Your session could not be ended: ${message}. You are still logged in.`);
  });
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
