//! Applies the migrations that the database has not recorded yet.
//!
//! The transaction of a migration first inserts its record, whose name is unique. So if two jobs run at
//! once, or a response is lost, the second attempt fails before it has changed anything. After any
//! temporary failure, the job reads the records again.

use std::time::Duration;

use serde_json::json;

use crate::client::{Failure, Host, StepError, Stream, rows, statement};
use crate::folder::Migration;

const CREATE: &str = "CREATE TABLE IF NOT EXISTS minicloud_migrations (
  name TEXT PRIMARY KEY,
  sha256 TEXT NOT NULL,
  applied_at TEXT NOT NULL DEFAULT CURRENT_TIMESTAMP
) WITHOUT ROWID";
const SELECT: &str = "SELECT name, sha256 FROM minicloud_migrations";
const INSERT: &str = "INSERT INTO minicloud_migrations (name, sha256) VALUES (?, ?)";
const CHECK: &str = "SELECT \"table\", parent FROM pragma_foreign_key_check LIMIT 1";

const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Gives up when it has made no progress for the time `wait`.
pub fn all(host: &mut impl Host, migrations: &[Migration], wait: Duration) -> Result<(), String> {
    let mut applied = 0;
    let mut failing_since = None;

    loop {
        let applied_before = applied;
        let reason = match attempt(host, migrations, &mut applied) {
            Ok(()) => break,
            Err(Failure::Permanent(message)) => return Err(message),
            Err(Failure::Temporary(reason)) => reason,
        };

        if failing_since.is_none() || applied > applied_before {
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

    let written = migrations
        .iter()
        .filter(|one| !one.script.statements.is_empty());
    let before = written.count().saturating_sub(applied);
    host.log(&format!(
        "the database is up to date: {applied} applied, {before} already applied"
    ));
    Ok(())
}

fn attempt(
    host: &mut impl Host,
    migrations: &[Migration],
    applied: &mut usize,
) -> Result<(), Failure> {
    let mut pending = pending(host, migrations)?;

    while let Some(&migration) = pending.first() {
        let mut stream = Stream::new(host);
        let result = apply(&mut stream, migration);
        stream.close();

        if result? == Applied::Now {
            host.log(&format!("applied {}", migration.name));
            *applied += 1;
        } else {
            // The other job may have another version of the file.
            self::pending(host, migrations)?;
        }
        pending.remove(0);
    }
    Ok(())
}

/// Fails if a recorded migration has changed. One that the image lacks is fine: the image is older.
fn pending<'m>(host: &mut impl Host, all: &'m [Migration]) -> Result<Vec<&'m Migration>, Failure> {
    let mut stream = Stream::new(host);
    let steps = stream.batch(vec![statement(CREATE, &[]), statement(SELECT, &[])]);
    stream.close();
    let records = rows(&steps?.map_err(|error| failure("minicloud_migrations", error))?[1]);

    let mut pending = Vec::new();
    for migration in all {
        let Migration { name, sha256, .. } = migration;
        match records.iter().find(|record| record.first() == Some(name)) {
            // An editor saves a new file before it has content, and `compose watch` runs the job at once.
            None if migration.script.statements.is_empty() => {}
            None => pending.push(migration),
            Some(record) if record.get(1) == Some(sha256) => {}
            Some(_) => {
                return Err(Failure::Permanent(format!(
                    "{name} has changed since it was applied: restore it, and put the change in a new file"
                )));
            }
        }
    }
    Ok(pending)
}

#[derive(PartialEq, Eq)]
enum Applied {
    Now,
    ByOther,
}

fn apply(stream: &mut Stream<impl Host>, migration: &Migration) -> Result<Applied, Failure> {
    let Migration {
        name,
        sha256,
        script,
    } = migration;

    let foreign_keys = if script.rebuilds_tables { "OFF" } else { "ON" };
    let mut steps = vec![
        statement(&format!("PRAGMA foreign_keys = {foreign_keys}"), &[]),
        statement("BEGIN IMMEDIATE", &[]),
        statement(INSERT, &[name, sha256]),
    ];
    let first = steps.len();
    for one in &script.statements {
        steps.push(json!({"sql": one.sql, "want_rows": false}));
    }
    if script.rebuilds_tables {
        steps.push(statement(CHECK, &[]));
    }

    let results = match stream
        .batch(steps)
        .map_err(|failure| about(name, failure))?
    {
        Ok(results) => results,
        Err(error) if error.index + 1 == first && error.code.starts_with("SQLITE_CONSTRAINT") => {
            return Ok(Applied::ByOther);
        }
        Err(error) => {
            let index = error.index.checked_sub(first);
            return Err(match index.and_then(|index| script.statements.get(index)) {
                Some(failed) => failure(&format!("{name}:{}", failed.line), error),
                None => failure(name, error),
            });
        }
    };

    let violations = results.last().map(rows).unwrap_or_default();
    if let Some([table, parent]) = violations.first().map(Vec::as_slice) {
        return Err(Failure::Permanent(format!(
            "{name}: a row of {table} would refer to a missing row of {parent}: delete or correct it in the migration"
        )));
    }

    let committed = stream.batch(vec![statement("COMMIT", &[])]);
    committed
        .map_err(|failure| about(name, failure))?
        .map_err(|error| failure(name, error))?;
    Ok(Applied::Now)
}

fn failure(place: &str, error: StepError) -> Failure {
    match error.code.as_str() {
        "SQLITE_BUSY" | "STREAM_EXPIRED" | "OVERLOADED" => Failure::Temporary(error.message),
        _ => Failure::Permanent(format!("{place}: {}", error.message)),
    }
}

fn about(name: &str, failure: Failure) -> Failure {
    match failure {
        Failure::Permanent(message) => Failure::Permanent(format!("{name}: {message}")),
        temporary => temporary,
    }
}
