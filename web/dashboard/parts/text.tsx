/**
 * Shows text from the cluster. It always becomes text nodes, never markup.
 */

import { useState } from "preact/hooks";
import { NOTICE_DURATION_MS } from "../limits";
import { href } from "../logic/address";
import { printable, splitCommands } from "../logic/lines";
import { NONE } from "../logic/units";

/** Shows sentences, with their commands as code. */
export function Prose({ text }: { text: string }) {
  return (
    <>
      {splitCommands(printable(text)).map((part, index) => (index % 2 === 1 ? <code key={index}>{part}</code> : part))}
    </>
  );
}

export function Command({ line }: { line: string }) {
  const [copied, setCopied] = useState<string | null>(null);
  async function copy(): Promise<void> {
    await navigator.clipboard.writeText(line);
    setCopied(line);
    setTimeout(() => setCopied(null), NOTICE_DURATION_MS);
  }

  // Browsers offer the clipboard only to pages on HTTPS or loopback.
  return (
    <div class="command">
      <CommandText line={line} />
      {isSecureContext && (
        <button type="button" onClick={copy} aria-live="polite">
          {copied === line ? "Copied" : "Copy"}
        </button>
      )}
    </div>
  );
}

/** A browser would break a line after each dash of an option. */
export function CommandText({ line }: { line: string }) {
  const parts = line.split(/(?<= )(--[a-z-]{1,24})/);
  return (
    <code>
      {parts.map((part, index) =>
        index % 2 === 1 ? (
          <span key={index} class="option">
            {part}
          </span>
        ) : (
          part
        ),
      )}
    </code>
  );
}

export function Link({ section, name }: { section: string; name: string | null }) {
  return name === null ? <>{NONE}</> : <a href={href(section, name)}>{name}</a>;
}

/** Links to the address of a route. Anything but HTTP and HTTPS stays text. */
export function WebLink({ url, text = url }: { url: string; text?: string }) {
  if (!/^https?:\/\/[^*]+$/.test(url)) return <>{text}</>;
  return (
    <a href={url} target="_blank" rel="noreferrer">
      {text}
    </a>
  );
}

/** Returns a line `NAME=VALUE` for each label or variable. */
export function pairs(values: Record<string, string>) {
  return Object.entries(values).map(([name, value]) => <code key={name}>{printable(`${name}=${value}`)}</code>);
}

/** Returns a line `TITLE: A, B` for each list that has entries, or `null` if none has. */
export function lists(values: Record<string, readonly string[] | undefined>) {
  const lines = Object.entries(values).flatMap(([title, list = []]) =>
    list.length === 0 ? [] : [<p key={title}>{printable(`${title}: ${list.join(", ")}`)}</p>],
  );
  return lines.length === 0 ? null : lines;
}
