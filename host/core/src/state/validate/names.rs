//! Checks the names of services, networks and volumes, and the names that tasks resolve.
//!
//! Underscores are allowed, because `compose` and `stack` use names such as `project_service`.

use crate::limits::{HOST_NAME_CHARS_MAX, NAME_CHARS_MAX};
use crate::spec::{ZONE, is_host_name};
use crate::state::Rule;
use crate::version::ClusterVersion;

use super::{Checked, invalid};

/// Checks the name of a service, network or volume. `noun` is what the name is for, such as
/// `volume name`.
pub(crate) fn name(noun: &str, name: &str, version: ClusterVersion) -> Checked {
    dotted(noun, name, NAME_CHARS_MAX, version)
}

pub(super) fn alias(alias: &str, version: ClusterVersion) -> Checked {
    dotted("network alias", alias, HOST_NAME_CHARS_MAX, version)?;
    outside_zone("network alias", alias)
}

pub(super) fn hostname(hostname: &str, version: ClusterVersion) -> Checked {
    if !Rule::DottedNames.holds_in(version) {
        return label("hostname", hostname);
    }
    if is_host_name(hostname) && has_valid_ends(hostname) {
        return Ok(());
    }
    refuse("hostname", hostname, HOST_NAME_CHARS_MAX, "letters")
}

/// Checks that a name cannot hide the full name of a service, `SERVICE.NETWORK.minicloud`.
pub(super) fn outside_zone(noun: &str, name: &str) -> Checked {
    if name.rsplit_once('.').is_some_and(|(_, last)| last == ZONE) {
        return invalid(format!(
            "invalid {noun} '{name}': names that end with '.{ZONE}' are reserved; choose another one"
        ));
    }
    Ok(())
}

fn dotted(noun: &str, name: &str, chars_max: usize, version: ClusterVersion) -> Checked {
    if !Rule::DottedNames.holds_in(version) {
        return label(noun, name);
    }
    if name.len() <= chars_max && is_lowercase_name(name) {
        return Ok(());
    }
    refuse(noun, name, chars_max, "lowercase letters")
}

/// The rule of managers before version 0.4: a name is one DNS label.
fn label(noun: &str, name: &str) -> Checked {
    if is_lowercase_name(name) && !name.contains('.') {
        return Ok(());
    }

    let shown: String = name.chars().take(NAME_CHARS_MAX).collect();
    invalid(format!(
        "invalid {noun} '{shown}': use 1 to {NAME_CHARS_MAX} lowercase letters, digits, hyphens and underscores, and start and end with a letter or digit"
    ))
}

fn is_lowercase_name(name: &str) -> bool {
    is_host_name(name) && has_valid_ends(name) && !name.bytes().any(|c| c.is_ascii_uppercase())
}

fn has_valid_ends(name: &str) -> bool {
    !name.starts_with(['-', '_']) && !name.ends_with(['-', '_'])
}

fn refuse(noun: &str, name: &str, chars_max: usize, letters: &str) -> Checked {
    let shown: String = name.chars().take(chars_max).collect();
    if name.len() <= chars_max && name.split('.').any(|part| part.len() > NAME_CHARS_MAX) {
        return invalid(format!(
            "invalid {noun} '{shown}': use at most {NAME_CHARS_MAX} characters between dots"
        ));
    }
    invalid(format!(
        "invalid {noun} '{shown}': use 1 to {chars_max} {letters}, digits, hyphens, underscores and single dots, and start and end with a letter or digit"
    ))
}
