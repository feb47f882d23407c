//! The UDP socket of a guest. It implements the socket states of WASI on top of [`TaskNet`], for
//! both versions of wasi:sockets.
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;

use crate::datagram::{Datagram, UdpSocketHandle};
use crate::error::NetError;
use crate::family::{Family, may_be_remote};
use crate::limits;
use crate::task_net::TaskNet;

/// Options of a UDP socket. They are only stored and have no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UdpOptions {
    pub hop_limit: u8,
    pub receive_buffer_bytes: u64,
    pub send_buffer_bytes: u64,
}

impl Default for UdpOptions {
    fn default() -> Self {
        let bytes = limits::DATAGRAM_BYTES_QUEUED_MAX as u64;
        UdpOptions {
            hop_limit: 64,
            receive_buffer_bytes: bytes,
            send_buffer_bytes: bytes,
        }
    }
}

/// A UDP socket of a guest.
#[derive(Debug)]
pub struct UdpSocket {
    net: TaskNet,
    family: Family,
    options: UdpOptions,
    bound: Option<Arc<UdpSocketHandle>>,
    remote: Option<SocketAddr>,
}

impl UdpSocket {
    pub fn new(net: TaskNet, family: Family) -> Self {
        UdpSocket {
            net,
            family,
            options: UdpOptions::default(),
            bound: None,
            remote: None,
        }
    }

    /// Binds the socket to an address of the task. Port 0 chooses a free port.
    pub fn bind(&mut self, address: SocketAddr) -> Result<(), NetError> {
        if self.bound.is_some() {
            return Err(NetError::InvalidState);
        }
        if !self.family.accepts(address.ip()) {
            return Err(NetError::InvalidArgument);
        }
        self.bound = Some(Arc::new(self.net.bind_udp(address)?));
        Ok(())
    }

    /// Connects the socket to a peer. From now on, it sends to this peer and receives from no
    /// other.
    pub fn connect(&mut self, remote: SocketAddr) -> Result<(), NetError> {
        self.check_remote(remote)?;
        self.ensure_bound()?.set_peer(Some(remote));
        self.remote = Some(remote);
        Ok(())
    }

    pub fn disconnect(&mut self) -> Result<(), NetError> {
        self.remote.take().ok_or(NetError::InvalidState)?;
        self.ensure_bound()?.set_peer(None);
        Ok(())
    }

    /// Whether the next call to send or receive fails with [`NetError::Refused`].
    pub fn has_refusal(&self) -> bool {
        self.bound.as_ref().is_some_and(|bound| bound.has_refusal())
    }

    /// Sends to `to`, or to the peer if the socket is connected. An unbound socket is first bound
    /// to a free port.
    pub fn send(&mut self, payload: Bytes, to: Option<SocketAddr>) -> Result<(), NetError> {
        let to = match (to, self.remote) {
            (Some(to), Some(remote)) if to != remote => return Err(NetError::InvalidArgument),
            (Some(to), _) | (None, Some(to)) => to,
            (None, None) => return Err(NetError::InvalidArgument),
        };

        self.check_remote(to)?;
        if payload.len() > limits::DATAGRAM_BYTES_MAX {
            return Err(NetError::DatagramTooLarge);
        }

        self.ensure_bound()?.send_to(payload, to)
    }

    /// Ready once [`Self::poll_receive`] may return immediately.
    pub fn poll_receivable(&self, cx: &mut Context<'_>) -> Poll<()> {
        match &self.bound {
            Some(bound) => bound.poll_receivable(cx),
            None => Poll::Ready(()),
        }
    }

    /// Returns the oldest waiting datagram. A connected socket skips datagrams that are not from
    /// its peer.
    pub fn poll_receive(&self, cx: &mut Context<'_>) -> Poll<Result<Datagram, NetError>> {
        let bound = self.bound.as_ref().ok_or(NetError::InvalidState)?;
        loop {
            let datagram = ready!(bound.poll_receive(cx))?;
            if self.accepts(&datagram) {
                return Poll::Ready(Ok(datagram));
            }
        }
    }

    /// Like [`Self::poll_receive`], but returns `None` instead of waiting.
    pub fn try_receive(&self) -> Result<Option<Datagram>, NetError> {
        let bound = self.bound.as_ref().ok_or(NetError::InvalidState)?;
        while let Some(datagram) = bound.try_receive()? {
            if self.accepts(&datagram) {
                return Ok(Some(datagram));
            }
        }
        Ok(None)
    }

    fn accepts(&self, datagram: &Datagram) -> bool {
        self.remote
            .is_none_or(|remote| self.family.convert(remote) == datagram.source)
    }

    fn check_remote(&self, remote: SocketAddr) -> Result<(), NetError> {
        // An IPv6 socket reports IPv4 senders in IPv6 form, such as `::ffff:10.0.0.1`. It must be
        // able to answer them. Until it has such a sender, it rejects this form, as WASI requires.
        let is_answer = Family::of(remote.ip()) == self.family
            && remote.ip().to_canonical().is_ipv4()
            && self
                .bound
                .as_ref()
                .is_some_and(|bound| bound.has_ipv4_senders());

        let is_accepted = self.family.accepts(remote.ip()) || is_answer;
        if is_accepted && may_be_remote(remote) {
            Ok(())
        } else {
            Err(NetError::InvalidArgument)
        }
    }

    fn ensure_bound(&mut self) -> Result<&Arc<UdpSocketHandle>, NetError> {
        if self.bound.is_none() {
            let address = SocketAddr::new(self.family.unspecified(), 0);
            self.bound = Some(Arc::new(self.net.bind_udp(address)?));
        }
        self.bound.as_ref().ok_or(NetError::InvalidState)
    }

    /// Returns the bound socket, so that a caller can send or receive without this object.
    pub fn handle(&self) -> Option<Arc<UdpSocketHandle>> {
        self.bound.clone()
    }

    /// The bound address. A connected socket returns the address from which it sends to its peer.
    pub fn local_address(&self) -> Result<SocketAddr, NetError> {
        let bound = self.bound.as_ref().ok_or(NetError::InvalidState)?;
        Ok(match self.remote {
            Some(remote) => bound.local_address_towards(remote),
            None => bound.local_address(),
        })
    }

    pub fn remote_address(&self) -> Result<SocketAddr, NetError> {
        self.remote.ok_or(NetError::InvalidState)
    }

    pub fn family(&self) -> Family {
        self.family
    }

    pub fn options(&self) -> UdpOptions {
        self.options
    }

    /// Replaces the options. Fails with [`NetError::InvalidArgument`] if a value is 0.
    pub fn set_options(&mut self, options: UdpOptions) -> Result<(), NetError> {
        if options.hop_limit == 0
            || options.receive_buffer_bytes == 0
            || options.send_buffer_bytes == 0
        {
            return Err(NetError::InvalidArgument);
        }
        self.options = options;
        Ok(())
    }
}
