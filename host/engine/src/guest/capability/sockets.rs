//! `wasi:sockets` on the virtual network. Both versions of WASI use the sockets of minicloud-net.
//!
//! wasmtime-wasi's own implementation uses sockets of the operating system, and is not linked. Its
//! generated traits are implemented here on `SocketsView`. In these traits, handles have the
//! resource types of wasmtime-wasi, but the table contains resources of this module. `cast_handle`
//! converts the handles.
pub(crate) mod p2;
pub(crate) mod p3;

use minicloud_net::{NetError, TaskNet};
use wasmtime::component::{HasData, Resource, ResourceTable};
use wasmtime_wasi::sockets::ErrorCode;

/// The network and the resource table of a task, for the duration of one host call.
pub struct SocketsView<'a> {
    pub net: &'a TaskNet,
    pub table: &'a mut ResourceTable,
}

/// Marker for the linker: host functions that are linked with it receive a `SocketsView`.
pub(crate) struct Sockets;

impl HasData for Sockets {
    type Data<'a> = SocketsView<'a>;
}

/// Converts a handle between the resource type of wasmtime-wasi and that of the resource in the
/// table. The index in the table stays the same.
fn cast_handle<Theirs: 'static, Ours: 'static>(handle: &Resource<Theirs>) -> Resource<Ours> {
    if handle.owned() {
        Resource::new_own(handle.rep())
    } else {
        Resource::new_borrow(handle.rep())
    }
}

fn error_code(error: NetError) -> ErrorCode {
    match error {
        NetError::Refused => ErrorCode::ConnectionRefused,
        NetError::TimedOut => ErrorCode::Timeout,
        NetError::Unreachable => ErrorCode::RemoteUnreachable,
        NetError::Denied => ErrorCode::AccessDenied,
        NetError::Reset => ErrorCode::ConnectionReset,
        NetError::Aborted => ErrorCode::ConnectionAborted,
        NetError::Broken => ErrorCode::ConnectionBroken,
        NetError::AddressInUse => ErrorCode::AddressInUse,
        NetError::AddressNotBindable => ErrorCode::AddressNotBindable,
        NetError::InvalidState | NetError::NotConnected => ErrorCode::InvalidState,
        NetError::InvalidArgument => ErrorCode::InvalidArgument,
        NetError::DatagramTooLarge => ErrorCode::DatagramTooLarge,
        NetError::TooManySockets => ErrorCode::OutOfMemory,
        NetError::NameNotFound | NetError::ResolverFailed | NetError::WouldBlock => {
            ErrorCode::Other
        }
    }
}
