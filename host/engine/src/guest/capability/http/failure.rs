//! Why an outgoing request has failed, in the error codes of `wasi:http`.
use std::io;

use h2::Reason;
use hyper_util::client::legacy;
use minicloud_net::NetError;
use wasmtime_wasi_http::Error;

use crate::guest::capability::tls::tls_error;

type AnyError = dyn std::error::Error + 'static;

/// Converts an error of the pooled client.
pub(super) fn request_error(error: &AnyError) -> Error {
    if let Some(error) = cause::<NetError>(error) {
        connect_error(*error)
    } else if let Some(error) = cause::<io::Error>(error) {
        transport_error(error)
    } else if cause(error).is_some_and(is_disconnect) {
        Error::ConnectionTerminated
    } else {
        Error::HttpProtocolError
    }
}

/// How far a failed request has got. This decides whether it may be sent again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// The server has not processed the request.
    Unprocessed,
    /// The connection has ended while the request may have waited for an HTTP/2 stream.
    Dropped,
    /// The connection has ended. The server may have processed the request.
    Disconnected,
    /// Another attempt would fail too.
    Failed,
}

impl Progress {
    pub(super) fn of(error: &legacy::Error) -> Progress {
        if is_unprocessed(error) || has_missed_connection(error) || is_returned(error) {
            Progress::Unprocessed
        } else if is_dropped(error) {
            Progress::Dropped
        } else if cause(error).is_some_and(is_disconnect) {
            Progress::Disconnected
        } else {
            Progress::Failed
        }
    }
}

/// Whether hyper has dropped a request. It does so with one that waits for a free HTTP/2 stream when the
/// server ends the connection.
fn is_dropped(error: &AnyError) -> bool {
    // Only the text identifies the second error.
    cause::<hyper::Error>(error)
        .is_some_and(|error| error.is_canceled() || error.to_string() == "dispatch task is gone")
}

/// Whether a connection has ended before it took the request. Only the text identifies this error.
fn is_returned(error: &legacy::Error) -> bool {
    error.to_string() == "client error (Canceled)"
}

/// Whether a request has waited for an HTTP/2 connection that others used up first. hyper does not export
/// the kind of this error. The request has no connection, although the connector has not failed.
fn has_missed_connection(error: &legacy::Error) -> bool {
    error.connect_info().is_none()
        && cause::<NetError>(error).is_none()
        && cause::<io::Error>(error).is_none()
}

pub(super) fn is_disconnect(error: &hyper::Error) -> bool {
    error.is_incomplete_message()
        || error.is_closed()
        || error.is_body_write_aborted()
        || is_unprocessed(error)
        || is_dropped(error)
        || cause::<io::Error>(error).is_some_and(is_lost_connection)
}

fn is_lost_connection(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(
        error.kind(),
        BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof
    )
}

/// Whether an HTTP/2 server has declared that it has not looked at the request (RFC 9113, section 8.7).
fn is_unprocessed(error: &AnyError) -> bool {
    cause::<h2::Error>(error).is_some_and(|error| {
        let expected = if error.is_go_away() {
            Reason::NO_ERROR
        } else {
            Reason::REFUSED_STREAM
        };
        error.is_remote() && error.reason() == Some(expected)
    })
}

fn cause<T: std::error::Error + 'static>(error: &AnyError) -> Option<&T> {
    std::iter::successors(Some(error), |error| (*error).source()).find_map(AnyError::downcast_ref)
}

pub(super) fn connect_error(error: NetError) -> Error {
    match error {
        NetError::NameNotFound => Error::DnsError {
            rcode: Some("NXDOMAIN".to_owned()),
            info_code: None,
        },
        NetError::ResolverFailed => Error::DnsTimeout,
        NetError::Denied => Error::HttpRequestDenied,
        NetError::InvalidArgument => Error::HttpRequestUriInvalid,
        NetError::Refused => Error::ConnectionRefused,
        NetError::TimedOut => Error::ConnectionTimeout,
        NetError::Unreachable => Error::DestinationIpUnroutable,
        NetError::TooManySockets => Error::ConnectionLimitReached,
        NetError::Reset | NetError::Aborted | NetError::Broken => Error::ConnectionTerminated,
        other => Error::InternalError(Some(other.to_string())),
    }
}

fn transport_error(error: &io::Error) -> Error {
    match tls_error(error) {
        Some(rustls::Error::InvalidCertificate(_)) => Error::TlsCertificateError,
        Some(rustls::Error::AlertReceived(alert)) => Error::TlsAlertReceived {
            alert_id: Some((*alert).into()),
            alert_message: Some(format!("{alert:?}")),
        },
        Some(_) => Error::TlsProtocolError,
        None if error.kind() == io::ErrorKind::TimedOut => Error::ConnectionTimeout,
        None => Error::ConnectionTerminated,
    }
}
