//! Uploads a volume continuously, restores it, and compares it with its backup.
//!
//! [`minicloud_backup::continuous`] explains the objects in the bucket.
mod base;
mod compare;
mod guard;
mod inventory;
mod restore;
mod upload;

pub(crate) use minicloud_backup::continuous::Bucket;
pub use minicloud_backup::continuous::{KEY_BYTES, KEY_OBJECT};
pub use minicloud_backup::s3::{explain, open_store};
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::blob::Blob;
use crate::message::Span;
pub(crate) use compare::compare;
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
