//! The effects of changes to a volume, as they are sent and stored.
//!
//! A record names files by id, because a task can write to a file that it has renamed. An entry of the log
//! has all records of one change. Journals store this encoding, so only add variants.
use std::io;

use serde::{Deserialize, Serialize};

use crate::blob::Blob;

/// Enough for an encoded record without names and content.
const USUAL_RECORD_BYTES: usize = 48;

/// Identifies a file, a folder or a symbolic link in one volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct FileId(pub u64);

/// The top folder of a volume.
pub(crate) const ROOT: FileId = FileId(0);

/// A name in a folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Place {
    pub folder: FileId,
    pub name: Blob,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Kind {
    File,
    Folder,
    /// A symbolic link with its target.
    Link(Blob),
}

/// Each is in seconds and nanoseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Times {
    pub accessed: (i64, u32),
    pub modified: (i64, u32),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Record {
    Create {
        at: Place,
        id: FileId,
        kind: Kind,
        mode: u32,
    },
    /// Gives a file a further name.
    Link {
        at: Place,
        id: FileId,
    },
    Rename {
        from: Place,
        to: Place,
    },
    Remove {
        at: Place,
    },
    Write {
        id: FileId,
        offset: u64,
        bytes: Blob,
    },
    SetLength {
        id: FileId,
        length: u64,
    },
    SetTimes {
        id: FileId,
        times: Times,
    },
    /// Since version 0.6.
    SetMode {
        id: FileId,
        mode: u32,
    },
}

pub(crate) fn encode(records: &[Record]) -> Blob {
    // A buffer that grows would copy the content of a write again.
    let expected_bytes = |record: &Record| match record {
        Record::Write { bytes, .. } => USUAL_RECORD_BYTES + bytes.len(),
        _ => USUAL_RECORD_BYTES,
    };
    let mut bytes = Vec::with_capacity(records.iter().map(expected_bytes).sum());

    rmp_serde::encode::write(&mut bytes, records)
        .expect("records have no value that cannot be encoded");
    bytes.into()
}

pub(crate) fn decode(entry: &[u8]) -> io::Result<Vec<Record>> {
    rmp_serde::from_slice(entry).map_err(invalid)
}

/// The error for data that is damaged, or does not fit the copy.
pub(crate) fn invalid(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, cause)
}
