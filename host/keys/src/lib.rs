//! Decides what happens to a key in the settings of another tool, such as Compose, nginx or Gunicorn.
//!
//! Every reader of such settings has a [`Table`], and fails closed: a key is honoured, or is harmless for a stated
//! reason. Any other key is an [`Obstacle`], which the user can accept by its name, such as `nginx:auth_basic`.
//!
//! A table is a text file with the extension `.keys`, so that the adapters for Python and Ruby can read it too:
//!
//! ```text
//! # A comment.
//! [honoured]
//! bind workers
//! [harmless] each node stores the output of its tasks
//! errorlog log-*
//! [refused] let a route provide TLS
//! certfile keyfile
//! ```
//!
//! A heading has the reason or the remedy for the keys below it. A `*` at the end of a key matches any rest. The first
//! match decides. Listing a key as refused only adds the remedy: a key that is not listed is refused too.
use std::fmt;

/// The variable that tells a task which obstacles the user has accepted. Commas separate their names.
pub const SKIP_VARIABLE: &str = "MINICLOUD_SKIP";

/// The keys of one tool.
#[derive(Clone, Copy, Debug)]
pub struct Table {
    /// The name of the tool in lower case. It begins the name of each obstacle.
    tool: &'static str,
    text: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The reader does what the tool would do, or refuses the value.
    Honoured,
    /// Leaving the key out changes no result, no data and nobody's access, for this reason.
    Harmless(&'static str),
    /// With the remedy.
    Refused(&'static str),
    Unknown,
}

/// A key or a value that minicloud cannot honour.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// `TOOL:KEY`
    name: String,
    /// What is wrong, and what to do.
    problem: String,
}

impl Table {
    pub const fn new(tool: &'static str, text: &'static str) -> Table {
        Table { tool, text }
    }

    pub fn verdict(&self, key: &str) -> Verdict {
        let matches = |listed: &str| match listed.strip_suffix('*') {
            Some(prefix) => key.starts_with(prefix),
            None => key == listed,
        };
        let entry = self.entries().find(|(listed, _)| matches(listed));
        entry.map_or(Verdict::Unknown, |(_, verdict)| verdict)
    }

    /// Fails unless the key is honoured or harmless.
    pub fn check(&self, key: &str) -> Result<(), Obstacle> {
        match self.verdict(key) {
            Verdict::Honoured | Verdict::Harmless(_) => Ok(()),
            Verdict::Refused(remedy) => Err(self.refuse(key, key, remedy)),
            Verdict::Unknown => Err(self.refuse(key, key, "remove it")),
        }
    }

    /// Refuses one use of a key. `written` is that use, such as the key with its value.
    pub fn refuse(&self, key: &str, written: &str, remedy: &str) -> Obstacle {
        let tool = self.tool;
        self.obstacle(
            key,
            format!("'{written:.120}' of {tool} is not supported: {remedy}"),
        )
    }

    /// For a supported key whose use has a problem.
    pub fn obstacle(&self, key: &str, problem: String) -> Obstacle {
        let name = format!("{}:{key}", self.tool);
        Obstacle { name, problem }
    }

    /// All listed keys, in the order of the file.
    pub fn entries(&self) -> impl Iterator<Item = (&'static str, Verdict)> + use<> {
        let mut verdict = Verdict::Unknown;
        let lines = self.text.lines().filter(|line| !line.starts_with('#'));
        lines.flat_map(move |line| {
            let keys = match line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                Some((kind, text)) => {
                    verdict = Verdict::of_heading(kind, text.trim());
                    ""
                }
                None => line,
            };
            keys.split_whitespace().map(move |key| (key, verdict))
        })
    }
}

impl Verdict {
    /// A heading with a mistake accepts nothing.
    fn of_heading(kind: &str, text: &'static str) -> Verdict {
        match kind {
            "honoured" => Verdict::Honoured,
            "harmless" if !text.is_empty() => Verdict::Harmless(text),
            "refused" if !text.is_empty() => Verdict::Refused(text),
            _ => Verdict::Unknown,
        }
    }
}

impl Obstacle {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the user has accepted this obstacle. `skip` has the names in that setting, or in [`SKIP_VARIABLE`].
    pub fn is_skipped(&self, skip: impl IntoIterator<Item = impl AsRef<str>>) -> bool {
        skip.into_iter().any(|it| it.as_ref().trim() == self.name)
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Obstacle { name, problem } = self;
        write!(f, "{problem}; to run without it, add '{name}' to 'skip'")
    }
}

impl std::error::Error for Obstacle {}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: Table = Table::new(
        "tool",
        "# [honoured] comment\nearly\n[honoured]\nbind log-level\n\n[harmless] a reason\nlog-*\n\
         [refused] use a route\ncertfile\n[harmless]\nunexplained\n",
    );

    #[test]
    fn the_first_match_decides() {
        assert_eq!(TABLE.verdict("log-level"), Verdict::Honoured);
        assert_eq!(TABLE.verdict("log-file"), Verdict::Harmless("a reason"));
        assert_eq!(TABLE.verdict("certfile"), Verdict::Refused("use a route"));
    }

    #[test]
    fn a_key_without_a_verdict_is_an_obstacle() {
        for key in ["new", "binder", "comment", "early", "unexplained", ""] {
            assert!(TABLE.check(key).is_err(), "{key}");
        }
    }

    #[test]
    fn only_its_whole_name_accepts_an_obstacle() {
        let obstacle = TABLE.check("certfile").unwrap_err();
        assert_eq!(
            obstacle.to_string(),
            "'certfile' of tool is not supported: use a route; to run without it, add 'tool:certfile' to 'skip'"
        );
        assert!(obstacle.is_skipped("make, tool:certfile".split(',')));
        assert!(!obstacle.is_skipped(["certfile", "tool", "tool:*"]));
    }
}
