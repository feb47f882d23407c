//! Keeps the copies of volumes on several nodes equal, and reads volumes while their tasks run.
//!
//! The copy on the node of the task leads. It is an ordinary folder, and each change to it becomes an
//! entry of a log in memory. The other copies follow: they write these entries to a journal, and apply them
//! later. The cluster state says who leads and who is in sync; see `minicloud_core::copies`.
//!
//! ```text
//!  task -> folder                                 journal -> files by id
//!    |                                               ^
//!  recorder -> lead -> sender ====== QUIC ====== follower -> store
//!               ^                                    |
//!             keeper <-- roles in the view -->     keeper
//! ```
//!
//! `minicloud_core::copies::protocol` makes the decisions, and explains why no acknowledged write is lost.
//! `lease` explains why a node that is cut off stops before its successor starts. This package uses neither
//! consensus nor the engine: the node passes it the roles, and a [`Host`] for everything else.
//!
//! `snapshot`, `verify` and `backup` read the folder of the leader, and tap its log for what changes meanwhile.
mod access;
pub mod backup;
mod blob;
mod disk;
mod follower;
mod host;
mod keeper;
mod lead;
mod lease;
pub mod limits;
mod message;
mod packing;
mod record;
mod recorder;
mod rounds;
mod sender;
mod snapshot;
mod stage;
mod store;
#[cfg(test)]
mod tests;
mod tree;
mod verify;

pub use access::Access;
pub use host::Host;
pub use keeper::{Copies, CopiesService, LeaseService};
pub use message::{CopyStatus, FollowerStatus};
pub use recorder::Hold;
pub use stage::Staged;
pub use verify::{Finding, Verified};
