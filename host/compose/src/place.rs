//! Positions in files, and the errors and warnings that refer to them.
use std::fmt;
use std::sync::Arc;

/// A longer message loses its middle, which is text of the user.
const MESSAGE_BYTES_MAX: usize = 2_000;

/// A position in a file. Lines and columns count from 1.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    pub file: Arc<str>,
    pub line: usize,
    pub column: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.file, self.line, self.column)
    }
}

/// An error in a compose file: a message of one line, and its position if there is one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{message}", .at.as_ref().map_or_else(String::new, |at| format!("{at}: ")))]
pub struct Error {
    pub at: Option<Place>,
    pub message: String,
}

pub type Result<T> = std::result::Result<T, Error>;

impl Error {
    pub fn new(message: impl Into<String>) -> Self {
        Error {
            at: None,
            message: shortened(message.into()),
        }
    }

    pub fn at(at: &Place, message: impl Into<String>) -> Self {
        Error {
            at: Some(at.clone()),
            message: shortened(message.into()),
        }
    }

    /// Sets the position of the error to `at`, unless it already has one.
    pub(crate) fn or_at(self, at: &Place) -> Self {
        Error {
            at: self.at.or_else(|| Some(at.clone())),
            ..self
        }
    }
}

/// A message about something that is accepted but does not have the expected effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    pub at: Option<Place>,
    pub message: String,
}

impl Warning {
    pub(crate) fn at(at: &Place, message: impl Into<String>) -> Self {
        Warning {
            at: Some(at.clone()),
            message: shortened(message.into()),
        }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.at {
            Some(at) => write!(f, "{}:{}: {}", at.file, at.line, self.message),
            None => f.write_str(&self.message),
        }
    }
}

fn shortened(message: String) -> String {
    if message.len() <= MESSAGE_BYTES_MAX {
        return message;
    }

    let part = MESSAGE_BYTES_MAX / 5;
    let head = message.floor_char_boundary(part);
    let tail = message.floor_char_boundary(message.len() - part);
    format!("{}...{}", &message[..head], &message[tail..])
}
