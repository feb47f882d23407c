//! The continuous backup of a volume in an S3 bucket.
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
mod base;
mod bucket;
mod catalog;
mod checksum;
mod compare;
mod error;
mod guard;
mod inventory;
mod owner;
mod patience;
mod restore;
mod upload;

use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::blob::Blob;
use crate::message::Span;
pub(crate) use bucket::Bucket;
pub use bucket::{KEY_BYTES, KEY_OBJECT, open_store};
pub use checksum::with_checksum_on_demand;
pub(crate) use compare::compare;
pub use error::explain;
pub use owner::{Owner, OwningVolume, Survey, has_runs};
pub use patience::while_busy;
pub(crate) use restore::restore;
pub use restore::{Restored, download};
pub(crate) use upload::Upload;

/// The object `base-N-TIME`.
#[derive(Serialize, Deserialize)]
struct Base {
    /// The records that build the tree at `position`.
    tree: Blob,
    position: u64,
    /// The content is complete with the entries up to this position.
    end: u64,
    /// When the volume was at `end`.
    at: Timestamp,
    pieces: Vec<Piece>,
    size_bytes: Option<u64>,
}

/// An object with the content of these spans, one after the other. Pieces of zeros are left out.
#[derive(Serialize, Deserialize)]
struct Piece {
    name: String,
    spans: Vec<Span>,
}
