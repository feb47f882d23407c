//! What a build gets from the command that starts it.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Shows the messages of a build. They contain the names of the user's files, so they must be escaped.
pub trait Terminal: Sync {
    fn line(&self, line: &str);

    /// Returns a function that shows the latest line of a program, until it is dropped.
    fn status(&self) -> Box<dyn Fn(&str)>;
}

pub struct Job {
    /// Environment variables for the build tools.
    pub(crate) args: BTreeMap<String, String>,
    /// It has the cache, if the user has no other.
    pub(crate) data_dir: PathBuf,
    pub(crate) terminal: &'static dyn Terminal,
}

impl Job {
    pub fn new(
        args: &BTreeMap<String, String>,
        data_dir: &Path,
        terminal: &'static dyn Terminal,
    ) -> Job {
        Job {
            args: args.clone(),
            data_dir: data_dir.to_owned(),
            terminal,
        }
    }

    pub(crate) fn warn(&self, warning: &str) {
        self.terminal.line(&format!("warning: {warning}"));
    }

    pub(crate) fn note(&self, note: &str) {
        self.terminal.line(&format!("note: {note}"));
    }

    /// The folder for tools and intermediate results.
    pub(crate) fn cache(&self) -> anyhow::Result<PathBuf> {
        minicloud_bundled::cache::build_cache(&self.data_dir)
    }
}

#[cfg(test)]
impl Job {
    /// A job that shows no messages.
    pub(crate) fn silent(args: &[(&str, &str)]) -> Job {
        struct Silent;

        impl Terminal for Silent {
            fn line(&self, _: &str) {}

            fn status(&self) -> Box<dyn Fn(&str)> {
                Box::new(|_| ())
            }
        }

        let args = args
            .iter()
            .map(|(name, value)| (name.to_string(), value.to_string()));
        Job::new(&args.collect(), Path::new("/nonexistent"), &Silent)
    }
}
