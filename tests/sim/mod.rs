//! A simulated cluster whose network and disks fail. A seed determines the faults. The cluster runs
//! on one thread with tokio's paused clock.
//!
//! - `net` carries streams with delays, losses and partitions.
//! - `disk` keeps all synced writes after a crash, and a random part of the others.
//! - `machine` runs a node, and loses power.
//! - `world` causes the faults, changes the roles of the nodes, and replaces them.
//! - `history` checks what clients have seen.
//! - `log` records the messages of all nodes.
//!
//! Everything above the transport, the clock, the random source and the disk is production code,
//! except for what a task needs: the executor, the images, the files and the logs are fakes.
pub(crate) mod disk;
pub(crate) mod history;
pub(crate) mod log;
pub(crate) mod machine;
pub(crate) mod net;
pub(crate) mod trace;
pub(crate) mod world;
