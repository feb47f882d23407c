//! The replicated log and the state that follows from it, on managers.
pub mod bootstrap;
pub mod cluster;
pub mod events;
pub mod limits;
pub mod raft;
pub mod recent;
pub mod replicated;
pub mod token;
