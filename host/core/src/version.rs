//! The cluster version: which commands, fields and rules of `apply` are in use.
//!
//! While a cluster is upgraded node by node, some managers run the new program and some the old
//! one. The old program ignores fields that it does not know and cannot read new commands, so the
//! states of the managers would diverge. Therefore new commands, fields and rules are not used
//! until every manager runs a program that supports them. Then the leader raises the cluster
//! version with an entry of the log.
//!
//! Only the previous release can share a cluster with this program. A cluster of an older one is stopped and started with
//! this program, and changes nothing until its version has risen. Its log is still replayed with the rules of its time,
//! which `state/rules.rs` lists.
use std::fmt;

use serde::{Deserialize, Serialize};

/// What to do about a cluster that is older than [`ClusterVersion::PREVIOUS`].
pub const UPGRADE_ALL: &str = "stop all nodes, and start them with the new binary";

/// The major and minor version of the oldest program that can manage the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClusterVersion {
    pub major: u16,
    pub minor: u16,
}

impl ClusterVersion {
    /// The last version that did not write the cluster version to the log.
    pub const V0_2: ClusterVersion = ClusterVersion { major: 0, minor: 2 };
    pub const V0_3: ClusterVersion = ClusterVersion { major: 0, minor: 3 };
    pub const V0_4: ClusterVersion = ClusterVersion { major: 0, minor: 4 };
    pub const V0_5: ClusterVersion = ClusterVersion { major: 0, minor: 5 };
    pub const V0_6: ClusterVersion = ClusterVersion { major: 0, minor: 6 };

    /// The oldest version whose nodes and command lines work with this program.
    pub const PREVIOUS: ClusterVersion = ClusterVersion::V0_5;
    /// The highest cluster version that this program supports.
    pub const CURRENT: ClusterVersion = ClusterVersion::V0_6;

    /// Returns the highest cluster version that a program supports: program `0.3.1` supports 0.3.
    pub fn of_program(version: &str) -> Option<ClusterVersion> {
        let mut numbers = version.split('.').map(str::parse);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(major)), Some(Ok(minor))) => Some(ClusterVersion { major, minor }),
            _ => None,
        }
    }
}

/// Whether a program of this version is older than [`ClusterVersion::PREVIOUS`].
pub fn is_too_old(program: &str) -> bool {
    ClusterVersion::of_program(program).is_some_and(|version| version < ClusterVersion::PREVIOUS)
}

/// The answer to a node for which [`is_too_old`] holds.
pub fn refusal_of_old_node() -> String {
    let (previous, current) = (ClusterVersion::PREVIOUS, ClusterVersion::CURRENT);
    format!(
        "this cluster accepts no node older than minicloud {previous}; install {current} on this machine, and start the node with it"
    )
}

impl Default for ClusterVersion {
    /// Returns 0.2: only 0.2 and earlier wrote cluster rows without a version.
    fn default() -> ClusterVersion {
        ClusterVersion::V0_2
    }
}

impl fmt::Display for ClusterVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_current_version_is_the_version_of_this_program() {
        let program = ClusterVersion::of_program(env!("CARGO_PKG_VERSION"));
        assert_eq!(program, Some(ClusterVersion::CURRENT));
    }

    #[test]
    fn versions_are_compared_by_number() {
        let of = ClusterVersion::of_program;
        assert!(of("0.10.0") > of("0.9.7"));
        assert_eq!(of("0.3.0-dev"), of("0.3.1"));

        for invalid in ["", "1", "next"] {
            assert_eq!(of(invalid), None, "{invalid:?}");
        }
    }
}
