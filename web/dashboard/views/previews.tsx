/**
 * The previews of all stacks or of one, and the facts of one preview.
 */

import { Action } from "../actions/modal";
import { PreviewDialog, RemovePreviewDialog } from "../actions/stack";
import type { Preview } from "../api/deployments";
import { setParams, useParam } from "../hooks/browser";
import { useCluster } from "../hooks/cluster";
import { usePreviews } from "../hooks/previews";
import { previewData, previewStatus } from "../logic/deployments";
import { contains, printable } from "../logic/lines";
import { command } from "../logic/plans";
import { plural } from "../logic/units";
import { CommandFoot } from "../parts/access";
import { Badge, Time } from "../parts/badge";
import { Search } from "../parts/controls";
import { Check } from "../parts/fields";
import { Card, Empty, Facts } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Command, Link, WebLink } from "../parts/text";
import { Causes, Commit } from "./history";

const COLUMNS: Column<Preview>[] = [
  {
    title: "Preview",
    order: ({ stack }) => stack,
    cell: ({ stack, user }) => (
      <>
        <Link section="stacks" name={stack} />
        <small>by {printable(user)}</small>
      </>
    ),
  },
  { title: "State", cell: (preview) => <Badge {...previewStatus(preview)} /> },
  {
    title: "Address",
    kind: "prose",
    // The address alone lets in only those who have signed in, or have used the link.
    cell: ({ addresses: [main], link }) => main && <WebLink url={link ?? main.url} text={main.url} />,
  },
  { title: "Data", cell: previewData },
  { title: "Expires", cell: ({ expires_at_ms }) => <Time at_ms={expires_at_ms} /> },
];

/** Without an origin, the list has the previews of all stacks. */
export function Previews({ origin }: { origin?: string }) {
  const search = useParam("search");
  const isOwn = useOwnership();
  const previews = usePreviews().filter((preview) => origin === undefined || preview.origin === origin);
  const found = previews.filter(({ stack, user, commit }) => contains([stack, user, commit].join(" "), search));

  const actions: Column<Preview> = { title: "Actions", kind: "actions", cell: (one) => isOwn(one) && buttons(one) };
  return (
    <Card title={plural(previews.length, "preview")} tools={<Search label="Search previews" />}>
      {found.length > 0 ? (
        <PagedTable label="Previews" columns={[...COLUMNS, actions]} rows={found} keyOf={({ id }) => id} />
      ) : (
        <Empty title={previews.length === 0 ? "No previews" : "No preview matches"}>
          In the folder of a branch, run <code>minicloud deploy --preview NAME --with-data</code>.
        </Empty>
      )}
      <CommandFoot line={command("preview", "ls", ...(origin === undefined ? [] : [origin]))} needs="viewer" />
    </Card>
  );
}

export function PreviewCard({ preview }: { preview: Preview }) {
  const { origin, addresses, link, failure, commit } = preview;
  const isOwn = useOwnership();
  const facts = {
    "Preview of": <Link section="stacks" name={origin} />,
    Addresses: addresses.map(({ url }) => <WebLink key={url} url={url} />),
    "Link to share": link && (
      <>
        <Command line={link} />
        <small>Whoever has this link can visit the preview.</small>
      </>
    ),
    Failure: failure && <Causes failure={failure} />,
    Data: previewData(preview),
    Commit: commit && <Commit commit={commit} />,
    "Deployed by": printable(preview.user),
    Expires: <Time at_ms={preview.expires_at_ms} />,
  };
  return (
    <Card title="Preview" tools={isOwn(preview) && buttons(preview)}>
      <Facts facts={facts} />
    </Card>
  );
}

/** The switch of a list that leaves out the objects of previews. */
export function PreviewSwitch() {
  const isOn = useParam("previews") !== "";
  if (usePreviews().length === 0) return null;
  return (
    <Check label="With previews" value={isOn} onChange={(on) => setParams({ previews: on ? "all" : "", page: "" })} />
  );
}

/** Only owners get the link. A preview without routes has none, so the owner of a service counts too. */
function useOwnership(): (preview: Preview) => boolean {
  const { role, services } = useCluster();
  const own = new Set(services.filter(({ is_own }) => is_own).map(({ stack }) => stack));
  return ({ link, stack, origin }) => role === "administrator" || Boolean(link) || own.has(stack) || own.has(origin);
}

function buttons(preview: Preview) {
  if (preview.state === "removing") return null;
  return (
    <>
      <Action text="Change" subject={preview.stack}>
        <PreviewDialog preview={preview} />
      </Action>
      <Action text="Remove" subject={preview.stack}>
        <RemovePreviewDialog preview={preview} />
      </Action>
    </>
  );
}
