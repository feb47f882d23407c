//! Checks specs without looking at the rest of the cluster.
//!
//! The commands in `state` call these functions. This file contains what several kinds of rows need,
//! such as labels. The other checks are in the folder.
mod automation;
mod egress;
mod mistake;
mod mounts;
mod names;
mod network;
mod service;
mod task;

use crate::command::Rejection;
use crate::limits;
use crate::spec::{FileKind, FileSpec, Labels, Placeholder, expand};

pub(super) use automation::within_bounds;
pub(super) use egress::egress;
use mistake::{Checked, invalid};
pub use mistake::{Mistake, Setting};
pub(super) use names::name;
pub(super) use network::{built_in, network, subnet};
pub(super) use service::{replicas, service};

impl FileSpec {
    /// Checks the spec without looking at the rest of the cluster.
    pub fn find_mistake(&self) -> Result<(), Mistake> {
        file(self)
    }
}

/// Checks a secret or config. The rules for its name are those of Docker.
pub(super) fn file(spec: &FileSpec) -> Checked {
    let FileSpec { kind, name, .. } = spec;
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || b"-_.".contains(&c);
    let has_valid_ends = name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.ends_with(|c: char| c.is_ascii_alphanumeric());

    if name.len() > limits::FILE_NAME_CHARS_MAX || !has_valid_ends || !name.bytes().all(is_allowed)
    {
        let shown: String = name.chars().take(limits::FILE_NAME_CHARS_MAX).collect();
        return Setting::Name.invalid(format!(
            "invalid {kind} name '{shown}': use 1 to {} letters, digits, hyphens, underscores and dots, and start and end with a letter or digit",
            limits::FILE_NAME_CHARS_MAX
        ));
    }
    labels(&spec.labels)?;

    let (bytes_max, encryption_bytes_max) = match kind {
        FileKind::Secret => (limits::SECRET_BYTES_MAX, limits::SEAL_BYTES_MAX),
        FileKind::Config => (limits::CONFIG_BYTES_MAX, 0),
    };
    if spec.size_bytes > bytes_max as u64 || spec.data.len() > bytes_max + encryption_bytes_max {
        return Setting::Content.invalid(format!(
            "{kind} '{name}' is too large ({} bytes): the maximum is {bytes_max} bytes; use a volume for large data",
            spec.size_bytes
        ));
    }
    Ok(())
}

pub(super) fn hostname_of_node(hostname: &str) -> Checked {
    let has_valid_length = (1..=limits::HOSTNAME_CHARS_MAX).contains(&hostname.len());
    if !has_valid_length || !hostname.bytes().all(|c| c.is_ascii_graphic()) {
        return invalid(format!(
            "invalid hostname of a node: use 1 to {} visible ASCII characters without spaces",
            limits::HOSTNAME_CHARS_MAX
        ));
    }
    Ok(())
}

pub(super) fn labels(labels: &Labels) -> Checked {
    if labels.keys().any(String::is_empty) {
        return Setting::Labels.advise(
            "a label has no key;",
            "use KEY=VALUE",
            "use --label KEY=VALUE",
        );
    }

    let bytes: usize = labels
        .iter()
        .map(|(key, value)| key.len() + value.len())
        .sum();
    if bytes > limits::TASK_TEXT_BYTES_MAX {
        return Setting::Labels.invalid(format!(
            "the labels are too long: the maximum is {} bytes in total",
            limits::TASK_TEXT_BYTES_MAX
        ));
    }
    Ok(())
}

/// Checks that the id of a new row is not in use. The proposer of a command chooses the id, and a
/// row with the same id would be overwritten.
pub(super) fn fresh_id(noun: &str, is_taken: bool) -> Result<(), Rejection> {
    if is_taken {
        return Err(Rejection::Conflict(format!(
            "the id of the new {noun} is already in use; try again"
        )));
    }
    Ok(())
}

/// Lists services for an error message: `service 'a'`, or `services 'a', 'b'`. Returns `None` if
/// there are none.
pub(super) fn list_services(names: &[&str]) -> Option<String> {
    const NAMED_MAX: usize = 5;
    let quoted: Vec<String> = names
        .iter()
        .take(NAMED_MAX)
        .map(|name| format!("'{name}'"))
        .collect();
    let list = quoted.join(", ");

    match names.len() {
        0 => None,
        1 => Some(format!("service {list}")),
        count if count > NAMED_MAX => {
            Some(format!("services {list} and {} more", count - NAMED_MAX))
        }
        _ => Some(format!("services {list}")),
    }
}

/// Returns an example of what the text becomes: each placeholder is replaced by one letter.
fn sample(text: &str) -> String {
    let letter = |placeholder: &Placeholder| match placeholder {
        Placeholder::Text(text) => Some(text.clone()),
        _ => Some("x".to_owned()),
    };
    expand(text, letter).unwrap_or_else(|_| text.to_owned())
}

fn interval_max_ms() -> u64 {
    limits::INTERVAL_MAX.as_millis() as u64
}

fn interval_max_hours() -> u64 {
    limits::INTERVAL_MAX.as_secs() / 3_600
}

/// Checks that a service does not have too many `things`, such as `mounts`.
fn at_most(things: &str, count: usize, maximum: usize) -> Checked {
    if count > maximum {
        return invalid(format!(
            "a service cannot have {count} {things}: the maximum is {maximum}"
        ));
    }
    Ok(())
}
