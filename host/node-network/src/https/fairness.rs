//! Keeps one client from taking the memory, the threads or the tasks that all clients share.
pub mod budget;
pub mod connect_queue;
pub mod fair_read;
pub mod rate_limit;
pub mod share;
pub mod turns;
pub mod window;
