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
      <code>{line}</code>
      {isSecureContext && (
        <button type="button" onClick={copy} aria-live="polite">
          {copied === line ? "Copied" : "Copy"}
        </button>
      )}
    </div>
  );
}

export function Link({ section, name }: { section: string; name: string | null }) {
  return name === null ? <>{NONE}</> : <a href={href(section, name)}>{name}</a>;
}

/** Links to the address of a route. Anything but HTTP and HTTPS stays text. */
export function WebLink({ url }: { url: string }) {
  if (!/^https?:\/\/[^*]+$/.test(url)) return <>{url}</>;
  return (
    <a href={url} target="_blank" rel="noreferrer">
      {url}
    </a>
  );
}

/** Returns a line `NAME=VALUE` for each label or variable. */
export function pairs(values: Record<string, string>) {
  return Object.entries(values).map(([name, value]) => <code key={name}>{printable(`${name}=${value}`)}</code>);
}
