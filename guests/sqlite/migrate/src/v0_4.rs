//! The functions of 0.4, which pass only a list of migrations. [`crate::apply::folder`] replaces both.

use std::path::Path;
use std::time::Duration;

use crate::client::Host;
use crate::folder::{self, Migration};
use crate::layout::{Entry, Layout};

/// Reads the migrations of a folder, in their order.
pub fn read(folder: &Path) -> Result<Vec<Migration>, String> {
    let entries = Layout::of(folder::files(folder)?)?.entries.into_iter();
    let checked = |entry: Entry| entry.objection.map_or(Ok(entry.migration), Err);
    entries.map(checked).collect()
}

/// Applies migrations in the given order. Gives up when it has made no progress for the time `wait`.
pub fn all(host: &mut impl Host, migrations: &[Migration], wait: Duration) -> Result<(), String> {
    let entry = |migration: &Migration| Entry::new(migration.clone(), Vec::new());
    let layout = Layout {
        entries: migrations.iter().map(entry).collect(),
        ..Layout::default()
    };
    crate::apply::layout(host, &layout, wait)
}
