//! Gathers the backup of a cluster from this node and the others. `minicloud-backup` has its format.
mod owner;
mod write;

pub(crate) use owner::foreign_owner;
pub use write::{Contents, VolumeData, write};
