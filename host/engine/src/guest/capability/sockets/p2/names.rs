//! Name lookup on the task's own networks, and outside the cluster.
use std::net::IpAddr;
use std::vec;

use futures::FutureExt;
use futures::future::BoxFuture;
use minicloud_net::NetError;
use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::sockets::ip_name_lookup::{
    Host, HostResolveAddressStream, ResolveAddressStream,
};
use wasmtime_wasi::p2::bindings::sockets::network::{ErrorCode, IpAddress, Network};
use wasmtime_wasi::p2::{DynPollable, Pollable, SocketResult, subscribe};

use super::super::{SocketsView, cast_handle};

enum LookUp {
    Waiting(BoxFuture<'static, Result<Vec<IpAddr>, NetError>>),
    /// The addresses that the guest has not read yet.
    Found(vec::IntoIter<IpAddr>),
    Failed(ErrorCode),
}

#[wasmtime_wasi::async_trait]
impl Pollable for LookUp {
    async fn ready(&mut self) {
        let LookUp::Waiting(answer) = self else {
            return;
        };
        *self = match answer.await {
            Ok(addresses) => LookUp::Found(addresses.into_iter()),
            Err(NetError::Denied) => LookUp::Failed(ErrorCode::AccessDenied),
            Err(NetError::InvalidArgument) => LookUp::Failed(ErrorCode::InvalidArgument),
            Err(NetError::ResolverFailed) => LookUp::Failed(ErrorCode::TemporaryResolverFailure),
            Err(_) => LookUp::Failed(ErrorCode::NameUnresolvable),
        };
    }
}

impl Host for SocketsView<'_> {
    fn resolve_addresses(
        &mut self,
        _network: Resource<Network>,
        name: String,
    ) -> SocketResult<Resource<ResolveAddressStream>> {
        let net = self.net.clone();
        let mut look_up = LookUp::Waiting(Box::pin(async move { net.look_up(&name).await }));

        look_up.ready().now_or_never();
        match look_up {
            LookUp::Failed(code) => Err(code.into()),
            look_up => Ok(cast_handle(&self.table.push(look_up)?)),
        }
    }
}

impl HostResolveAddressStream for SocketsView<'_> {
    fn resolve_next_address(
        &mut self,
        stream: Resource<ResolveAddressStream>,
    ) -> SocketResult<Option<IpAddress>> {
        let look_up = self.table.get_mut(&cast_handle::<_, LookUp>(&stream))?;

        look_up.ready().now_or_never();
        match look_up {
            LookUp::Waiting(_) => Err(ErrorCode::WouldBlock.into()),
            LookUp::Found(addresses) => Ok(addresses.next().map(IpAddress::from)),
            LookUp::Failed(code) => Err((*code).into()),
        }
    }

    fn subscribe(
        &mut self,
        stream: Resource<ResolveAddressStream>,
    ) -> wasmtime::Result<Resource<DynPollable>> {
        subscribe(self.table, cast_handle::<_, LookUp>(&stream))
    }

    fn drop(&mut self, stream: Resource<ResolveAddressStream>) -> wasmtime::Result<()> {
        self.table.delete(cast_handle::<_, LookUp>(&stream))?;
        Ok(())
    }
}
