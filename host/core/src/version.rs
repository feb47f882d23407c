//! The cluster version: which commands, fields and rules of `apply` are in use.
//!
//! While a cluster is upgraded node by node, some managers run the new program and some the old
//! one. The old program ignores fields that it does not know and cannot read new commands, so the
//! states of the managers would diverge. Therefore new commands, fields and rules are not used
//! until every manager runs a program that supports them. Then the leader raises the cluster
//! version with an entry of the log.
//!
//! `apply` compares `ClusterState::cluster_version` with the constants below. A constant and its
//! old rule can be removed when clusters below that version can no longer be upgraded.
use std::fmt;

use serde::{Deserialize, Serialize};

/// The major and minor version of the oldest program that can manage the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClusterVersion {
    pub major: u16,
    pub minor: u16,
}

impl ClusterVersion {
    /// The last version that did not write the cluster version to the log.
    pub const V0_2: ClusterVersion = ClusterVersion { major: 0, minor: 2 };
    /// From this version on, a failed update returns a service to the spec before all failed
    /// updates, with the current number of replicas. Tasks share the template of their service. The
    /// tasks of a removed service are removed even if their node is down. A node has the version of
    /// its role. Volumes have a size limit, tasks count their lost nodes, and a task can have a console.
    /// Services and the cluster have egress rules, and the network `egress` is removed.
    /// Services have HTTP routes, and the cluster has certificates for them.
    pub const V0_3: ClusterVersion = ClusterVersion { major: 0, minor: 3 };
    /// From this version on, names, aliases and hostnames can have dots. The cluster has settings for
    /// the clients of routes, and certificates have the time of renewal that their ACME server suggests.
    /// Templates have `TaskSettings`. Volumes have copies, and move with their tasks. Routes have rules.
    /// The cluster has users, an audit log and the progress of an upgrade. It has settings for monitoring, and
    /// sessions of the dashboard. Services have `Automation`, and tasks can move to even out the load.
    pub const V0_4: ClusterVersion = ClusterVersion { major: 0, minor: 4 };
    /// From this version on, the copies of a volume have a history, and a copy can become a snapshot.
    /// The data of a removed volume is kept for a while.
    /// A record says to which stack an object belongs. The cluster has deployments, previews and single sign-on.
    pub const V0_5: ClusterVersion = ClusterVersion { major: 0, minor: 5 };
    /// The version in development.
    pub const V0_6: ClusterVersion = ClusterVersion { major: 0, minor: 6 };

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
