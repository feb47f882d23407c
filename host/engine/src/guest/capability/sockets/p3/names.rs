//! Name lookup on the task's own networks, and outside the cluster.
use minicloud_net::NetError;
use wasmtime::component::Accessor;
use wasmtime_wasi::p3::bindings::sockets::ip_name_lookup::{ErrorCode, Host, HostWithStore};
use wasmtime_wasi::p3::bindings::sockets::types::IpAddress;

use super::super::{Sockets, SocketsView};

impl<T> HostWithStore<T> for Sockets {
    async fn resolve_addresses(
        store: &Accessor<T, Self>,
        name: String,
    ) -> wasmtime::Result<Result<Vec<IpAddress>, ErrorCode>> {
        let net = store.with(|mut access| access.get().net.clone());
        Ok(match net.look_up(&name).await {
            Ok(addresses) => Ok(addresses.into_iter().map(IpAddress::from).collect()),
            Err(NetError::Denied) => Err(ErrorCode::AccessDenied),
            Err(NetError::InvalidArgument) => Err(ErrorCode::InvalidArgument),
            Err(NetError::ResolverFailed) => Err(ErrorCode::TemporaryResolverFailure),
            Err(_) => Err(ErrorCode::NameUnresolvable),
        })
    }
}

impl Host for SocketsView<'_> {}
