//! What all packages of a node share: the environment that a simulation replaces, small files, the
//! space on the disk, delays between attempts, and the limits for clients and open files.
pub mod backoff;
pub mod client_limit;
pub mod disk;
pub mod env;
pub mod limits;
pub mod open_files;
