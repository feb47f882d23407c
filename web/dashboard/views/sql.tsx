/**
 * The SQL console of a database. It only reads until the person switches that off, and the manager enforces this.
 */

import { useRef, useState } from "preact/hooks";
import type { SqlResult } from "../api/data";
import { asApiError, change } from "../api/request";
import { setParams } from "../hooks/browser";
import { useEdit } from "../hooks/edit";
import { printable, sentence } from "../logic/lines";
import { planSql } from "../logic/plans/settings";
import { describeResult, type Answer } from "../logic/sql";
import { Caution, SameCommand } from "../parts/access";
import { Check, LinesField } from "../parts/fields";
import { Card } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Prose } from "../parts/text";

const LIST_TABLES = "SELECT name, sql FROM sqlite_schema WHERE type = 'table'";

export function SqlConsole({ service }: { service: string }) {
  // The address holds neither value, so that no link can prepare a write.
  const [{ sql, isReadOnly }, bind] = useEdit({ sql: LIST_TABLES, isReadOnly: true });
  const [answer, setAnswer] = useState<Answer | "running" | { failure: string } | null>(null);
  const plan = planSql(service, sql, isReadOnly ? "read" : "write");
  // A write often ends between the two clicks of a double click, so it is not enough to wait for its answer.
  const written = useRef<string | null>(null);
  const isRepeated = () => !isReadOnly && written.current === sql.trim();

  function allowAgain(): void {
    written.current = null;
    setAnswer(null);
  }

  async function run(event: Event): Promise<void> {
    event.preventDefault();
    if (answer === "running" || "reason" in plan || isRepeated()) return;

    if (!isReadOnly) written.current = sql.trim();
    setAnswer("running");
    setParams({ page: "" });
    try {
      setAnswer({ ...((await change(plan)) as SqlResult), isWrite: !isReadOnly });
    } catch (caught) {
      const { message, isTemporary } = asApiError(caught);
      if (!isTemporary && !isReadOnly) written.current = null;

      const doubt = isTemporary && !isReadOnly ? " The statement may have run; check before you repeat it." : "";
      setAnswer({ failure: sentence(message) + doubt });
    }
  }

  function runByKeyboard(event: KeyboardEvent): void {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) void run(event);
  }

  const ended = answer === "running" ? null : answer;
  const result = ended !== null && "rows" in ended ? ended : null;
  return (
    <>
      <Card title="SQL console" tools={<Check label="Read only" {...bind("isReadOnly")} />}>
        <form class="card-body stack" onSubmit={run} onKeyDown={runByKeyboard}>
          <LinesField label="One statement" {...bind("sql")} />
          {!isReadOnly && (
            <Caution>The statement can change or delete the data of {service}. Only a restore can undo that.</Caution>
          )}
          <div class="tools">
            <button
              type="submit"
              class={isReadOnly ? "primary" : "primary danger"}
              aria-disabled={answer === "running" || "reason" in plan || isRepeated()}
            >
              {isReadOnly ? "Run" : "Run and write"}
            </button>
            {answer !== "running" && isRepeated() && (
              <button type="button" onClick={allowAgain}>
                Allow this write again
              </button>
            )}
            <small role="status">
              {answer === "running" ? "Running…" : result ? describeResult(result) : "or Ctrl+Enter"}
            </small>
          </div>
          {ended !== null && "failure" in ended && (
            <p class="failure" role="alert">
              <Prose text={ended.failure} />
            </p>
          )}
          <SameCommand plan={plan} needs="deployer" />
        </form>
      </Card>
      {result !== null && result.rows.length > 0 && <Rows {...result} />}
    </>
  );
}

function Rows({ columns, rows }: SqlResult) {
  const values = columns.map((title, index): Column<number> => ({
    title: printable(title),
    cell(row) {
      const value = rows[row]?.[index] ?? null;
      return value === null ? <i class="muted">NULL</i> : <code class="value">{printable(value)}</code>;
    },
  }));
  return (
    <Card title="Result">
      <PagedTable
        label="Result"
        columns={[{ title: "Row", cell: (row) => row + 1 }, ...values]}
        rows={[...rows.keys()]}
        keyOf={(row) => row}
        isWide
      />
    </Card>
  );
}
