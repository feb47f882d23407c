//! The terminal and the shell: standard output and error, the full screen, signals and the exit code.
//!
//! Nothing here knows a command or the cluster.
pub(crate) mod exit;
pub(crate) mod interrupt;
pub(crate) mod output;
pub(crate) mod prompt;
pub(crate) mod screen;
pub(crate) mod shell;
