//! Names the SQL that does not run, and what the job of 0.4 has done differently to this database.
//!
//! The job repairs none of the latter, because the user may have done so.

use crate::history::{History, TABLE};
use crate::layout::{Entry, Layout};

pub fn of(layout: &Layout, history: &History) -> Vec<String> {
    let of_0_4 = |path: &str| history.records.get(path).filter(|record| record.is_of_0_4);
    let mut warnings = Vec::new();

    for (path, reason) in &layout.left_out {
        warnings.push(format!("{path} does not run: {reason}"));
    }
    for path in layout.undos.iter().filter(|path| of_0_4(path).is_some()) {
        warnings.push(format!(
            "minicloud 0.4 has run {path}, which undoes a migration: check what the database lacks"
        ));
    }

    let mut previous: Option<(&str, &str)> = None;
    for entry in &layout.entries {
        let (path, Entry { migration, .. }) = (entry.path(), entry);
        let Some(record) = of_0_4(path) else {
            continue;
        };

        if migration.script.differed_in_0_4 {
            warnings.push(format!(
                "minicloud 0.4 has run the wrong parts of {path}: \
                 if the database lacks its changes, delete its row in {TABLE} to run it again"
            ));
        }
        if let Some((before, time)) = previous
            && order_in_0_4(path) < order_in_0_4(before)
            && record.applied_at.as_str() <= time
        {
            warnings.push(format!(
                "minicloud 0.4 has run {path} before {before}: check the data that both change"
            ));
        }
        previous = Some((path, &record.applied_at));
    }
    warnings
}

/// Only the first number in a name counted by its value.
fn order_in_0_4(name: &str) -> (&str, usize, &str, &str) {
    let is_digit = |character: char| character.is_ascii_digit();
    let (prefix, rest) = name.split_at(name.find(is_digit).unwrap_or(name.len()));
    let digits = &rest[..rest.len() - rest.trim_start_matches(is_digit).len()];
    let number = digits.trim_start_matches('0');
    (prefix, number.len(), number, name)
}
