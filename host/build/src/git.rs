//! What Git says about the files of a project.
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use ignore::WalkBuilder;

/// Which ignore files apply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rules {
    All,
    /// Only those in the folder and below it.
    Own,
}

/// The files below a folder that Git tracks, by their paths in it. Without Git or a repository, there are none.
pub(crate) fn tracked(folder: &Path) -> BTreeSet<String> {
    let mut git = Command::new("git");
    git.args(["-c", "core.fsmonitor=false", "ls-files", "-z"]);
    let listed = git.current_dir(folder).stdin(Stdio::null()).output();
    let names = listed.map(|ran| ran.stdout).unwrap_or_default();

    let names = String::from_utf8_lossy(&names);
    names.split_terminator('\0').map(str::to_owned).collect()
}

/// What Git does not ignore below a folder, by its paths in that folder.
pub(crate) fn not_ignored(folder: &Path, rules: Rules) -> anyhow::Result<BTreeSet<String>> {
    let mut walk = WalkBuilder::new(folder);
    walk.hidden(false).ignore(false).require_git(false);
    walk.parents(rules == Rules::All)
        .git_global(rules == Rules::All);
    walk.filter_entry(|entry| entry.file_name() != ".git");

    let mut names = tracked(folder);
    for entry in walk.build() {
        let entry = entry.context("cannot find out what Git ignores")?;
        if let Some(error) = entry.error() {
            bail!("cannot find out what Git ignores: {error}; correct that file");
        }
        if let Ok(name) = entry.path().strip_prefix(folder) {
            names.insert(name.to_string_lossy().into_owned());
        }
    }
    Ok(names)
}
