//! An error with its own exit code, such as the exit code of a task.
use std::fmt;

/// The exit code of this program, and the reason for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Exit {
    pub code: u8,
    /// Printed on standard error. `None` if the output of the task already explains the exit code.
    pub reason: Option<String>,
}

impl Exit {
    pub(crate) fn new(code: u8, reason: impl Into<String>) -> Exit {
        Exit {
            code,
            reason: Some(reason.into()),
        }
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.reason {
            Some(reason) => f.write_str(reason),
            None => write!(f, "exit code {}", self.code),
        }
    }
}

impl std::error::Error for Exit {}
