//! A pattern such as `*.md` in a `.dockerignore` matches only at the top, but people often mean every depth, as in a
//! `.gitignore`. A site would then publish a file that may be private, so the user decides about it.
use std::path::Path;

use anyhow::bail;
use ignore::gitignore::{Gitignore, GitignoreBuilder};
use minicloud_node_base::text_file;

use crate::dockerignore::{Dockerignore, FILE, Rule};
use crate::folder::Files;

/// Fails if the rules of Git would leave out one of `files`, unless an exception in `list` clearly means it.
pub(super) fn check(site: &Path, list: &Dockerignore, files: &Files) -> anyhow::Result<()> {
    let list_path = site.join(FILE);
    let Ok(text) = text_file::read(&list_path) else {
        return Ok(());
    };
    let whole = as_gitignore(text.lines());
    let mut exclusions = Vec::new();
    for line in text.lines() {
        let rule = Rule::parse(line)?.filter(|rule| !rule.is_exception);
        exclusions.extend(rule.map(|rule| (rule, as_gitignore([line]))));
    }

    let mut doubtful = Vec::new();
    for path in files.keys().map(Path::new) {
        if !left_out(&whole, path) || list.asks_for(path) {
            continue;
        }

        // In `*` and `!css`, the exception is at least as exact as the exclusion, and so overrides it on purpose.
        let exception = list.exceptions().filter_map(|rule| rule.depth(path)).max();
        let is_overridden = |rule: &Rule| rule.depth(path).is_some_and(|at| Some(at) <= exception);
        let mut rules = exclusions.iter();
        let cause = rules.find(|(rule, old)| left_out(old, path) && !is_overridden(rule));
        doubtful.extend(cause.map(|(rule, _)| (path, &rule.pattern)));
    }

    let Some((path, pattern)) = doubtful.first() else {
        return Ok(());
    };
    let more = match doubtful.len() - 1 {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let path = path.display();
    let advice = match pattern.contains(['/', '{', '!']) {
        true => format!("add '{path}' to keep it out, or '!{path}' to publish it"),
        false => format!("write '**/{pattern}' to keep it out, or '/{pattern}' to publish it"),
    };
    bail!(
        "{}: '{pattern}' looks as if it leaves out {path}{more}, but Docker's rules would publish it: {advice}",
        list_path.display()
    )
}

fn as_gitignore<'a>(lines: impl IntoIterator<Item = &'a str>) -> Gitignore {
    let mut builder = GitignoreBuilder::new("");
    for line in lines {
        builder.add_line(None, line.trim_start_matches("./")).ok();
    }
    builder.build().unwrap_or_else(|_| Gitignore::empty())
}

fn left_out(patterns: &Gitignore, file: &Path) -> bool {
    let mut paths = file.ancestors().filter(|path| *path != Path::new(""));
    paths.any(|path| patterns.matched(path, path != file).is_ignore())
}
