//! Programs for version 0.3.0, commit 3fa016c.
mod client;
mod compose;
pub mod node;
mod paths;
mod planner;
