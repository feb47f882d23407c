//! A compose file on a cluster: loads and checks it, creates what it declares, and waits for that.
//!
//! The package `minicloud-compose` translates the file. `compose` and `stack` call this module.
pub(crate) mod builds;
pub(crate) mod check;
pub(crate) mod data;
pub(crate) mod declare;
pub(crate) mod deployment;
pub(crate) mod directories;
mod disk;
pub(crate) mod files;
pub(crate) mod image;
pub(crate) mod load;
pub(crate) mod networks;
pub(crate) mod ownership;
pub(crate) mod preview;
pub(crate) mod routes;
pub(crate) mod scrub;
pub(crate) mod stack;
pub(crate) mod survey;
pub(crate) mod wait;
mod workers;
