//! The errors that clients get. Their codes are those of libSQL, where it has one.

use std::io::{self, ErrorKind};

use libsqlite3_sys as ffi;

use crate::limits::{MESSAGE_BYTES_MAX, RESPONSE_BYTES_MAX};

pub type Result<T> = std::result::Result<T, Error>;

#[derive(Debug)]
pub struct Error {
    pub code: &'static str,
    pub message: String,
}

impl Error {
    pub fn new(code: &'static str, message: impl Into<String>) -> Self {
        let mut message: String = message.into();
        if message.len() > MESSAGE_BYTES_MAX {
            message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
            message.push_str("...");
        }
        Self { code, message }
    }

    /// The client has broken the rules of Hrana.
    pub fn protocol(message: impl Into<String>) -> Self {
        Self::new("PROTOCOL_ERROR", message)
    }

    pub fn overloaded(what: &str) -> Self {
        let message = format!("the server holds too many {what}: try again later");
        Self::new("OVERLOADED", message)
    }

    pub(crate) fn response_too_large() -> Self {
        let mib = RESPONSE_BYTES_MAX >> 20;
        let message = format!("the response is larger than {mib} MiB: select less at a time");
        Self::new("RESPONSE_TOO_LARGE", message)
    }

    pub(crate) fn replaced() -> Self {
        let message = "an import has replaced the database: open a new stream";
        Self::new("STREAM_EXPIRED", message)
    }

    /// `action` continues the words "cannot ...".
    pub(crate) fn file(action: &str, error: &io::Error) -> Self {
        if error.kind() == ErrorKind::StorageFull {
            let message = format!("cannot {action}: the volume is full; raise its size");
            return Self::new("SQLITE_FULL", message);
        }
        Self::new("SQLITE_IOERR", format!("cannot {action}: {error}"))
    }

    /// Converts a result code of SQLite, which can be an extended one.
    pub(crate) fn sqlite(result: i32, message: String) -> Self {
        let code = match result & 0xff {
            ffi::SQLITE_INTERNAL => "SQLITE_INTERNAL",
            ffi::SQLITE_PERM => "SQLITE_PERM",
            ffi::SQLITE_ABORT => "SQLITE_ABORT",
            ffi::SQLITE_BUSY => "SQLITE_BUSY",
            ffi::SQLITE_LOCKED => "SQLITE_LOCKED",
            ffi::SQLITE_NOMEM => "SQLITE_NOMEM",
            ffi::SQLITE_READONLY => "SQLITE_READONLY",
            ffi::SQLITE_INTERRUPT => "SQLITE_INTERRUPT",
            ffi::SQLITE_IOERR => "SQLITE_IOERR",
            ffi::SQLITE_CORRUPT => "SQLITE_CORRUPT",
            ffi::SQLITE_NOTFOUND => "SQLITE_NOTFOUND",
            ffi::SQLITE_FULL => "SQLITE_FULL",
            ffi::SQLITE_CANTOPEN => "SQLITE_CANTOPEN",
            ffi::SQLITE_PROTOCOL => "SQLITE_PROTOCOL",
            ffi::SQLITE_SCHEMA => "SQLITE_SCHEMA",
            ffi::SQLITE_TOOBIG => "SQLITE_TOOBIG",
            ffi::SQLITE_CONSTRAINT => constraint(result),
            ffi::SQLITE_MISMATCH => "SQLITE_MISMATCH",
            ffi::SQLITE_MISUSE => "SQLITE_MISUSE",
            ffi::SQLITE_AUTH => "SQLITE_AUTH",
            ffi::SQLITE_RANGE => "SQLITE_RANGE",
            ffi::SQLITE_NOTADB => "SQLITE_NOTADB",
            // libSQL has this name for SQLITE_ERROR too.
            _ => "SQLITE_UNKNOWN",
        };

        let advice = match result {
            ffi::SQLITE_BUSY_SNAPSHOT => {
                ": another client has written since this transaction began to read; \
                 repeat it with BEGIN IMMEDIATE"
            }
            ffi::SQLITE_INTERRUPT => ": the statement ran longer than SQLITE_QUERY_TIMEOUT",
            ffi::SQLITE_NOMEM => ": the statement needs more than SQLITE_MEMORY_MIB",
            ffi::SQLITE_FULL => ": raise the size of the volume, or of /tmp for temporary data",
            _ => "",
        };
        Self::new(code, message + advice)
    }

    /// The HTTP status for an error of a whole request.
    pub fn status(&self) -> u16 {
        match self.code {
            "PROTOCOL_ERROR" | "STREAM_EXPIRED" | "IMPORT_INVALID" => 400,
            "UNAUTHORIZED" => 401,
            "NOT_FOUND" => 404,
            "METHOD_NOT_ALLOWED" => 405,
            "REQUEST_TIMEOUT" => 408,
            "IMPORT_RUNNING" => 409,
            "REQUEST_TOO_LARGE" => 413,
            "OVERLOADED" => 503,
            "SQLITE_FULL" => 507,
            _ => 500,
        }
    }

    pub fn to_json(&self) -> String {
        let message = serde_json::Value::from(self.message.as_str());
        let code = self.code;
        // Clients of libSQL compare `code` with the general name.
        if code.starts_with("SQLITE_CONSTRAINT_") {
            let general = r#""code":"SQLITE_CONSTRAINT""#;
            return format!(r#"{{"message":{message},{general},"extended_code":"{code}"}}"#);
        }
        format!(r#"{{"message":{message},"code":"{code}"}}"#)
    }
}

fn constraint(result: i32) -> &'static str {
    match result {
        ffi::SQLITE_CONSTRAINT_CHECK => "SQLITE_CONSTRAINT_CHECK",
        ffi::SQLITE_CONSTRAINT_DATATYPE => "SQLITE_CONSTRAINT_DATATYPE",
        ffi::SQLITE_CONSTRAINT_FOREIGNKEY => "SQLITE_CONSTRAINT_FOREIGNKEY",
        ffi::SQLITE_CONSTRAINT_NOTNULL => "SQLITE_CONSTRAINT_NOTNULL",
        ffi::SQLITE_CONSTRAINT_PRIMARYKEY => "SQLITE_CONSTRAINT_PRIMARYKEY",
        ffi::SQLITE_CONSTRAINT_ROWID => "SQLITE_CONSTRAINT_ROWID",
        ffi::SQLITE_CONSTRAINT_TRIGGER => "SQLITE_CONSTRAINT_TRIGGER",
        ffi::SQLITE_CONSTRAINT_UNIQUE => "SQLITE_CONSTRAINT_UNIQUE",
        _ => "SQLITE_CONSTRAINT",
    }
}
