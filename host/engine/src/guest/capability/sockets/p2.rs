//! `wasi:sockets` of WASI 0.2, with pairs of start and finish calls, `wasi:io` streams and
//! pollables.
mod names;
mod streams;
mod tcp;
mod udp;

pub(crate) use streams::Reader;

use std::task::{Context, Waker};

use minicloud_net::{Family, NetError};
use wasmtime::component::{Linker, Resource};
use wasmtime_wasi::p2::bindings::sockets::network::{self, ErrorCode, IpAddressFamily, Network};
use wasmtime_wasi::p2::bindings::sockets::{
    instance_network, ip_name_lookup, tcp as wasi_tcp, tcp_create_socket, udp as wasi_udp,
    udp_create_socket,
};
use wasmtime_wasi::p2::{IoError, SocketError};

use super::{Sockets, SocketsView, cast_handle, error_code};
use crate::guest::store::GuestState;

/// Links all of `wasi:sockets@0.2`.
pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    let options = network::LinkOptions::default();
    network::add_to_linker::<_, Sockets>(linker, &options, GuestState::sockets)?;
    instance_network::add_to_linker::<_, Sockets>(linker, GuestState::sockets)?;
    ip_name_lookup::add_to_linker::<_, Sockets>(linker, GuestState::sockets)?;
    wasi_tcp::add_to_linker::<_, Sockets>(linker, GuestState::sockets)?;
    tcp_create_socket::add_to_linker::<_, Sockets>(linker, GuestState::sockets)?;
    wasi_udp::add_to_linker::<_, Sockets>(linker, GuestState::sockets)?;
    udp_create_socket::add_to_linker::<_, Sockets>(linker, GuestState::sockets)
}

/// The capability to use the network. Every task has it, and the virtual network decides what the
/// task can reach.
struct NetworkCapability;

impl network::Host for SocketsView<'_> {
    fn convert_error_code(&mut self, error: SocketError) -> wasmtime::Result<ErrorCode> {
        error.downcast()
    }

    fn network_error_code(
        &mut self,
        error: Resource<IoError>,
    ) -> wasmtime::Result<Option<ErrorCode>> {
        let error = self.table.get(&error)?.downcast_ref::<NetError>();
        Ok(error.map(|error| error_code(*error).into()))
    }
}

impl network::HostNetwork for SocketsView<'_> {
    fn drop(&mut self, network: Resource<Network>) -> wasmtime::Result<()> {
        self.table
            .delete(cast_handle::<_, NetworkCapability>(&network))?;
        Ok(())
    }
}

impl instance_network::Host for SocketsView<'_> {
    fn instance_network(&mut self) -> wasmtime::Result<Resource<Network>> {
        Ok(cast_handle(&self.table.push(NetworkCapability)?))
    }
}

fn fail(error: NetError) -> SocketError {
    error_code(error).into()
}

fn family(family: IpAddressFamily) -> Family {
    match family {
        IpAddressFamily::Ipv4 => Family::V4,
        IpAddressFamily::Ipv6 => Family::V6,
    }
}

fn wasi_family(family: Family) -> IpAddressFamily {
    match family {
        Family::V4 => IpAddressFamily::Ipv4,
        Family::V6 => IpAddressFamily::Ipv6,
    }
}

/// Returns a context without a waker, for calls that must not wait. A guest that waits polls
/// `ready` instead.
fn no_wake() -> Context<'static> {
    Context::from_waker(Waker::noop())
}
