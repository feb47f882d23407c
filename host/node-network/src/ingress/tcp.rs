//! A published TCP port: accepts the connections of clients and connects them to tasks.
//!
//! An HTTP task on this node takes the socket of its client. For all other tasks, the node copies the
//! bytes.
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::task::Poll;

use futures::FutureExt;
use minicloud_net::monitor::{Cause, Monitor};
use minicloud_net::{ClientStream, Offer, Switch};
use minicloud_node_base::client_limit::ClientLimit;
use socket2::SockRef;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tracing::{Instrument, debug, debug_span, warn};

use super::bind;
use super::plan::Target;
use super::tcp_socket::{TcpSocket, prepare_reset};
use crate::limits::ACCEPT_RETRY_DELAY;
use crate::overlay::pump::pump;

/// Takes each accepted socket, with the address of its client.
pub(super) type Handler = Arc<dyn Fn(TcpSocket, SocketAddr) + Send + Sync>;

/// An open port. Dropping it closes the port, but not its connections.
pub(super) struct TcpPort {
    /// The acceptors do not own these, so the port closes without waiting for their thread.
    _listeners: Vec<Arc<TcpListener>>,
    _accepting: JoinSet<()>,
}

impl TcpPort {
    /// The port accepts connections on `accepting_runtime`.
    pub(super) fn open(
        address: SocketAddr,
        handler: &Handler,
        connections: &ClientLimit,
        monitor: &Monitor,
        accepting_runtime: &Handle,
    ) -> io::Result<(TcpPort, Vec<SocketAddr>)> {
        let _runtime = accepting_runtime.enter();

        let listeners = bind::tcp(address)?;
        let addresses = listeners
            .iter()
            .map(TcpListener::local_addr)
            .collect::<io::Result<_>>()?;

        let listeners: Vec<_> = listeners.into_iter().map(Arc::new).collect();
        let mut accepting = JoinSet::new();
        for listener in &listeners {
            let acceptor = Acceptor {
                listener: Arc::downgrade(listener),
                handler: handler.clone(),
                connections: connections.clone(),
                monitor: monitor.clone(),
            };
            accepting.spawn(acceptor.run());
        }

        let port = TcpPort {
            _listeners: listeners,
            _accepting: accepting,
        };
        Ok((port, addresses))
    }
}

struct Acceptor {
    listener: Weak<TcpListener>,
    handler: Handler,
    connections: ClientLimit,
    monitor: Monitor,
}

impl Acceptor {
    async fn run(self) {
        loop {
            let accepted = poll_fn(|cx| match self.listener.upgrade() {
                Some(listener) => listener.poll_accept(cx),
                None => Poll::Pending,
            })
            .await;

            let admitted = accepted.and_then(|(stream, client)| self.admit(stream, client));
            if let Err(error) = admitted {
                warn!(%error, "cannot accept a connection to a published port");
                sleep(ACCEPT_RETRY_DELAY).await;
            }
        }
    }

    fn admit(&self, stream: TcpStream, client: SocketAddr) -> io::Result<()> {
        let permit = self.connections.admit(client.ip());
        if permit.as_ref().is_none_or(|permit| permit.replaces_another) {
            self.monitor.count_refusal(None, Cause::NodeConnections, "");
        }

        let Some(permit) = permit else {
            warn!(%client, "refused a client: the published ports of this node have too many connections");
            prepare_reset(SockRef::from(&stream));
            return Ok(());
        };

        if permit.replaces_another {
            warn!("closed a connection: the published ports of this node have too many");
        }

        (self.handler)(TcpSocket::new(stream.into_std()?, permit), client);
        Ok(())
    }
}

/// Returns the handler of a published port. The current runtime serves the connections that no task takes
/// at once.
pub(super) fn to_tasks(target: watch::Receiver<Target>, switch: Switch) -> Handler {
    let node = Handle::current();
    Arc::new(move |socket, client| {
        let revoked = socket.revoked();
        let target = *target.borrow();
        let span =
            debug_span!("connection", %client, service = %target.service, port = target.port);
        let serving = serve(socket, client, target, switch.clone()).instrument(span);
        let mut serving = Box::pin(async move {
            tokio::select! {
                biased;
                () = serving => {}
                () = revoked => {}
            }
        });

        let _runtime = node.enter();
        if serving.as_mut().now_or_never().is_none() {
            tokio::spawn(serving);
        }
    })
}

/// Returns when a task has taken the socket, or when the connection has ended.
async fn serve(socket: TcpSocket, client: SocketAddr, target: Target, switch: Switch) {
    let offer = Offer::of_socket(socket);
    let connected = match target.task {
        Some(task) => {
            switch
                .connect_host_port(client, task, target.port, Some(&offer))
                .await
        }
        None => {
            switch
                .connect_published(client, target.service, target.port, Some(&offer))
                .await
        }
    };
    let Some(mut socket) = offer.into_socket() else {
        return;
    };

    match connected {
        Ok(connection) => pump(Box::new(socket), connection).await,
        Err(error) => {
            debug!(%error, "cannot connect a client to a task");
            socket.reset();
        }
    }
}
