//! TCP sockets with the start and finish calls of WASI 0.2. minicloud-net keeps the state of the
//! sockets.
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use minicloud_net::{Listener, TcpOptions, TcpSocket};
use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::sockets::network::{
    ErrorCode, IpAddressFamily, IpSocketAddress, Network,
};
use wasmtime_wasi::p2::bindings::sockets::tcp::{self, Duration, HostTcpSocket, ShutdownType};
use wasmtime_wasi::p2::bindings::sockets::tcp_create_socket;
use wasmtime_wasi::p2::{
    DynInputStream, DynOutputStream, DynPollable, Pollable, SocketResult, subscribe,
};

use super::super::{SocketsView, cast_handle};
use super::streams::{Reader, Writer};
use super::{fail, family, no_wake, wasi_family};

type Handle = Resource<tcp::TcpSocket>;

/// A call that the guest has started but not finished.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Started {
    Bind,
    Connect,
    Listen,
}

struct Tcp {
    socket: TcpSocket,
    started: Option<Started>,
    /// Set once the socket listens.
    listener: Option<Arc<Listener>>,
    /// Set once the socket is connected.
    streams: Option<(Reader, Writer)>,
}

impl Tcp {
    fn new(socket: TcpSocket) -> Tcp {
        Tcp {
            socket,
            started: None,
            listener: None,
            streams: None,
        }
    }

    /// Checks that no other call is in progress.
    fn check_idle(&self) -> SocketResult<()> {
        match self.started {
            Some(_) => Err(ErrorCode::ConcurrencyConflict.into()),
            None => Ok(()),
        }
    }

    fn finish(&mut self, expected: Started) -> SocketResult<()> {
        if self.started != Some(expected) {
            return Err(ErrorCode::NotInProgress.into());
        }
        self.started = None;
        Ok(())
    }

    fn open_streams(&mut self) -> SocketResult<(DynInputStream, DynOutputStream)> {
        let (reader, writer) = self.socket.take_streams().map_err(fail)?;
        let reader = Reader::new(reader);
        let writer = Writer::new(writer);
        self.streams = Some((reader.clone(), writer.clone()));
        Ok((Box::new(reader), Box::new(writer)))
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Tcp {
    async fn ready(&mut self) {
        match (self.started, &self.listener) {
            (Some(Started::Connect), _) => {
                // The socket keeps the result for `finish_connect`.
                let _ = poll_fn(|cx| self.socket.poll_connect(cx)).await;
            }
            (None, Some(listener)) => poll_fn(|cx| listener.poll_acceptable(cx)).await,
            _ => {}
        }
    }
}

impl SocketsView<'_> {
    fn tcp(&mut self, handle: &Handle) -> SocketResult<&mut Tcp> {
        Ok(self.table.get_mut(&cast_handle::<_, Tcp>(handle))?)
    }

    fn set_tcp(
        &mut self,
        handle: &Handle,
        change: impl FnOnce(&mut TcpOptions),
    ) -> SocketResult<()> {
        let socket = &mut self.tcp(handle)?.socket;
        let mut options = socket.options();
        change(&mut options);
        socket.set_options(options).map_err(fail)
    }
}

impl tcp_create_socket::Host for SocketsView<'_> {
    fn create_tcp_socket(&mut self, wanted: IpAddressFamily) -> SocketResult<Handle> {
        let socket = TcpSocket::new(self.net.clone(), family(wanted));
        Ok(cast_handle(&self.table.push(Tcp::new(socket))?))
    }
}

impl tcp::Host for SocketsView<'_> {}

