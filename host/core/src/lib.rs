//! The pure core of minicloud: the state of a cluster, the commands that change it, and the planner
//! that decides what to do next.
//!
//! Nothing here reads a clock, a random source, a file or a socket. Time, randomness and ids are
//! arguments, and timers are results. A module uses only those below it, which `host/xtask/tests/layers.rs` checks:
//!
//! ```text
//! plan      what follows from a state: plan, view, event, and the tables for the network
//! checks    whether a user may give a command, and whether a state is sound: permission, audit, check, unsaved
//! state     the rows, and `apply`, which executes a command
//! types     command, and what the state stores: spec, access, automation, copies, deployment and others
//! ```
pub mod access;
mod audit;
pub mod automation;
pub mod balance;
pub mod certificate;
pub mod check;
pub mod command;
pub mod copies;
pub mod deployment;
pub mod difference;
pub mod egress;
pub mod erased;
pub mod event;
pub mod external;
pub mod http_table;
pub mod id;
pub mod image_sections;
pub mod limits;
pub mod monitoring;
pub mod names;
pub mod pem;
mod permission;
pub mod plan;
pub mod preview;
pub mod spec;
pub mod state;
pub mod task;
pub mod text;
pub mod time;
pub mod units;
pub mod unsaved;
pub mod upgrade;
pub mod version;
pub mod view;
