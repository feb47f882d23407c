//! The limits and timeouts for addresses that change, and for copies of a node.
use std::time::Duration;

/// The interval at which a node checks whether its machine still has its addresses. It is shorter
/// than the time after which the leader marks a node as down.
pub(crate) const ADDRESS_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The interval at which a manager connects to the nodes that may not know its address.
pub(crate) const CALL_INTERVAL: Duration = Duration::from_secs(5);
/// The maximum number of such connections at a time.
pub(crate) const CALLS_MAX: usize = 64;
/// How often the only node of a cluster looks for its original at the address that it has left.
pub(crate) const FORMER_ADDRESS_CALLS_MAX: u32 = 12;

/// How long a manager that may be a copy waits for an answer of its original, before it starts.
pub(crate) const ORIGINAL_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of further messages with which a node proves that it still runs, when another process
/// asks for its session.
pub(crate) const ORIGINAL_MESSAGES: u32 = 3;
/// The minimum time between two of these messages.
pub(crate) const ORIGINAL_MESSAGE_GAP: Duration = Duration::from_millis(250);
/// The minimum time between two events about the same copy.
pub(crate) const COPY_REPORT_INTERVAL: Duration = Duration::from_secs(600);
