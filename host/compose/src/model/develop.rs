//! `develop`: what `compose watch` does after a file has changed.
use serde::Deserialize;

use super::{At, StringOrList};

/// Without rules, a change in the folder of a build rebuilds its service.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct DevelopModel {
    /// The rules for `compose watch` and `compose up --watch`.
    pub watch: Vec<At<WatchModel>>,
}

/// Patterns have the syntax of `.gitignore`, and are relative to `path`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct WatchModel {
    /// The file or folder to watch.
    pub path: Option<String>,
    /// `rebuild`, or `restart`, which replaces the tasks without a build. `sync`, `sync+restart` and
    /// `sync+exec` rebuild too, because minicloud copies no files into a running task.
    pub action: Option<String>,
    /// Patterns of files whose changes do not count.
    pub ignore: StringOrList,
    /// Patterns of the only files whose changes count.
    pub include: StringOrList,
}
