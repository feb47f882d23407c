//! UDP sockets of WASI 0.2. A socket and its pair of datagram streams share one socket of
//! minicloud-net.
use std::future::poll_fn;
use std::sync::Arc;

use minicloud_net::{UdpOptions, UdpSocket};
use parking_lot::{Mutex, MutexGuard};
use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::sockets::network::{
    ErrorCode, IpAddressFamily, IpSocketAddress, Network,
};
use wasmtime_wasi::p2::bindings::sockets::udp::{
    self, HostIncomingDatagramStream, HostOutgoingDatagramStream, HostUdpSocket, IncomingDatagram,
    IncomingDatagramStream, OutgoingDatagram, OutgoingDatagramStream,
};
use wasmtime_wasi::p2::bindings::sockets::udp_create_socket;
use wasmtime_wasi::p2::{DynPollable, Pollable, SocketError, SocketResult, subscribe};

use super::super::{SocketsView, cast_handle};
use super::{fail, family, wasi_family};

/// Maximum number of datagrams of one `receive` or `send`.
const DATAGRAMS_MAX: usize = 16;
/// Bytes after which `receive` returns no further datagram.
const RECEIVE_BYTES_MAX: usize = 64 << 10;

type Handle = Resource<udp::UdpSocket>;

#[derive(Clone)]
struct Shared(Arc<Mutex<UdpSocket>>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, UdpSocket> {
        self.0.lock()
    }
}

struct Udp {
    socket: Shared,
    bind_started: bool,
}

struct Incoming(Shared);

struct Outgoing {
    socket: Shared,
    /// Number of datagrams that `check_send` has permitted for the next `send`.
    permitted: usize,
}

#[wasmtime_wasi::async_trait]
impl Pollable for Udp {
    async fn ready(&mut self) {}
}

#[wasmtime_wasi::async_trait]
impl Pollable for Incoming {
    async fn ready(&mut self) {
        poll_fn(|cx| self.0.lock().poll_receivable(cx)).await;
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Outgoing {
    async fn ready(&mut self) {}
}

impl SocketsView<'_> {
    fn udp(&mut self, handle: &Handle) -> SocketResult<&mut Udp> {
        Ok(self.table.get_mut(&cast_handle::<_, Udp>(handle))?)
    }

    fn set_udp(
        &mut self,
        handle: &Handle,
        change: impl FnOnce(&mut UdpOptions),
    ) -> SocketResult<()> {
        let mut socket = self.udp(handle)?.socket.lock();
        let mut options = socket.options();
        change(&mut options);
        socket.set_options(options).map_err(fail)
    }

    fn has_streams(&self, handle: &Handle) -> SocketResult<bool> {
        let mut children = self.table.iter_children(&cast_handle::<_, Udp>(handle))?;
        Ok(children.any(|child| child.is::<Incoming>() || child.is::<Outgoing>()))
    }
}

impl udp_create_socket::Host for SocketsView<'_> {
    async fn create_udp_socket(&mut self, wanted: IpAddressFamily) -> SocketResult<Handle> {
        let socket = UdpSocket::new(self.net.clone(), family(wanted));
        let socket = Shared(Arc::new(Mutex::new(socket)));
        Ok(cast_handle(&self.table.push(Udp {
            socket,
            bind_started: false,
        })?))
    }
}

impl udp::Host for SocketsView<'_> {}

impl HostUdpSocket for SocketsView<'_> {
    async fn start_bind(
        &mut self,
        handle: Handle,
        _: Resource<Network>,
        address: IpSocketAddress,
    ) -> SocketResult<()> {
        let udp = self.udp(&handle)?;
        if udp.bind_started {
            return Err(ErrorCode::ConcurrencyConflict.into());
        }
        udp.socket.lock().bind(address.into()).map_err(fail)?;
        udp.bind_started = true;
        Ok(())
    }

    fn finish_bind(&mut self, handle: Handle) -> SocketResult<()> {
        let udp = self.udp(&handle)?;
        if !udp.bind_started {
            return Err(ErrorCode::NotInProgress.into());
        }
        udp.bind_started = false;
        Ok(())
    }

    async fn stream(
        &mut self,
        handle: Handle,
        remote: Option<IpSocketAddress>,
    ) -> SocketResult<(
        Resource<IncomingDatagramStream>,
        Resource<OutgoingDatagramStream>,
    )> {
        if self.has_streams(&handle)? {
            return Err(SocketError::trap(wasmtime::Error::msg(
                "the previous datagram streams of the socket are still open",
            )));
        }

        let shared = self.udp(&handle)?.socket.clone();
        {
            let mut socket = shared.lock();
            socket.local_address().map_err(fail)?;
            match remote {
                Some(remote) => socket.connect(remote.into()).map_err(fail)?,
                // An error only means that the socket is not connected.
                None => drop(socket.disconnect()),
            }
        }

        let parent = cast_handle::<_, Udp>(&handle);
        let incoming = self.table.push_child(Incoming(shared.clone()), &parent)?;
        let outgoing = Outgoing {
            socket: shared,
            permitted: 0,
        };
        let outgoing = self.table.push_child(outgoing, &parent)?;
        Ok((cast_handle(&incoming), cast_handle(&outgoing)))
    }

    fn local_address(&mut self, handle: Handle) -> SocketResult<IpSocketAddress> {
        let address = self.udp(&handle)?.socket.lock().local_address();
        Ok(address.map_err(fail)?.into())
    }

    fn remote_address(&mut self, handle: Handle) -> SocketResult<IpSocketAddress> {
        let address = self.udp(&handle)?.socket.lock().remote_address();
        Ok(address.map_err(fail)?.into())
    }

    fn address_family(&mut self, handle: Handle) -> wasmtime::Result<IpAddressFamily> {
        let udp = self.table.get(&cast_handle::<_, Udp>(&handle))?;
        Ok(wasi_family(udp.socket.lock().family()))
    }

    fn unicast_hop_limit(&mut self, handle: Handle) -> SocketResult<u8> {
        Ok(self.udp(&handle)?.socket.lock().options().hop_limit)
    }

    fn set_unicast_hop_limit(&mut self, handle: Handle, hops: u8) -> SocketResult<()> {
        self.set_udp(&handle, |options| options.hop_limit = hops)
    }

    fn receive_buffer_size(&mut self, handle: Handle) -> SocketResult<u64> {
        let options = self.udp(&handle)?.socket.lock().options();
        Ok(options.receive_buffer_bytes)
    }

    fn set_receive_buffer_size(&mut self, handle: Handle, bytes: u64) -> SocketResult<()> {
        self.set_udp(&handle, |options| options.receive_buffer_bytes = bytes)
    }

    fn send_buffer_size(&mut self, handle: Handle) -> SocketResult<u64> {
        Ok(self.udp(&handle)?.socket.lock().options().send_buffer_bytes)
    }

    fn set_send_buffer_size(&mut self, handle: Handle, bytes: u64) -> SocketResult<()> {
        self.set_udp(&handle, |options| options.send_buffer_bytes = bytes)
    }

    fn subscribe(&mut self, handle: Handle) -> wasmtime::Result<Resource<DynPollable>> {
        subscribe(self.table, cast_handle::<_, Udp>(&handle))
    }

    fn drop(&mut self, handle: Handle) -> wasmtime::Result<()> {
        self.table.delete(cast_handle::<_, Udp>(&handle))?;
        Ok(())
    }
}

