//! The threads that run guests: when a guest gets one, when it is interrupted, and how much CPU time it
//! has used. This module knows guests only as futures.
mod activity;
pub mod alarm;
pub mod meter;
pub mod profiler;
pub mod runtime;
pub mod scheduler;
pub mod spawner;
pub mod ticker;
