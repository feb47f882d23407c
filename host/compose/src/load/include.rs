//! `include`: adds whole compose files, each with its own variables and relative paths.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::{Loader, Merged};
use crate::files::normal;
use crate::limits::{Budget, NESTING_MAX, Size};
use crate::merge::{merge, remove_reset};
use crate::paths::set_build_contexts;
use crate::place::{Error, Result};
use crate::suggest::hint;
use crate::tree::{Kind, Node};

pub(crate) const KEYS: [&str; 3] = ["path", "project_directory", "env_file"];

impl Loader<'_> {
    /// Replaces `include` in the file `root` with the content of the files that it names.
    ///
    /// `root` overrides what it includes, and an earlier entry overrides a later one.
    pub(super) fn include(
        &mut self,
        mut root: Node,
        folder: &Path,
        env: &BTreeMap<String, String>,
        stack: &mut Vec<PathBuf>,
    ) -> Result<Node> {
        let Some(include) = root.as_map_mut().and_then(|map| map.remove("include")) else {
            return Ok(root);
        };
        let entries = match include.value.kind {
            Kind::List(list) => list,
            _ if include.value.is_null() => Vec::new(),
            _ => {
                return Err(Error::at(
                    &include.value.at,
                    format!(
                        "expected a list of files in include, found {}",
                        include.value.describe()
                    ),
                ));
            }
        };

        let mut trees = Vec::new();
        for entry in &entries {
            trees.push(self.included(entry, folder, env, stack)?);
        }
        match merge_all(trees)? {
            Some(included) => merge(included, root, &mut Vec::new()),
            None => Ok(root),
        }
    }

    /// Loads and merges the files of one entry of `include`. `own_folder` is the folder of the
    /// project that contains the entry.
    fn included(
        &mut self,
        entry: &Node,
        own_folder: &Path,
        env: &BTreeMap<String, String>,
        stack: &mut Vec<PathBuf>,
    ) -> Result<Node> {
        if let Some(map) = entry.as_map() {
            for entry in &map.entries {
                if !KEYS.contains(&entry.key.as_str()) {
                    let hint = hint(&entry.key, KEYS);
                    return Err(Error::at(
                        &entry.key_at,
                        format!("unknown key '{}' in include{hint}", entry.key),
                    ));
                }
            }
        }

        // Each path gets a copy of the folder.
        let copied = Size::of(entry)
            .values
            .saturating_mul(own_folder.as_os_str().len());
        self.budget.charge_at(Size::text(copied), &entry.at)?;

        let absolute = |path: &str| normal(&own_folder.join(path));
        let no_path = || {
            Error::at(
                &entry.at,
                "missing path in include: set it to a compose file",
            )
        };

        let paths = if entry.as_text().is_some() {
            texts(Some(entry))
        } else {
            texts(entry.get("path"))
        };
        let paths: Vec<PathBuf> = paths.into_iter().map(absolute).collect();
        let first = paths.first().ok_or_else(no_path)?;

        let folder = match entry.get("project_directory").and_then(Node::as_text) {
            Some(folder) => absolute(folder),
            None => first.parent().unwrap_or(own_folder).to_owned(),
        };

        let env_files = texts(entry.get("env_file"));
        let env_files: Vec<PathBuf> = env_files.into_iter().map(absolute).collect();
        let env = self
            .environment(env, &env_files, &folder)
            .map_err(|error| error.or_at(&entry.at))?;

        let mut merged = Merged::default();
        for path in &paths {
            if stack.contains(path) {
                return Err(Error::at(
                    &entry.at,
                    format!(
                        "{} includes itself, directly or through other files: remove one 'include' of the cycle",
                        self.shown(path)
                    ),
                ));
            }
            if stack.len() >= NESTING_MAX {
                return Err(Error::at(
                    &entry.at,
                    format!("'include' is nested more than {NESTING_MAX} levels deep"),
                ));
            }

            self.other_documents(path)
                .and_then(|documents| {
                    self.add_file(&mut merged, path, documents, &folder, &env, stack)
                })
                .map_err(|error| error.or_at(&entry.at))?;
        }

        let mut root = merged.tree.ok_or_else(no_path)?;
        self.finish(&mut root, &folder, &env)?;
        Ok(root)
    }

    /// Resolves everything that depends on the folder and the variables of an included project.
    fn finish(
        &mut self,
        root: &mut Node,
        folder: &Path,
        env: &BTreeMap<String, String>,
    ) -> Result<()> {
        remove_reset(root);
        set_build_contexts(root, folder, &self.budget)?;

        root.try_visit(&["services", "*", "environment"], &mut |variables| {
            set_missing_values(variables, env, &self.budget)
        })?;
        for section in ["secrets", "configs"] {
            root.try_visit(&[section, "*", "environment"], &mut |name| {
                if let Some(value) = name.as_text().and_then(|name| env.get(name)) {
                    self.budget.charge_at(Size::text(value.len()), &name.at)?;
                    let known = self.included_values.entry(name.at.clone());
                    known.or_insert_with(|| value.clone());
                }
                Ok(())
            })?;
        }

        // An included file does not set the name, version or extensions of the project.
        if let Some(map) = root.as_map_mut() {
            map.entries.retain(|entry| {
                entry.key != "name" && entry.key != "version" && !entry.key.starts_with("x-")
            });
        }
        Ok(())
    }
}

/// Merges trees of which an earlier one overrides a later one.
///
/// It merges halves, because a merge takes time in proportion to both trees.
fn merge_all(mut trees: Vec<Node>) -> Result<Option<Node>> {
    if trees.len() < 2 {
        return Ok(trees.pop());
    }

    let later = trees.split_off(trees.len() / 2);
    match (merge_all(trees)?, merge_all(later)?) {
        (Some(over), Some(base)) => merge(base, over, &mut Vec::new()).map(Some),
        (earlier, later) => Ok(earlier.or(later)),
    }
}

/// Gives the variables that have only a name their value in `env`.
fn set_missing_values(
    variables: &mut Node,
    env: &BTreeMap<String, String>,
    budget: &Budget,
) -> Result<()> {
    match &mut variables.kind {
        Kind::List(list) => {
            for item in list {
                if let Some((name, value)) = item.as_text().and_then(|name| env.get_key_value(name))
                {
                    budget.charge_at(Size::text(value.len()), &item.at)?;
                    *item = Node::text(format!("{name}={value}"), &item.at);
                }
            }
        }
        Kind::Map(map) => {
            for entry in &mut map.entries {
                if entry.value.is_null()
                    && let Some(value) = env.get(&entry.key)
                {
                    budget.charge_at(Size::text(value.len()), &entry.key_at)?;
                    entry.value = Node::text(value, &entry.value.at);
                }
            }
        }
        Kind::Scalar(_) => {}
    }
    Ok(())
}

/// The strings of a node that is a string or a list of strings.
pub(super) fn texts(node: Option<&Node>) -> Vec<&str> {
    match node.map(|node| &node.kind) {
        Some(Kind::List(list)) => list.iter().filter_map(Node::as_text).collect(),
        Some(_) => node.and_then(Node::as_text).into_iter().collect(),
        None => Vec::new(),
    }
}
