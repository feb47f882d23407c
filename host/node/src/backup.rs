//! Gathers the backup of a cluster from this node and the others. `minicloud-backup` has its format.
mod owner;
mod write;

pub use minicloud_backup::archive::{
    FORMAT_VERSION, Packer, Part, PartReader, Source, Unpacker, age, not_a_backup, read,
    summary_at_start,
};
pub(crate) use owner::foreign_owner;
pub use write::{Contents, VolumeData, write};
