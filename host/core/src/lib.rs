//! The pure core of minicloud: the state of a cluster, the commands that change it, and the planner
//! that decides what to do next.
//!
//! Nothing here reads a clock, a random source, a file or a socket. Time, randomness and ids are
//! arguments, and timers are results. The modules depend on each other in this direction: `id,
//! time, limits <- spec, copies <- command <- state <- { plan, view, check, event }`. The agent of a node
//! uses `task`, and the virtual network uses `names`, `balance`, `egress` and `http_table`.
pub mod access;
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