impl HostIncomingDatagramStream for SocketsView<'_> {
    fn receive(
        &mut self,
        stream: Resource<IncomingDatagramStream>,
        max_results: u64,
    ) -> SocketResult<Vec<IncomingDatagram>> {
        let socket = self
            .table
            .get(&cast_handle::<_, Incoming>(&stream))?
            .0
            .lock();
        let max_results = usize::try_from(max_results).unwrap_or(usize::MAX);
        let count = max_results.min(DATAGRAMS_MAX);

        let mut datagrams = Vec::new();
        let mut bytes = 0;
        while datagrams.len() < count && bytes < RECEIVE_BYTES_MAX {
            // Only the next call can report the refusal.
            if !datagrams.is_empty() && socket.has_refusal() {
                break;
            }

            match socket.try_receive() {
                Ok(Some(datagram)) => {
                    bytes += datagram.payload.len();
                    datagrams.push(IncomingDatagram {
                        data: datagram.payload.into(),
                        remote_address: datagram.source.into(),
                    });
                }
                Ok(None) => break,
                // Return the datagrams received so far.
                Err(_) if !datagrams.is_empty() => break,
                Err(error) => return Err(fail(error)),
            }
        }
        Ok(datagrams)
    }

    fn subscribe(
        &mut self,
        stream: Resource<IncomingDatagramStream>,
    ) -> wasmtime::Result<Resource<DynPollable>> {
        subscribe(self.table, cast_handle::<_, Incoming>(&stream))
    }

    fn drop(&mut self, stream: Resource<IncomingDatagramStream>) -> wasmtime::Result<()> {
        self.table.delete(cast_handle::<_, Incoming>(&stream))?;
        Ok(())
    }
}

impl HostOutgoingDatagramStream for SocketsView<'_> {
    /// Sending never waits. If a buffer on the way is full, the datagram is dropped, as UDP
    /// permits.
    fn check_send(&mut self, stream: Resource<OutgoingDatagramStream>) -> SocketResult<u64> {
        self.table
            .get_mut(&cast_handle::<_, Outgoing>(&stream))?
            .permitted = DATAGRAMS_MAX;
        Ok(DATAGRAMS_MAX as u64)
    }

    fn send(
        &mut self,
        stream: Resource<OutgoingDatagramStream>,
        datagrams: Vec<OutgoingDatagram>,
    ) -> SocketResult<u64> {
        let outgoing = self.table.get_mut(&cast_handle::<_, Outgoing>(&stream))?;
        if datagrams.len() > std::mem::take(&mut outgoing.permitted) {
            return Err(SocketError::trap(wasmtime::Error::msg(
                "send exceeds what check-send permitted",
            )));
        }

        let mut socket = outgoing.socket.lock();
        let mut sent = 0;
        for datagram in datagrams {
            // Only the next call can report the refusal.
            if sent > 0 && socket.has_refusal() {
                break;
            }

            let remote = datagram.remote_address.map(Into::into);
            match socket.send(datagram.data.into(), remote) {
                Ok(()) => sent += 1,
                Err(_) if sent > 0 => break,
                Err(error) => return Err(fail(error)),
            }
        }
        Ok(sent)
    }

    fn subscribe(
        &mut self,
        stream: Resource<OutgoingDatagramStream>,
    ) -> wasmtime::Result<Resource<DynPollable>> {
        subscribe(self.table, cast_handle::<_, Outgoing>(&stream))
    }

    async fn drop(&mut self, stream: Resource<OutgoingDatagramStream>) -> wasmtime::Result<()> {
        self.table.delete(cast_handle::<_, Outgoing>(&stream))?;
        Ok(())
    }
}
