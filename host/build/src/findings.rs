//! What a user must know about a project: what stands in the way, and what differs from Docker.
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use minicloud_keys::Obstacle;

/// The setting with which a user skips a program, a package or a line, for messages.
pub(crate) const SKIP: &str = "'skip' in x-minicloud, or --skip";
/// So many names are shown in one note.
const NAMES_MAX: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Each is one line with its remedy.
    pub obstacles: Vec<String>,
    /// What nothing has looked at, and why.
    pub unchecked: Vec<String>,
    notes: Vec<String>,
    /// Notes that end with a list of names.
    lists: BTreeMap<&'static str, BTreeSet<String>>,
}

impl Findings {
    pub fn obstacle(&mut self, text: impl Into<String>) {
        add(&mut self.obstacles, text.into());
    }

    /// Adds an obstacle in the settings of another tool, unless the user has accepted it. `at` is its place.
    pub fn refuse(&mut self, at: &str, obstacle: &Obstacle, skip: &[String]) {
        if !obstacle.is_skipped(skip) {
            self.obstacle(format!("{at}: {obstacle}"));
        }
    }

    pub fn note(&mut self, text: impl Into<String>) {
        add(&mut self.notes, text.into());
    }

    pub fn extend(&mut self, other: &Findings) {
        other.obstacles.iter().for_each(|it| self.obstacle(it));
        other
            .unchecked
            .iter()
            .for_each(|it| add(&mut self.unchecked, it.clone()));
        other.notes().into_iter().for_each(|it| self.note(it));
    }

    pub(crate) fn list(&mut self, heading: &'static str, name: &str) {
        self.lists
            .entry(heading)
            .or_default()
            .insert(name.to_owned());
    }

    pub fn notes(&self) -> Vec<String> {
        let lists = self.lists.iter().map(|(heading, names)| {
            let shown = Vec::from_iter(names.iter().take(NAMES_MAX).map(String::as_str)).join(", ");
            match names.len().saturating_sub(NAMES_MAX) {
                0 => format!("{heading}: {shown}"),
                more => format!("{heading}: {shown} and {more} more"),
            }
        });
        self.notes.iter().cloned().chain(lists).collect()
    }

    /// Fails with all obstacles.
    pub fn check(&self) -> anyhow::Result<()> {
        match &self.obstacles[..] {
            [] => Ok(()),
            [only] => anyhow::bail!("{only}"),
            all => Err(Obstacles(all.to_vec()).into()),
        }
    }
}

/// An error with several obstacles. A terminal shows them below its heading.
#[derive(Debug)]
pub struct Obstacles(pub Vec<String>);

impl Obstacles {
    /// The end of the error's text.
    pub fn in_one_line(&self) -> String {
        self.0.join(" | ")
    }
}

impl fmt::Display for Obstacles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} obstacles: {}", self.0.len(), self.in_one_line())
    }
}

impl std::error::Error for Obstacles {}

fn add(lines: &mut Vec<String>, line: String) {
    if !lines.contains(&line) {
        lines.push(line);
    }
}
