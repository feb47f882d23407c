//! The public names of version 0.2 that have since changed. Programs that were written against 0.2
//! use them through `minicloud_node`. Our own code does not use them.
use crate::raft::Tuning;

pub mod limits {
    use std::time::Duration;

    pub const ELECTION_TIMEOUT_MIN_SLOW: Duration = Duration::from_millis(500);
    pub const ELECTION_TIMEOUT_MAX_SLOW: Duration = Duration::from_millis(1_000);
}

#[doc(hidden)]
impl Tuning {
    pub fn slow_disk() -> Tuning {
        Tuning {
            election_timeout: (
                limits::ELECTION_TIMEOUT_MIN_SLOW,
                limits::ELECTION_TIMEOUT_MAX_SLOW,
            ),
            ..Tuning::default()
        }
    }
}
