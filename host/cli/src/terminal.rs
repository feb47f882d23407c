//! The terminal and the shell: standard output and error, the full screen, signals and the exit code.
//!
//! Nothing here knows a command or the cluster.
pub mod exit;
pub mod interrupt;
pub mod output;
pub mod prompt;
pub mod screen;
pub mod shell;
