//! The datagrams between one socket of a task and one peer outside the cluster.
//!
//! The socket of the node is connected. The kernel therefore drops the datagrams of strangers, and
//! reports a closed port of the peer.
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use minicloud_net::limits::DATAGRAM_BYTES_MAX;
use minicloud_net::{FlowReceiver, FlowSender, NetError};
use socket2::{Domain, SockRef, Socket, Type};
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::task::coop::consume_budget;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::net_error;
use super::socket_budget::Slot;
use crate::limits::EGRESS_FLOW_PAUSE;

struct Flow {
    socket: UdpSocket,
    receiver: FlowReceiver,
    _slot: Slot,
}

pub(super) fn open(
    remote: SocketAddr,
    receiver: FlowReceiver,
    slot: Slot,
) -> io::Result<FlowSender> {
    let socket = Socket::new(Domain::for_address(remote), Type::DGRAM, None)?;
    socket.set_nonblocking(true)?;
    socket.connect(&remote.into())?;

    let flow = Arc::new(Flow {
        socket: UdpSocket::from_std(socket.into())?,
        receiver,
        _slot: slot,
    });
    let receiving = AbortOnDropHandle::new(tokio::spawn(flow.clone().receive()));

    Ok(Box::new(move |payload| {
        if receiving.is_finished() {
            return Err(NetError::Aborted);
        }
        flow.send(payload)
    }))
}

impl Flow {
    /// Drops the datagram if the buffer of the socket is full.
    fn send(&self, payload: &[u8]) -> Result<(), NetError> {
        let socket = SockRef::from(&self.socket);
        let mut sent = socket.send(payload);

        // A refusal concerns an earlier datagram, but has kept this one from being sent.
        if sent
            .as_ref()
            .is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
        {
            self.receiver.report(NetError::Refused);
            sent = socket.send(payload);
        }

        match sent {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(net_error(error)),
            _ => Ok(()),
        }
    }

    async fn receive(self: Arc<Self>) {
        while let Ok(ready) = self
            .socket
            .ready(Interest::READABLE | Interest::ERROR)
            .await
        {
            let received = if ready.is_error() {
                self.take_error()
            } else {
                self.take_datagram()
            };
            if let Err(error) = received
                && error.kind() != io::ErrorKind::WouldBlock
            {
                self.receiver.report(net_error(error));
            }

            // A flood must not keep the other work of the node from this thread.
            consume_budget().await;
            if self.receiver.is_overrun() {
                sleep(EGRESS_FLOW_PAUSE).await;
            }
        }
    }

    /// The buffer exists only during this call, so that an idle flow needs none.
    fn take_datagram(&self) -> io::Result<()> {
        let mut buffer = Vec::with_capacity(DATAGRAM_BYTES_MAX);
        self.socket.try_recv_buf(&mut buffer)?;
        self.receiver.deliver(&buffer);
        Ok(())
    }

    fn take_error(&self) -> io::Result<()> {
        self.socket.try_io(Interest::ERROR, || {
            Err(self
                .socket
                .take_error()?
                .unwrap_or(io::ErrorKind::WouldBlock.into()))
        })
    }
}
