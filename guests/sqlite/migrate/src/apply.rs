//! Applies the migrations that the database does not have yet.
//!
//! The transaction of a migration first inserts its record, whose name is unique. So if two jobs run at
//! once, or a response is lost, the second attempt fails before it has changed anything. After any
//! temporary failure, the job reads the records again.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use serde_json::json;

use crate::client::{Failure, Host, Stream, rows, statement};
use crate::history::{self, History};
use crate::layout::{Layout, Tool};
use crate::plan::{Plan, Step};
use crate::script::{Script, Statement};

const ORPHANS: &str =
    "SELECT \"table\", parent, count(*) FROM pragma_foreign_key_check GROUP BY 1, 2";

const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// One request has at most so many statements, and no more bytes of them unless it has only one.
const BATCH_STATEMENTS_MAX: usize = 1000;
const BATCH_BYTES_MAX: usize = 1 << 20;

/// What the job has done over all its attempts.
#[derive(Default)]
struct Progress {
    applied: usize,
    /// The number of files that the database has in the end.
    total: usize,
    has_warned: bool,
}

#[derive(PartialEq, Eq)]
enum Applied {
    Now,
    ByOther,
}

/// Applies the migrations in a folder. Gives up when it has made no progress for the time `wait`.
pub fn folder(host: &mut impl Host, path: &Path, wait: Duration) -> Result<(), String> {
    layout(host, &Layout::of(crate::folder::files(path)?)?, wait)
}

/// Runs every file of a folder, to scrub the data of a preview. The history of the migrations stays as it is.
pub fn scrub(host: &mut impl Host, path: &Path) -> Result<(), String> {
    scrub_layout(host, &Layout::of(crate::folder::files(path)?)?)
}

/// Nothing is repeated: the cluster starts the job again, or closes the preview.
pub(crate) fn scrub_layout(host: &mut impl Host, layout: &Layout) -> Result<(), String> {
    if let Some((path, reason)) = layout
        .left_out
        .iter()
        .find(|(path, _)| path.ends_with(".sql"))
    {
        return Err(format!(
            "{path} would not run, because {reason}: rename or remove it"
        ));
    }
    if let Some(path) = layout.undos.first() {
        return Err(format!(
            "{path} has the name of a file that undoes a migration: rename it"
        ));
    }

    for entry in &layout.entries {
        if let Some(objection) = &entry.objection {
            return Err(objection.clone());
        }

        let step = Step {
            entry,
            skipped: 0,
            replaces: None,
        };
        let mut stream = Stream::new(host);
        let result = apply(&mut stream, &step, layout.tool, Vec::new());
        stream.close();
        result.map_err(|(Failure::Permanent(reason) | Failure::Temporary(reason))| reason)?;
        host.log(&format!("applied {}", entry.path()));
    }
    Ok(())
}

pub(crate) fn layout(host: &mut impl Host, layout: &Layout, wait: Duration) -> Result<(), String> {
    let mut progress = Progress::default();
    let mut failing_since = None;

    loop {
        let applied_before = progress.applied;
        let reason = match attempt(host, layout, &mut progress) {
            Ok(Applied::Now) => break,
            // The other job may have another version of the file.
            Ok(Applied::ByOther) => continue,
            Err(Failure::Permanent(message)) => return Err(message),
            Err(Failure::Temporary(reason)) => reason,
        };

        if failing_since.is_none() || progress.applied > applied_before {
            host.log(&format!("waiting for the database: {reason}"));
            failing_since = Some(host.now());
        }
        if failing_since.is_some_and(|since| host.now() >= since + wait) {
            return Err(format!(
                "the database has not been available for {} s ({reason}): check DATABASE_URL and its service",
                wait.as_secs()
            ));
        }
        host.sleep(RETRY_PAUSE);
    }

    let (applied, before) = (
        progress.applied,
        progress.total.saturating_sub(progress.applied),
    );
    host.log(&format!(
        "the database is up to date: {applied} applied, {before} already applied"
    ));
    Ok(())
}

