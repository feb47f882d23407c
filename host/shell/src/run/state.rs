//! The variables, functions and options of a shell.
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use crate::commands::USUAL_MASK;
use crate::syntax::Command;

/// What a subshell gets a copy of.
#[derive(Clone, Default)]
pub(crate) struct State {
    pub variables: BTreeMap<String, String>,
    pub exported: BTreeSet<String>,
    pub functions: BTreeMap<String, Rc<Command>>,
    pub name: String,
    /// The file that `source` reads.
    pub source: Option<String>,
    /// When `SECONDS` was 0.
    pub started: Duration,
    pub arguments: Vec<String>,
    pub folder: String,
    /// The letters of `set`, and `p` for `pipefail`.
    pub options: BTreeSet<char>,
    pub is_bash: bool,
    /// The argument of `gosu` or `su`, such as `app` or `911:911`. Without it, the script runs as root.
    pub user: Option<String>,
    /// That of `umask`. A subshell without one inherits it.
    pub mask: Option<u32>,
    pub status: u8,
    pub exit_trap: Option<String>,
}

impl State {
    /// The state of a shell that has just started.
    pub(crate) fn of_process(mut env: BTreeMap<String, String>, folder: &str) -> State {
        env.insert("PWD".to_owned(), folder.to_owned());
        State {
            exported: env.keys().cloned().collect(),
            variables: env,
            name: "sh".to_owned(),
            folder: folder.to_owned(),
            ..State::default()
        }
    }

    pub(crate) fn env(&self) -> BTreeMap<String, String> {
        let mut env = self.variables.clone();
        env.retain(|name, _| self.exported.contains(name));
        env
    }

    pub(crate) fn mask(&self) -> u32 {
        self.mask.unwrap_or(USUAL_MASK)
    }

    pub(crate) fn has_option(&self, letter: char) -> bool {
        self.options.contains(&letter)
    }
}
