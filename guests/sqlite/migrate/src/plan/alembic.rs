//! The output of `alembic upgrade --sql`. Its statements keep Alembic's table up to date, so that table says
//! how much of a file the database has. People generate the file again for each new revision.

use std::collections::BTreeSet;

use crate::history::History;
use crate::layout::{Entry, Layout};
use crate::script::Revision;
use crate::tools::Ledger;

/// Returns how many statements of the file the database has, or `None` if it has all of them.
pub fn progress(
    entry: &Entry,
    layout: &Layout,
    history: &History,
) -> Result<Option<usize>, String> {
    let (path, own) = (entry.path(), &entry.migration.script.revisions);
    let heads = history.ledgers.iter().find_map(Ledger::heads);
    let scripts = layout.entries.iter().map(|entry| &entry.migration.script);
    let all = Vec::from_iter(scripts.flat_map(|script| &script.revisions));

    let is_known = |id: &str| {
        let names = |step: &&Revision| step.id == id || step.parents.iter().any(|one| one == id);
        all.iter().any(names)
    };
    if let Some(head) = heads.iter().flatten().find(|head| !is_known(head)) {
        // The job has applied a newer version of this file.
        if history.records.contains_key(path) {
            return Ok(None);
        }
        return Err(format!(
            "the database is at Alembic's revision {head}, which {path} does not know: \
             generate the file again"
        ));
    }

    let (mut applied, mut next) = (BTreeSet::new(), heads.clone().unwrap_or_default());
    while let Some(id) = next.pop() {
        if applied.insert(id) {
            let steps = all.iter().filter(|step| step.id == id);
            next.extend(steps.flat_map(|step| &step.parents).map(String::as_str));
        }
    }

    let is_applied = |step: &Revision| applied.contains(step.id.as_str());
    let (_, rest) = own.split_at(own.iter().take_while(|step| is_applied(step)).count());
    let Some(first) = rest.first() else {
        return Ok(None);
    };

    // The earlier files run first. Each revision needs its parents, and must not run twice.
    let earlier = all.iter().take_while(|step| !std::ptr::eq(**step, first));
    let earlier = BTreeSet::from_iter(earlier.map(|step| step.id.as_str()));
    let is_there = |id: &String| applied.contains(id.as_str()) || earlier.contains(id.as_str());
    if !first.parents.iter().all(is_there) || rest.iter().any(|step| is_there(&step.id)) {
        return Err(format!(
            "{path} does not continue from the revision of the database and of the files before it: \
             generate it with 'alembic upgrade REVISION:head --sql'"
        ));
    }

    // What precedes the first revision creates Alembic's table.
    Ok(Some(if heads.is_some() { first.start } else { 0 }))
}
