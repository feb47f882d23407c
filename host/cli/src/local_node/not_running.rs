//! Explains why no node runs in a data directory.
use std::path::Path;

use minicloud_node::node::{Settings, explain_copy};

use super::connect::holds_node;
use super::data_dir::{flag, program};
use super::service::{SYSTEM_FOLDER, Service};

/// The error message when no node runs in `folder`, with the command that starts or creates one.
pub(crate) fn not_running(folder: &Path) -> String {
    let (program, flag, shown) = (program(), flag(folder), folder.display());
    if let Some(message) = refused_as_copy(folder) {
        return message;
    }
    if holds_node(folder) {
        return format!(
            "the node in {shown} is not running; start it with '{program}{flag} start'"
        );
    }
    if flag.is_empty()
        && Service::of_user() == Service::User
        && Service::System.is_installed()
        && Path::new(SYSTEM_FOLDER).exists()
    {
        return format!(
            "no node in {shown}; for the node of the system, run this command with sudo"
        );
    }
    format!(
        "no node in {shown}; create a cluster with '{program}{flag} init', join one with '{program}{flag} join', reach one with '{program} login', or choose another node with --data-dir"
    )
}

/// The error message if the node in `folder` was refused as a copy of another one, or else `None`.
pub(crate) fn refused_as_copy(folder: &Path) -> Option<String> {
    let original = Settings::read(folder).ok()?.copy_of?;
    let program = format!("{}{}", program(), flag(folder));
    holds_node(folder).then(|| explain_copy(original, &program))
}
