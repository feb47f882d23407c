//! Finds the folders of the user who runs the command.
use std::path::PathBuf;

use anyhow::Context;

pub(crate) fn folder() -> anyhow::Result<PathBuf> {
    variable("HOME").context("HOME is not set; set it to your home folder")
}

/// The folder for the settings of all programs, as the XDG Base Directory Specification defines it.
pub(crate) fn config_folder() -> anyhow::Result<PathBuf> {
    match variable("XDG_CONFIG_HOME") {
        Some(config) => Ok(config),
        None => Ok(folder()?.join(".config")),
    }
}

fn variable(name: &str) -> Option<PathBuf> {
    let value = std::env::var_os(name).filter(|value| !value.is_empty());
    value.map(PathBuf::from)
}
