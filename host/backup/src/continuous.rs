//! The objects of the continuous backup of a volume.
//!
//! A *run* begins whenever the leader starts to upload: after a failover, for example. It consists of the
//! entries of the log, and of one or more *bases*. A base is the tree at one position, and the content of its
//! files, which is read while the task continues. A restore takes a base and applies the entries after it.
//!
//! ```text
//! PATH/key.age                 the key of the other objects, encrypted with the passphrase
//! PATH/owner                   the volume that may write here
//! PATH/RUN/log/N               the entries after position N
//! PATH/RUN/pieces-N/HASH       content of the base that needs the log from N on
//! PATH/RUN/base-N-TIME         its tree and its list of pieces; it is uploaded last
//! ```
//!
//! Only entries that all copies in sync have are uploaded, and each run has names of its own. An old leader
//! therefore cannot change the history. `host/decisions/0036-snapshots-are-volumes.md` has the alternatives.
mod bucket;
mod catalog;
mod owner;

pub use bucket::{Bucket, KEY_BYTES, KEY_OBJECT, Version};
pub use catalog::{BaseName, Catalog, Run, numbers};
pub use owner::{OWNER_OBJECT, Owner, OwningVolume, Survey, has_runs};
