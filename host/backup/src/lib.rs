//! The formats of backups, and the buckets that store them.
//!
//! It knows nothing of a running node. The node, the copies of volumes and the command line decide what is
//! saved, and when.
pub mod archive;
pub mod continuous;
pub mod limits;
pub mod s3;

use std::io;

/// The error for data that is damaged.
fn invalid(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, cause)
}
