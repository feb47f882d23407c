//! Errors of requests, as a status and an error body in the format of the specification. Pure.

use guest_common::reply::Reply;
use serde::Serialize;
use std::fmt::Display;

/// The error codes of the specification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Code {
    BlobUnknown,
    BlobUploadInvalid,
    BlobUploadUnknown,
    DigestInvalid,
    ManifestBlobUnknown,
    ManifestInvalid,
    ManifestUnknown,
    NameInvalid,
    NameUnknown,
    SizeInvalid,
    Unsupported,
    Unknown,
}

/// Why a request failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    pub status: u16,
    pub code: Code,
    pub message: String,
    /// Additional headers, such as the progress of an upload or the allowed methods.
    pub headers: Vec<(&'static str, String)>,
}

#[derive(Serialize)]
struct Body<'a> {
    errors: [Error<'a>; 1],
}

#[derive(Serialize)]
struct Error<'a> {
    code: Code,
    message: &'a str,
}

impl Fault {
    pub fn new(status: u16, code: Code, message: impl Into<String>) -> Self {
        Self {
            status,
            code,
            message: message.into(),
            headers: Vec::new(),
        }
    }

    pub fn unknown_name(name: &str) -> Self {
        Self::new(
            404,
            Code::NameUnknown,
            format!("no such repository: {name}"),
        )
    }

    pub fn unknown_blob() -> Self {
        Self::new(404, Code::BlobUnknown, "no such blob in this repository")
    }

    pub fn unknown_manifest(reference: &str) -> Self {
        Self::new(
            404,
            Code::ManifestUnknown,
            format!("no such manifest in this repository: {reference}"),
        )
    }

    pub fn unknown_upload() -> Self {
        Self::new(
            404,
            Code::BlobUploadUnknown,
            "no such upload: it has ended or was never started",
        )
    }

    pub fn invalid_digest(text: &str) -> Self {
        Self::new(
            400,
            Code::DigestInvalid,
            format!(
                "invalid digest '{text}': use sha256: and 64 lowercase hexadecimal digits, or sha512: and 128"
            ),
        )
    }

    /// The error for a method that the resource does not support. `allow` lists the allowed
    /// methods.
    pub fn unsupported(allow: &'static str) -> Self {
        let message = format!("method not allowed: use one of {allow}");
        Self::new(405, Code::Unsupported, message).header("allow", allow)
    }

    /// The error for a full volume.
    pub fn full() -> Self {
        Self::new(507, Code::Unknown, "the volume of the registry is full")
    }

    /// The error for any other problem with the volume.
    pub fn volume(error: impl Display) -> Self {
        Self::new(
            500,
            Code::Unknown,
            format!("cannot access the volume of the registry: {error}"),
        )
    }

    #[must_use]
    pub fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    pub fn reply(self) -> Reply {
        let body = Body {
            errors: [Error {
                code: self.code,
                message: &self.message,
            }],
        };
        // Serializing two strings cannot fail.
        let body = serde_json::to_vec(&body).unwrap_or_default();

        let mut reply = Reply::new(self.status, "application/json", body);
        reply.headers.extend(self.headers);
        reply
    }
}

impl From<std::io::Error> for Fault {
    fn from(error: std::io::Error) -> Self {
        match error.kind() {
            std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded => Self::full(),
            _ => Self::volume(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_body_has_the_format_of_the_specification() {
        let reply = Fault::new(404, Code::BlobUnknown, "a \"b\"")
            .header("range", "0-1")
            .reply();
        assert_eq!(reply.status, 404);
        assert_eq!(
            reply.body.as_ref(),
            br#"{"errors":[{"code":"BLOB_UNKNOWN","message":"a \"b\""}]}"#
        );
        assert_eq!(
            reply.headers,
            [
                ("content-type", "application/json".to_owned()),
                ("range", "0-1".to_owned())
            ]
        );
    }

    #[test]
    fn a_full_volume_has_its_own_status() {
        assert_eq!(
            Fault::from(std::io::Error::from(std::io::ErrorKind::StorageFull)).status,
            507
        );
        assert_eq!(
            Fault::from(std::io::Error::from(std::io::ErrorKind::NotFound)).status,
            500
        );
    }
}
