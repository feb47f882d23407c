/**
 * The building blocks of a view: its heading, cards, tabs, figures and facts.
 */

import type { ComponentChildren } from "preact";
import { useLayoutEffect } from "preact/hooks";
import type { ApiError } from "../api/request";
import { useAddress } from "../hooks/browser";
import { href } from "../logic/address";
import { sentence } from "../logic/lines";
import type { Status } from "../logic/status";
import { Badge } from "./badge";
import { Prose } from "./text";

interface Parent {
  children?: ComponentChildren;
}

/** The children are the actions or filters of the view. */
export function Heading({
  title,
  status,
  note,
  children,
}: Parent & { title: string; status?: Status; note?: ComponentChildren }) {
  const { section, name } = useAddress();
  useLayoutEffect(() => {
    document.title = `${title} · minicloud`;
  }, [title]);

  return (
    <header class="bar heading">
      <div>
        {name !== "" && (
          <a class="back" href={href(section)}>
            All {section}
          </a>
        )}
        <div class="title">
          <h1 tabIndex={-1}>{title}</h1>
          {status && <Badge {...status} />}
        </div>
        {note && <p class="muted">{note}</p>}
      </div>
      <div class="tools">{children}</div>
    </header>
  );
}

export function Card({
  title,
  note,
  tools,
  children,
}: Parent & { title: string; note?: string; tools?: ComponentChildren }) {
  return (
    <section class="card">
      <header class="bar card-head">
        <h2>
          {title} {note && <small>{note}</small>}
        </h2>
        {tools && <div class="tools">{tools}</div>}
      </header>
      {children}
    </section>
  );
}

/** Shows one of several parts of a view. The first one is the default. */
export function Tabs({ tabs }: { tabs: Record<string, ComponentChildren> }) {
  const { section, name, params } = useAddress();
  const titles = Object.keys(tabs);
  const current = titles.find((title) => title.toLowerCase() === params["tab"]) ?? titles[0] ?? "";

  return (
    <>
      <nav class="tabs" aria-label={`Parts of ${name || section}`}>
        {titles.map((title, index) => (
          <a
            key={title}
            href={href(section, name, { tab: index === 0 ? "" : title.toLowerCase() })}
            aria-current={title === current ? "true" : undefined}
          >
            {title}
          </a>
        ))}
      </nav>
      <div key={current} class="stack">
        {tabs[current]}
      </div>
    </>
  );
}

/** A large number. It belongs in a `<dl class="figures">`. */
export function Figure({
  title,
  value,
  of,
  link,
  children,
}: Parent & { title: string; value: string; of?: string; link?: string }) {
  return (
    <div class="card figure">
      <dt>{link ? <a href={link}>{title}</a> : title}</dt>
      <dd class="figure-value">
        {value} {of && <small>of {of}</small>}
      </dd>
      <dd class="figure-note">{children}</dd>
    </div>
  );
}

/** Lists names and values, without those whose value is absent or an empty list. */
export function Facts({ facts }: { facts: Record<string, ComponentChildren> }) {
  const present = Object.entries(facts).filter(([, value]) =>
    Array.isArray(value) ? value.length > 0 : Boolean(value),
  );
  return (
    <dl class="facts">
      {present.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Empty({ title, children }: Parent & { title: string }) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  );
}

export function Failure({ error }: { error: ApiError | null }) {
  if (error === null) return null;
  return (
    <p class="failure" data-temporary={error.isTemporary}>
      <Prose text={sentence(error.message)} />
    </p>
  );
}

/** Stands in for data that has not arrived. */
export function Pending({ error }: { error: ApiError | null }) {
  return error === null ? <p class="empty">Loading…</p> : <Failure error={error} />;
}

export function Missing({ kind, name }: { kind: string; name: string }) {
  return (
    <>
      <Heading title={`No such ${kind}`} />
      <div class="card">
        <Empty title={name}>
          This {kind} does not exist, or it was removed. Go to the <a href={href("")}>overview</a>.
        </Empty>
      </div>
    </>
  );
}
