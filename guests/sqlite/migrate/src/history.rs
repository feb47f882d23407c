//! Reads what a database has recorded about its migrations, and adds to the job's own table.
//!
//! The job of 0.4 can use the table too. It leaves `applied_by` empty.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::client::{Failure, Host, Stream, rows, statement};
use crate::folder::Migration;
use crate::tools::{Ledger, TABLES};

pub const TABLE: &str = "minicloud_migrations";

const CREATE: &str = "CREATE TABLE IF NOT EXISTS minicloud_migrations (
  name TEXT PRIMARY KEY,
  sha256 TEXT NOT NULL,
  applied_at TEXT NOT NULL DEFAULT CURRENT_TIMESTAMP
) WITHOUT ROWID";
const EXTEND: &str = "ALTER TABLE minicloud_migrations ADD COLUMN applied_by TEXT";
const INTO: &str = "INTO minicloud_migrations (name, sha256, applied_by) VALUES (?, ?, ?)";
const DELETE: &str = "DELETE FROM minicloud_migrations WHERE name = ? AND sha256 = ?";

#[derive(Default)]
pub struct History {
    /// By the path of the file.
    pub records: BTreeMap<String, Record>,
    pub ledgers: Vec<Ledger>,
    has_current_table: bool,
}

pub struct Record {
    pub sha256: String,
}

impl History {
    /// Changes nothing.
    pub fn read(host: &mut impl Host) -> Result<Self, Failure> {
        let place = "the history of migrations";
        let names = Vec::from_iter(TABLES.iter().map(|table| table.name)).join("', '");
        let find = format!(
            "SELECT lower(t.name), lower(c.name) FROM sqlite_schema t, pragma_table_info(t.name) c \
             WHERE t.type = 'table' AND lower(t.name) IN ('{TABLE}', '{names}')"
        );
        let columns = rows(&Stream::new(host).once(place, vec![statement(&find, &[])])?[0]);
        let has = |table: &str, column: &str| columns.iter().any(|row| *row == [table, column]);

        let has_current_table = has(TABLE, "applied_by");
        let own = match has(TABLE, "name") {
            false => "SELECT 1 WHERE 0".to_owned(),
            true => format!("SELECT name, sha256 FROM {TABLE}"),
        };

        let mut tables = Vec::from_iter(&TABLES);
        tables.retain(|table| table.columns.split(' ').all(|one| has(table.name, one)));
        tables.dedup_by_key(|table| table.name);
        let mut queries = vec![statement(&own, &[])];
        queries.extend(tables.iter().map(|table| statement(table.query, &[])));
        let results = Stream::new(host).once(place, queries)?;

        let mut history = Self {
            has_current_table,
            ..Self::default()
        };
        for row in rows(&results[0]) {
            if let Ok([name, sha256]) = <[String; 2]>::try_from(row) {
                history.records.insert(name, Record { sha256 });
            }
        }
        for (table, result) in tables.into_iter().zip(&results[1..]) {
            history.ledgers.push(Ledger::new(table, rows(result)));
        }
        Ok(history)
    }

    /// Must precede the first record.
    pub fn prepare(&self, host: &mut impl Host) -> Result<(), Failure> {
        if self.has_current_table {
            return Ok(());
        }

        let statements = vec![statement(CREATE, &[]), statement(EXTEND, &[])];
        match Stream::new(host).once(TABLE, statements) {
            // Another job was faster.
            Err(Failure::Permanent(message)) if message.contains("duplicate column") => Ok(()),
            result => result.map(drop),
        }
    }
}

/// The statement that records a migration. It fails if the name has a record.
pub fn record(migration: &Migration) -> Value {
    let values: [&str; 3] = [&migration.name, &migration.sha256, "minicloud"];
    statement(&format!("INSERT {INTO}"), &values)
}

/// The statement that records a migration that `by` has applied.
pub fn adopt(migration: &Migration, by: &str) -> Value {
    let values: [&str; 3] = [&migration.name, &migration.sha256, by];
    statement(&format!("INSERT OR IGNORE {INTO}"), &values)
}

/// The statement that removes a record, unless another job has replaced it.
pub fn forget(name: &str, sha256: &str) -> Value {
    statement(DELETE, &[name, sha256])
}