impl HostTcpSocket for SocketsView<'_> {
    async fn start_bind(
        &mut self,
        handle: Handle,
        _: Resource<Network>,
        address: IpSocketAddress,
    ) -> SocketResult<()> {
        let tcp = self.tcp(&handle)?;
        tcp.check_idle()?;
        tcp.socket.bind(address.into()).map_err(fail)?;
        tcp.started = Some(Started::Bind);
        Ok(())
    }

    fn finish_bind(&mut self, handle: Handle) -> SocketResult<()> {
        self.tcp(&handle)?.finish(Started::Bind)
    }

    fn start_connect(
        &mut self,
        handle: Handle,
        _: Resource<Network>,
        address: IpSocketAddress,
    ) -> SocketResult<()> {
        let tcp = self.tcp(&handle)?;
        tcp.check_idle()?;
        tcp.socket.start_connect(address.into()).map_err(fail)?;
        tcp.started = Some(Started::Connect);
        Ok(())
    }

    fn finish_connect(
        &mut self,
        handle: Handle,
    ) -> SocketResult<(Resource<DynInputStream>, Resource<DynOutputStream>)> {
        let tcp = self.tcp(&handle)?;
        if tcp.started != Some(Started::Connect) {
            return Err(ErrorCode::NotInProgress.into());
        }
        let Poll::Ready(connected) = tcp.socket.poll_connect(&mut no_wake()) else {
            return Err(ErrorCode::WouldBlock.into());
        };
        tcp.started = None;
        connected.map_err(fail)?;

        let (input, output) = tcp.open_streams()?;
        let parent = cast_handle::<_, Tcp>(&handle);
        let input = self.table.push_child(input, &parent)?;
        let output = self.table.push_child(output, &parent)?;
        Ok((input, output))
    }

    async fn start_listen(&mut self, handle: Handle) -> SocketResult<()> {
        let tcp = self.tcp(&handle)?;
        tcp.check_idle()?;
        if !tcp.socket.is_bound() {
            // Unlike WASI 0.3, WASI 0.2 does not bind a socket implicitly.
            return Err(ErrorCode::InvalidState.into());
        }
        tcp.listener = Some(tcp.socket.listen().map_err(fail)?);
        tcp.started = Some(Started::Listen);
        Ok(())
    }

    fn finish_listen(&mut self, handle: Handle) -> SocketResult<()> {
        self.tcp(&handle)?.finish(Started::Listen)
    }

    fn accept(
        &mut self,
        handle: Handle,
    ) -> SocketResult<(Handle, Resource<DynInputStream>, Resource<DynOutputStream>)> {
        let accepted = self.tcp(&handle)?.socket.try_accept().map_err(fail)?;
        let mut tcp = Tcp::new(accepted.ok_or(ErrorCode::WouldBlock)?);
        let (input, output) = tcp.open_streams()?;

        let parent = self.table.push(tcp)?;
        let input = self.table.push_child(input, &parent)?;
        let output = self.table.push_child(output, &parent)?;
        Ok((cast_handle(&parent), input, output))
    }

    fn local_address(&mut self, handle: Handle) -> SocketResult<IpSocketAddress> {
        let address = self.tcp(&handle)?.socket.local_address();
        Ok(address.map_err(fail)?.into())
    }

    fn remote_address(&mut self, handle: Handle) -> SocketResult<IpSocketAddress> {
        let address = self.tcp(&handle)?.socket.remote_address();
        Ok(address.map_err(fail)?.into())
    }

    fn is_listening(&mut self, handle: Handle) -> wasmtime::Result<bool> {
        let tcp = self.table.get(&cast_handle::<_, Tcp>(&handle))?;
        Ok(tcp.socket.is_listening())
    }

    fn address_family(&mut self, handle: Handle) -> wasmtime::Result<IpAddressFamily> {
        let tcp = self.table.get(&cast_handle::<_, Tcp>(&handle))?;
        Ok(wasi_family(tcp.socket.family()))
    }

    fn set_listen_backlog_size(&mut self, handle: Handle, connections: u64) -> SocketResult<()> {
        let socket = &mut self.tcp(&handle)?.socket;
        socket.set_backlog(connections).map_err(fail)
    }

    fn keep_alive_enabled(&mut self, handle: Handle) -> SocketResult<bool> {
        Ok(self.tcp(&handle)?.socket.options().keep_alive)
    }

    fn set_keep_alive_enabled(&mut self, handle: Handle, enabled: bool) -> SocketResult<()> {
        self.set_tcp(&handle, |options| options.keep_alive = enabled)
    }

    fn keep_alive_idle_time(&mut self, handle: Handle) -> SocketResult<Duration> {
        Ok(self.tcp(&handle)?.socket.options().keep_alive_idle_ns)
    }

    fn set_keep_alive_idle_time(&mut self, handle: Handle, ns: Duration) -> SocketResult<()> {
        self.set_tcp(&handle, |options| options.keep_alive_idle_ns = ns)
    }

    fn keep_alive_interval(&mut self, handle: Handle) -> SocketResult<Duration> {
        Ok(self.tcp(&handle)?.socket.options().keep_alive_interval_ns)
    }

    fn set_keep_alive_interval(&mut self, handle: Handle, ns: Duration) -> SocketResult<()> {
        self.set_tcp(&handle, |options| options.keep_alive_interval_ns = ns)
    }

    fn keep_alive_count(&mut self, handle: Handle) -> SocketResult<u32> {
        Ok(self.tcp(&handle)?.socket.options().keep_alive_count)
    }

    fn set_keep_alive_count(&mut self, handle: Handle, count: u32) -> SocketResult<()> {
        self.set_tcp(&handle, |options| options.keep_alive_count = count)
    }

    fn hop_limit(&mut self, handle: Handle) -> SocketResult<u8> {
        Ok(self.tcp(&handle)?.socket.options().hop_limit)
    }

    fn set_hop_limit(&mut self, handle: Handle, hops: u8) -> SocketResult<()> {
        self.set_tcp(&handle, |options| options.hop_limit = hops)
    }

    fn receive_buffer_size(&mut self, handle: Handle) -> SocketResult<u64> {
        Ok(self.tcp(&handle)?.socket.options().receive_buffer_bytes)
    }

    fn set_receive_buffer_size(&mut self, handle: Handle, bytes: u64) -> SocketResult<()> {
        self.set_tcp(&handle, |options| options.receive_buffer_bytes = bytes)
    }

    fn send_buffer_size(&mut self, handle: Handle) -> SocketResult<u64> {
        Ok(self.tcp(&handle)?.socket.options().send_buffer_bytes)
    }

    fn set_send_buffer_size(&mut self, handle: Handle, bytes: u64) -> SocketResult<()> {
        self.set_tcp(&handle, |options| options.send_buffer_bytes = bytes)
    }

    fn subscribe(&mut self, handle: Handle) -> wasmtime::Result<Resource<DynPollable>> {
        subscribe(self.table, cast_handle::<_, Tcp>(&handle))
    }

    fn shutdown(&mut self, handle: Handle, how: ShutdownType) -> SocketResult<()> {
        let Some((reader, writer)) = &self.tcp(&handle)?.streams else {
            return Err(ErrorCode::InvalidState.into());
        };
        if !matches!(how, ShutdownType::Send) {
            reader.close();
        }
        if !matches!(how, ShutdownType::Receive) {
            writer.close();
        }
        Ok(())
    }

    fn drop(&mut self, handle: Handle) -> wasmtime::Result<()> {
        self.table.delete(cast_handle::<_, Tcp>(&handle))?;
        Ok(())
    }
}
