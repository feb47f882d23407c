//! A compose file on a cluster: loads and checks it, creates what it declares, and waits for that.
//!
//! The package `minicloud-compose` translates the file. `compose` and `stack` call this module.
pub mod builds;
pub mod check;
mod compression;
pub mod data;
pub mod declare;
pub mod deployment;
pub mod directories;
mod disk;
pub mod files;
pub mod image;
pub mod load;
pub mod networks;
pub mod ownership;
pub mod preview;
pub mod routes;
pub mod scrub;
pub mod stack;
pub mod survey;
pub mod wait;
mod workers;
