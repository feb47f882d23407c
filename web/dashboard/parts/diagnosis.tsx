/**
 * Shows the answers of `minicloud why`: the problems of the cluster, and the explanation of one object.
 */

import type { Explanation } from "../api/details";
import type { Problem } from "../api/types";
import { setParams, useParam } from "../hooks/browser";
import { usePoll } from "../hooks/poll";
import { PROBLEMS_SHOWN } from "../limits";
import { href, hrefOf, query } from "../logic/address";
import { command } from "../logic/plans";
import { plural } from "../logic/units";
import { Icon } from "./icon";
import { Failure } from "./page";
import { Prose } from "./text";

export function Problems({ problems }: { problems: readonly Problem[] }) {
  const isExpanded = useParam("problems") === "all";
  if (problems.length === 0) return null;

  return (
    <section class="problems" aria-label="Problems">
      {(isExpanded ? problems : problems.slice(0, PROBLEMS_SHOWN)).map(
        ({ severity, kind, subject, name, summary, advice }) => (
          <div key={`${kind} ${subject} ${name}`} class={`card finding tone-${severity}`}>
            <Icon name={severity} />
            <div>
              <p class="finding-summary">
                <span class="visually-hidden">{severity}: </span>
                <Prose text={summary} />
              </p>
              <p class="muted">
                <Prose text={advice} />
              </p>
            </div>
            <a class="button" href={hrefOf(subject, name) ?? href("")}>
              Open {subject === "cluster" ? "nodes" : name}
            </a>
          </div>
        ),
      )}
      {problems.length > PROBLEMS_SHOWN && (
        <button
          type="button"
          aria-expanded={isExpanded}
          onClick={() => setParams({ problems: isExpanded ? "" : "all" })}
        >
          {isExpanded ? "Show only the worst" : `Show all ${plural(problems.length, "problem")}`}
        </button>
      )}
    </section>
  );
}

export function Why({ subject, name }: { subject: string; name: string }) {
  const { data, error } = usePoll<Explanation[]>(`/v1/why${query({ name })}`);
  const explanation = data?.find((other) => other.subject === subject);
  if (explanation === undefined)
    return error ? <Failure error={error} /> : <p class="card finding muted">Asking the cluster…</p>;

  const { severity, sentences, advice, failed_task } = explanation;
  return (
    <section class={`card finding tone-${severity}`} aria-label="Explanation">
      <Icon name={severity} />
      <div>
        <p>
          <Prose text={sentences.join(" ")} />
        </p>
        {advice.map((text) => (
          <p key={text} class="finding-summary">
            <Prose text={text} />
          </p>
        ))}
        <p class="finding-source">
          <code>{command("why", name)}</code>
        </p>
      </div>
      {failed_task !== null && subject !== "task" && (
        <a class="button" href={href("tasks", failed_task)}>
          Open the failed task
        </a>
      )}
    </section>
  );
}
