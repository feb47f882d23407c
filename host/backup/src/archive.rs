//! The format of the backup of a cluster. It contains the state of the cluster, and everything else that a
//! new manager needs to continue it.
//!
//! It is a tar archive with these entries, in this order:
//!
//! ```text
//! backup.json          the summary
//! state                the rows of the state, one frame each
//! seal.key             the key that encrypts secrets, if the cluster has one
//! images/names.json    the names of images on the node that created the backup
//! images/sha256/...    components
//! volumes/...          the data of volumes
//! ```
//!
//! `images` and `volumes` have the same structure as in the data directory of a node. The state
//! contains the key of the certificate authority, so [`Packer`] encrypts each backup.
pub mod age;
mod pack;
mod read;
mod unpack;

pub use pack::Packer;
pub use read::{Part, PartReader, Source, not_a_backup, read, summary_at_start};
pub use unpack::Unpacker;

/// The version of the format. It increases when older versions of minicloud cannot read new backups.
pub const FORMAT_VERSION: u32 = 1;

pub const SUMMARY: &str = "backup.json";
pub const STATE: &str = "state";
pub const SEAL_KEY: &str = "seal.key";
pub const IMAGE_NAMES: &str = "images/names.json";
pub const COMPONENTS: &str = "images/sha256";
pub const VOLUMES: &str = "volumes";
