//! Errors of the virtual network, in the terms of the socket calls that report them.
//!
//! `engine` maps them to the error codes of WASI; `node` maps them to its own errors and to QUIC
//! reset codes.
use std::io;

use crate::limits::DATAGRAM_BYTES_MAX;

/// Why an operation on the virtual network failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum NetError {
    /// No listener is bound to the address, or every backend refused.
    #[error("connection refused: nothing accepts connections at this address")]
    Refused,
    #[error("timed out: the other end did not answer")]
    TimedOut,
    /// The address does not exist, or the task shares no network with it.
    #[error("address unreachable: this task has no route to it")]
    Unreachable,
    #[error("access denied: no egress rule of this task allows the destination")]
    Denied,
    /// The other end aborted the connection.
    #[error("connection reset by peer")]
    Reset,
    /// This end was closed because its task was stopped.
    #[error("aborted: the task is detached from the network")]
    Aborted,
    /// This end has already closed its sending side.
    #[error("broken pipe: this end of the connection is closed for writing")]
    Broken,
    #[error("address in use: another socket of this task is bound to it")]
    AddressInUse,
    #[error("cannot bind to this address: it does not belong to this task")]
    AddressNotBindable,
    #[error("the socket is in the wrong state for this call")]
    InvalidState,
    #[error("invalid argument: this call does not accept the address or size")]
    InvalidArgument,
    #[error("name not found on any network of this task")]
    NameNotFound,
    #[error("the resolver of the node did not answer")]
    ResolverFailed,
    #[error("the socket is not connected")]
    NotConnected,
    #[error("not enough buffer space: wait until the connection is writable")]
    WouldBlock,
    #[error("datagram too large: the limit is {max} bytes", max = DATAGRAM_BYTES_MAX)]
    DatagramTooLarge,
    #[error("too many sockets or connections in this task: close some first")]
    TooManySockets,
}

impl From<NetError> for io::Error {
    fn from(error: NetError) -> Self {
        let kind = match error {
            NetError::Refused => io::ErrorKind::ConnectionRefused,
            NetError::Denied => io::ErrorKind::PermissionDenied,
            NetError::TimedOut | NetError::ResolverFailed => io::ErrorKind::TimedOut,
            NetError::Unreachable => io::ErrorKind::HostUnreachable,
            NetError::Reset => io::ErrorKind::ConnectionReset,
            NetError::Aborted => io::ErrorKind::ConnectionAborted,
            NetError::Broken => io::ErrorKind::BrokenPipe,
            NetError::AddressInUse => io::ErrorKind::AddrInUse,
            NetError::AddressNotBindable => io::ErrorKind::AddrNotAvailable,
            NetError::InvalidState | NetError::InvalidArgument | NetError::DatagramTooLarge => {
                io::ErrorKind::InvalidInput
            }
            NetError::NameNotFound => io::ErrorKind::NotFound,
            NetError::NotConnected => io::ErrorKind::NotConnected,
            NetError::WouldBlock => io::ErrorKind::WouldBlock,
            NetError::TooManySockets => io::ErrorKind::QuotaExceeded,
        };

        io::Error::new(kind, error)
    }
}
