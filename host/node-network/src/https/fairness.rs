//! Keeps one client from taking the memory, the threads or the tasks that all clients share.
pub(super) mod budget;
pub(super) mod connect_queue;
pub(super) mod fair_read;
pub(super) mod rate_limit;
pub(super) mod share;
pub(super) mod turns;
pub(super) mod window;
