//! The errors of the client.
use std::io;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

use crate::types::ErrorKind;

/// Why a call failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The node rejected the request, or failed to execute it.
    #[error("{message}")]
    Api {
        kind: ErrorKind,
        message: String,
        status: u16,
    },
    /// No process listens on the socket.
    #[error("no node is running: nothing listens on {}", .0.display())]
    NotRunning(PathBuf),
    /// The connection failed, or the response does not belong to this API.
    #[error("the node did not respond; if it has stopped, see minicloud.log in its data directory")]
    Io(#[from] io::Error),
}

impl ClientError {
    pub(super) fn connecting(socket: &Path, error: io::Error) -> ClientError {
        match error.kind() {
            io::ErrorKind::NotFound
            | io::ErrorKind::ConnectionRefused
            | io::ErrorKind::NotADirectory => ClientError::NotRunning(socket.to_owned()),
            _ => ClientError::Io(io::Error::new(
                error.kind(),
                format!("{}: {error}", socket.display()),
            )),
        }
    }

    /// Reads the error from the body of a response. If the body is not an error of this API, the
    /// message contains the status and the first 200 characters of the body.
    pub(super) fn from_response(status: u16, body: &[u8]) -> ClientError {
        ClientError::from_body(status, body).unwrap_or_else(|| {
            let text = String::from_utf8_lossy(body);
            let text: String = text.trim().chars().take(200).collect();
            ClientError::Api {
                kind: ErrorKind::Internal,
                message: format!("the node responded with status {status}: {text}"),
                status,
            }
        })
    }

    /// Reads an error of this API. A kind that a later version has added counts as internal.
    pub(super) fn from_body(status: u16, body: &[u8]) -> Option<ClientError> {
        let body: Value = serde_json::from_slice(body).ok()?;
        let kind = ErrorKind::deserialize(body.get("kind")?);
        Some(ClientError::Api {
            kind: kind.unwrap_or(ErrorKind::Internal),
            message: body.get("error")?.as_str()?.to_owned(),
            status,
        })
    }

    /// The kind of the error that the node reported. Returns `None` if the call failed for another
    /// reason.
    pub fn kind(&self) -> Option<ErrorKind> {
        match self {
            ClientError::Api { kind, .. } => Some(*kind),
            ClientError::NotRunning(_) | ClientError::Io(_) => None,
        }
    }
}

/// The error of a failed connection or an invalid response.
pub(super) fn broken(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> ClientError {
    ClientError::Io(io::Error::other(error))
}