fn attempt(
    host: &mut impl Host,
    layout: &Layout,
    progress: &mut Progress,
) -> Result<Applied, Failure> {
    let history = History::read(host)?;
    let plan = Plan::new(layout, &history).map_err(Failure::Permanent)?;
    progress.total = plan.applied + plan.steps.len();
    if !std::mem::replace(&mut progress.has_warned, true) {
        for warning in &plan.warnings {
            host.log(&format!("warning: {warning}"));
        }
    }

    if !plan.adopted.is_empty() || !plan.steps.is_empty() {
        history.prepare(host)?;
    }
    if !plan.adopted.is_empty() {
        let mut statements = vec![statement("BEGIN IMMEDIATE", &[])];
        for (entry, tool) in &plan.adopted {
            statements.push(history::adopt(&entry.migration, tool));
        }
        statements.push(statement("COMMIT", &[]));
        Stream::new(host).once(history::TABLE, statements)?;
    }

    for step in &plan.steps {
        let (name, script) = (step.entry.path(), &step.entry.migration.script);
        let mut records =
            Vec::from_iter(step.replaces.iter().map(|old| history::forget(name, old)));
        records.push(history::record(&step.entry.migration));

        let mut stream = Stream::new(host);
        let result = apply(&mut stream, step, layout.tool, records);
        stream.close();
        if result? == Applied::ByOther {
            return Ok(Applied::ByOther);
        }

        host.log(&format!("applied {name}"));
        progress.applied += 1;
        if script.vacuums
            && let Err(Failure::Permanent(reason) | Failure::Temporary(reason)) =
                Stream::new(host).once("VACUUM", vec![statement("VACUUM", &[])])
        {
            host.log(&format!("warning: {name} has not freed space: {reason}"));
        }
    }
    Ok(Applied::Now)
}

/// `records` are the first statements of the transaction.
fn apply(
    stream: &mut Stream<impl Host>,
    step: &Step,
    tool: Tool,
    records: Vec<serde_json::Value>,
) -> Result<Applied, Failure> {
    let migration = &step.entry.migration;
    let (name, script) = (&migration.name, &migration.script);
    let has_foreign_keys = has_foreign_keys(script, tool);

    let mut opening = vec![
        statement(&format!("PRAGMA foreign_keys = {has_foreign_keys}"), &[]),
        statement("BEGIN IMMEDIATE", &[]),
    ];
    opening.extend(records);
    match stream.batch(opening).map_err(about(name))? {
        Ok(_) => {}
        Err(error) if error.code.starts_with("SQLITE_CONSTRAINT") => return Ok(Applied::ByOther),
        Err(error) => return Err(error.at(name)),
    }

    let mut rest = &script.statements[step.skipped..];
    while !rest.is_empty() {
        let batch;
        (batch, rest) = rest.split_at(batch_length(rest));
        let steps = batch
            .iter()
            .map(|one| json!({"sql": one.sql, "want_rows": false}));
        if let Err(error) = stream.batch(steps.collect()).map_err(about(name))? {
            let place = format!("{name}:{}", batch[error.index].line);
            return Err(error.at(&place));
        }
    }
    if !has_foreign_keys && script.changes_rows {
        check_references(stream, name)?;
    }

    let committed = stream.batch(vec![statement("COMMIT", &[])]);
    committed
        .map_err(about(name))?
        .map_err(|error| error.at(name))?;
    Ok(Applied::Now)
}

/// Most tools keep SQLite's default, with which no statement deletes the rows of another table.
fn has_foreign_keys(script: &Script, tool: Tool) -> bool {
    let has_marker = script.style.is_some() || !script.revisions.is_empty();
    let is_tool_with_keys = matches!(tool, Tool::Plain | Tool::Prisma) && !has_marker;
    let is_default = is_tool_with_keys && !script.can_cascade_by_accident;
    !script.rebuilds_tables && (script.asks_for_foreign_keys || is_default)
}

fn batch_length(statements: &[Statement]) -> usize {
    let mut bytes = 0;
    let fitting = statements
        .iter()
        .take(BATCH_STATEMENTS_MAX)
        .take_while(|one| {
            bytes += one.sql.len();
            bytes <= BATCH_BYTES_MAX
        });
    fitting.count().max(1)
}

/// Fails if the open transaction has added rows that refer to missing ones. A database that was used
/// without foreign keys can have such rows already.
fn check_references(stream: &mut Stream<impl Host>, name: &str) -> Result<(), Failure> {
    let counts = |result: &serde_json::Value| {
        let rows = rows(result).into_iter().flat_map(<[String; 3]>::try_from);
        let count =
            |[table, parent, count]: [String; 3]| ((table, parent), count.parse().unwrap_or(1));
        rows.map(count).collect::<BTreeMap<_, u64>>()
    };
    let query = || vec![statement(ORPHANS, &[])];

    let after = stream.batch(query()).map_err(about(name))?;
    let after = counts(&after.map_err(|error| error.at(name))?[0]);
    if after.is_empty() {
        return Ok(());
    }
    let before = counts(&stream.other().once(name, query())?[0]);

    // The sums decide, because a table can have got another name.
    let has_more = after.values().sum::<u64>() > before.values().sum::<u64>();
    match after
        .iter()
        .find(|(key, count)| before.get(*key) < Some(*count))
    {
        Some(((table, parent), _)) if has_more => Err(Failure::Permanent(format!(
            "{name}: a row of {table} would refer to a missing row of {parent}: delete or correct it in the migration"
        ))),
        _ => Ok(()),
    }
}

fn about(name: &str) -> impl Fn(Failure) -> Failure {
    move |failure| match failure {
        Failure::Permanent(message) => Failure::Permanent(format!("{name}: {message}")),
        temporary => temporary,
    }
}
