//! A published UDP port: connects operating system sockets to [`PublishedUdpPort`]s of the virtual
//! network.
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;

use bytes::Bytes;
use minicloud_net::{PublishedUdpPort, Switch, UdpTarget};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tracing::{debug, warn};

use super::bind;
use super::plan::{Listen, Target};
use super::udp_socket::ClientSocket;
use crate::limits::{ACCEPT_RETRY_DELAY, INGRESS_UDP_READ_BYTES};

/// An open port. Dropping it closes the port and discards late answers.
pub(super) struct UdpPort {
    _serving: JoinSet<()>,
}

impl UdpPort {
    pub(super) fn open(
        listen: Listen,
        target: watch::Receiver<Target>,
        switch: &Switch,
    ) -> io::Result<(UdpPort, Vec<SocketAddr>)> {
        let sockets = bind::udp(listen.address)?;
        let addresses = sockets
            .iter()
            .map(ClientSocket::local_address)
            .collect::<io::Result<_>>()?;

        let mut serving = JoinSet::new();
        for socket in sockets {
            let forwarder = Forwarder {
                socket,
                target: target.clone(),
                port: switch.publish_udp_port(),
            };
            serving.spawn(forwarder.run());
        }

        Ok((UdpPort { _serving: serving }, addresses))
    }
}

/// Forwards the datagrams of clients to tasks, and the answers back.
struct Forwarder {
    socket: ClientSocket,
    target: watch::Receiver<Target>,
    port: PublishedUdpPort,
}

impl Forwarder {
    async fn run(self) {
        let mut buffer = vec![0; INGRESS_UDP_READ_BYTES];
        loop {
            tokio::select! {
                received = self.socket.receive(&mut buffer) => match received {
                    Ok((client, received)) => {
                        let target = target(*self.target.borrow());
                        for payload in received.datagrams(&buffer) {
                            self.port.send(client, target, Bytes::copy_from_slice(payload));
                        }
                    }
                    Err(error) => {
                        warn!(%error, "cannot receive from a published port");
                        sleep(ACCEPT_RETRY_DELAY).await;
                    }
                },
                answer = poll_fn(|cx| self.port.poll_answer(cx)) => {
                    let Ok((client, payload)) = answer else { return };
                    if let Err(error) = self.socket.send(client, &payload).await {
                        debug!(client = %client.address, %error, "cannot send an answer to a client");
                    }
                }
            }
        }
    }
}

fn target(target: Target) -> UdpTarget {
    match target.task {
        Some(task) => UdpTarget::Task {
            task,
            port: target.port,
        },
        None => UdpTarget::Service {
            service: target.service,
            port: target.port,
        },
    }
}
