/**
 * The files of a volume or of one of its snapshots, one folder at a time. A file is only downloaded, never shown.
 */

import { Action } from "../actions/modal";
import { FileDialog } from "../actions/volume";
import type { VolumeFile } from "../api/data";
import { useParam } from "../hooks/browser";
import { refresh, useRead } from "../hooks/poll";
import { apiPath, href, query } from "../logic/address";
import { contains, printable } from "../logic/lines";
import { command, operands } from "../logic/plans";
import { bytes, NONE } from "../logic/units";
import { CommandFoot } from "../parts/access";
import { Time } from "../parts/badge";
import { Search } from "../parts/controls";
import { Card, Empty, Pending } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";

interface Place {
  /** The volume, or its snapshot. */
  source: string;
  database: string | undefined;
  path: string;
  hrefOf(path: string): string;
}

/** `database` is the running service with the image `sqlite` that has the volume. */
export function Files({ volume, database }: { volume: string; database?: string | undefined }) {
  const snapshot = useParam("snapshot");
  const parts = useParam("path").split("/").filter(Boolean);
  const path = parts.join("/");
  const source = snapshot.startsWith(`${volume}@`) ? snapshot : volume;
  const hrefOf = (folder: string) => href("volumes", volume, { tab: "files", snapshot, path: folder });

  const tools = (
    <>
      <Search label="Search this folder" />
      <button type="button" onClick={refresh}>
        Reload
      </button>
      <Action text="Download this folder">
        <FileDialog source={source} file={{ path, kind: "folder", size_bytes: 0 }} />
      </Action>
    </>
  );
  return (
    <Card title="Files" tools={tools}>
      <nav class="path" aria-label="Folders">
        {[source, ...parts].map((name, depth) => (
          <a
            key={depth}
            href={hrefOf(parts.slice(0, depth).join("/"))}
            aria-current={depth === parts.length || undefined}
          >
            {printable(name)}
          </a>
        ))}
      </nav>
      <Folder
        key={`${source}/${path}`}
        source={source}
        database={source === volume ? database : undefined}
        path={path}
        hrefOf={hrefOf}
      />
      <CommandFoot line={command("volume", "files", ...operands(source, ...(path ? [path] : [])))} needs="deployer" />
    </Card>
  );
}

function Folder({ source, database, path, hrefOf }: Place) {
  const search = useParam("search");
  const { data, error } = useRead<VolumeFile[]>(`${apiPath("volumes", source)}/files${query({ path })}`);
  if (data === null || error !== null) return <Pending error={error} />;

  const found = data
    .filter((file) => contains(nameOf(file), search))
    .sort((a, b) => Number(b.kind === "folder") - Number(a.kind === "folder"));
  if (found.length === 0) return <Empty title={data.length === 0 ? "This folder is empty" : "No file matches"} />;

  const columns: Column<VolumeFile>[] = [
    {
      title: "Name",
      order: nameOf,
      cell: (file) => (
        <>
          {file.kind === "folder" ? <a href={hrefOf(file.path)}>{nameOf(file)}/</a> : nameOf(file)}
          {file.target !== null && <small>link to {printable(file.target)}</small>}
        </>
      ),
    },
    {
      title: "Size",
      kind: "number",
      order: ({ kind, size_bytes }) => (kind === "file" ? size_bytes : null),
      cell: ({ kind, size_bytes }) => (kind === "file" ? bytes(size_bytes) : NONE),
    },
    {
      title: "Changed",
      kind: "number",
      order: ({ modified_at_ms }) => modified_at_ms,
      cell: ({ modified_at_ms }) => <Time at_ms={modified_at_ms} />,
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (file) =>
        file.kind !== "link" && (
          <Action text="Download" subject={nameOf(file)}>
            <FileDialog source={source} database={database} file={file} />
          </Action>
        ),
    },
  ];
  return <PagedTable label="Files" columns={columns} rows={found} keyOf={(file) => file.path} />;
}

function nameOf({ path }: VolumeFile): string {
  return printable(path.slice(path.lastIndexOf("/") + 1));
}
