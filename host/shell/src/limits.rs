//! The limits of the shell. A build evaluates scripts in the process of the command line.

/// The maximum depth of nested commands in a script, and of functions and scripts that call each other.
pub(crate) const NESTING_MAX: usize = 40;
/// The maximum size of the words of one command, and of a variable.
pub(crate) const EXPANSION_BYTES_MAX: usize = 1 << 20;
/// The maximum size of the data in a pipe, or from a command substitution.
pub(crate) const PIPE_BYTES_MAX: usize = 16 << 20;
