//! A published TCP port: accepts the connections of clients and forwards them to tasks.
use std::io;
use std::net::SocketAddr;

use minicloud_net::{Connection, NetError, Switch};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tracing::{debug, warn};

use super::bind;
use super::plan::{Listen, Target};
use crate::client_limit::{ClientLimit, Permit};
use crate::limits::ACCEPT_RETRY_DELAY;
use crate::network::overlay::pump::Pump;
use crate::transport::ByteStream;
use crate::transport::socket_stream::SocketStream;

/// An open port. Dropping it closes the port, but not its connections.
pub struct TcpPort {
    _accepting: JoinSet<()>,
}

impl TcpPort {
    pub fn open(
        listen: Listen,
        target: watch::Receiver<Target>,
        switch: &Switch,
        connections: &ClientLimit,
    ) -> io::Result<(TcpPort, Vec<SocketAddr>)> {
        let listeners = bind::tcp(listen.address)?;
        let addresses = listeners
            .iter()
            .map(TcpListener::local_addr)
            .collect::<io::Result<_>>()?;

        let mut accepting = JoinSet::new();
        for listener in listeners {
            let acceptor = Acceptor {
                listener,
                target: target.clone(),
                switch: switch.clone(),
                connections: connections.clone(),
            };
            accepting.spawn(acceptor.run());
        }

        let port = TcpPort {
            _accepting: accepting,
        };
        Ok((port, addresses))
    }
}

struct Acceptor {
    listener: TcpListener,
    target: watch::Receiver<Target>,
    switch: Switch,
    connections: ClientLimit,
}

impl Acceptor {
    async fn run(self) {
        loop {
            match self.listener.accept().await {
                Ok((stream, client)) => self.admit(SocketStream::of_client(stream), client),
                Err(error) => {
                    warn!(%error, "cannot accept a connection to a published port");
                    sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
    }

    fn admit(&self, mut stream: SocketStream<TcpStream>, client: SocketAddr) {
        let Some(permit) = self.connections.admit(client.ip()) else {
            warn!(%client, "refused a client: the published ports of this node have too many connections");
            return stream.reset();
        };

        let target = *self.target.borrow();
        let switch = self.switch.clone();
        tokio::spawn(async move {
            let connected = tokio::select! {
                connected = connect(client, target, &switch) => connected,
                () = permit.revoked() => Err(NetError::TooManySockets),
            };

            match connected {
                Ok(connection) => forward(Pump::new(Box::new(stream), connection), &permit).await,
                Err(error) => {
                    debug!(%client, service = %target.service, %error, "cannot connect a client to a task");
                    stream.reset();
                }
            }
        });
    }
}

/// Copies data until the connection ends, or another one replaces it. A connection counts as
/// established when its task has answered, so half-sent requests are replaced first.
async fn forward(mut pump: Pump, permit: &Permit) {
    tokio::select! {
        () = pump.run(|| permit.establish()) => {}
        () = permit.revoked() => {
            warn!("closed a connection: the published ports of this node have too many");
            pump.reset();
        }
    }
}

async fn connect(
    client: SocketAddr,
    target: Target,
    switch: &Switch,
) -> Result<Connection, NetError> {
    match target.task {
        Some(task) => switch.connect_host_port(client, task, target.port).await,
        None => {
            switch
                .connect_published(client, target.service, target.port)
                .await
        }
    }
}
