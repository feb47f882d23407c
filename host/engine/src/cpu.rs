//! The threads that run guests: when a guest gets one, when it is interrupted, and how much CPU time it
//! has used. This module knows guests only as futures.
mod activity;
pub(crate) mod alarm;
pub(crate) mod meter;
pub(crate) mod profiler;
pub(crate) mod runtime;
pub(crate) mod scheduler;
pub(crate) mod spawner;
pub(crate) mod ticker;
