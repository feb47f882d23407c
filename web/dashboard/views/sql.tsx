/**
 * The SQL console of a database. It only reads until the person switches that off, and the manager enforces this.
 */

import { useState } from "preact/hooks";
import type { SqlResult } from "../api/data";
import { asApiError, change } from "../api/request";
import { setParams } from "../hooks/browser";
import { useEdit } from "../hooks/edit";
import { printable, sentence } from "../logic/lines";
import { planSql } from "../logic/plans/settings";
import { count, plural } from "../logic/units";
import { Caution, SameCommand } from "../parts/access";
import { Check, LinesField } from "../parts/fields";
import { Card } from "../parts/page";
import { PagedTable, type Column } from "../parts/table";
import { Prose } from "../parts/text";

const LIST_TABLES = "SELECT name, sql FROM sqlite_schema WHERE type = 'table'";

export function SqlConsole({ service }: { service: string }) {
  // The address holds neither value, so that no link can prepare a write.
  const [{ sql, isReadOnly }, bind] = useEdit({ sql: LIST_TABLES, isReadOnly: true });
  const [answer, setAnswer] = useState<SqlResult | "running" | { failure: string } | null>(null);
  const plan = planSql(service, sql, isReadOnly ? "read" : "write");

  async function run(event: Event): Promise<void> {
    event.preventDefault();
    if (answer === "running" || "reason" in plan) return;

    setAnswer("running");
    setParams({ page: "" });
    try {
      setAnswer((await change(plan)) as SqlResult);
    } catch (caught) {
      const { message, isTemporary } = asApiError(caught);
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
              aria-disabled={answer === "running" || "reason" in plan}
            >
              {isReadOnly ? "Run" : "Run and write"}
            </button>
            <small role="status">
              {answer === "running" ? "Running…" : result ? summary(result) : "or Ctrl+Enter"}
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

function summary({ columns, rows, is_cut, changed_rows }: SqlResult): string {
  if (columns.length === 0) return `Done: ${plural(changed_rows, "row")} changed.`;
  if (is_cut) return `The first ${count(rows.length)} rows. The command prints all.`;
  return `${plural(rows.length, "row")}${changed_rows > 0 ? `, ${count(changed_rows)} changed` : ""}.`;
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
