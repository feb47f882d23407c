//! The environment variables, as a value that tests can replace.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub(super) struct Environment(BTreeMap<String, String>);

impl Environment {
    /// Ignores empty variables, and the CR that a script with Windows line ends leaves in a value.
    pub(super) fn new(variables: impl IntoIterator<Item = (String, String)>) -> Environment {
        let mut kept = BTreeMap::new();
        for (name, value) in variables {
            let value = value.trim_matches(['\u{feff}', '\r', '\n']);
            if !value.is_empty() {
                kept.insert(name, value.to_owned());
            }
        }
        Environment(kept)
    }

    pub(super) fn of_process() -> Environment {
        Environment::new(std::env::vars_os().filter_map(|(name, value)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        }))
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The variables whose names begin with `AWS_`.
    pub(super) fn of_aws(&self) -> impl Iterator<Item = (&String, &String)> {
        self.0.iter().filter(|(name, _)| name.starts_with("AWS_"))
    }

    /// Replaces `~` at the start of a path with the home directory.
    pub(super) fn expand(&self, path: &str) -> PathBuf {
        match (path.strip_prefix("~/"), self.get("HOME")) {
            (Some(rest), Some(home)) => Path::new(home).join(rest),
            _ => path.into(),
        }
    }
}
