//! What a user chooses about a build.
use std::collections::BTreeMap;
use std::path::PathBuf;

use crate::programs::start::Start;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The values of `ARG`. Build tools get them as environment variables.
    pub args: BTreeMap<String, String>,
    pub dockerfile: Dockerfile,
    /// The stage that becomes the image.
    pub target: Option<String>,
    /// The programs, packages and line numbers that the build leaves out, and the keys of other tools, as `TOOL:KEY`.
    pub skip: Vec<String>,
    /// How a service starts the image. Without it, the command of the image is checked.
    pub start: Option<Start>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Dockerfile {
    /// The file of this name in the project, if there is one.
    #[default]
    Usual,
    /// A path that is absolute, or relative to the project.
    Path(PathBuf),
    Text(String),
    Ignored,
}

impl Options {
    /// The skipped keys, for the programs of a task that read settings themselves.
    pub(crate) fn skipped_keys(&self) -> Option<String> {
        let names = self.skip.iter().filter(|name| name.contains(':'));
        let names = Vec::from_iter(names.map(String::as_str));
        (!names.is_empty()).then(|| names.join(","))
    }
}
