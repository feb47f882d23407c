//! Raises the limit of open files and connections of the process, and divides it.
//!
//! Most systems start a process with a limit of 1,024, for programs that still use `select`. Each
//! client of a published port counts towards the limit. A node that has reached it answers no
//! requests, not even those to its own API. A process may raise its limit up to a hard limit, which
//! is usually about 500,000.
//!
//! The clients of published ports get half of the limit, the files of tasks a quarter, and their outgoing
//! connections an eighth. The rest is reserved for the node itself: its API, its log and state,
//! and its images.
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::warn;

/// macOS rejects a higher limit, even if the hard limit allows it.
const MACOS_OPEN_MAX: u64 = 10_240;

/// Returns the number of descriptors for the clients of published ports.
pub fn for_clients() -> usize {
    limit() / 2
}

/// Returns the number of descriptors for the files that tasks open.
pub fn for_tasks() -> usize {
    limit() / 4
}

/// Returns the number of descriptors for the connections of tasks to the outside.
pub fn for_egress() -> usize {
    limit() / 8
}

fn limit() -> usize {
    let limit = raise_limit().and_then(|limit| usize::try_from(limit).ok());
    limit.unwrap_or(usize::MAX)
}

/// Raises the limit as far as the system allows, and returns it. `None` means that there is no
/// limit.
pub fn raise_limit() -> Option<u64> {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = if cfg!(target_os = "macos") {
        Some(maximum.map_or(MACOS_OPEN_MAX, |maximum| maximum.min(MACOS_OPEN_MAX)))
    } else {
        maximum
    };
    if current == wanted {
        return current;
    }

    let raised = Rlimit {
        current: wanted,
        maximum,
    };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        warn!(?current, ?wanted, %error, "cannot raise the limit of open files");
        return current;
    }
    wanted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_as_high_as_the_system_allows() {
        let limit = raise_limit();
        let now = getrlimit(Resource::Nofile);

        assert_eq!(now.current, limit);
        if !cfg!(target_os = "macos") {
            assert_eq!(now.current, now.maximum);
        }
    }
}
