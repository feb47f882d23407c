mod sockets;
mod udp;

use std::net::{Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};
use minicloud_net::{Connection, Listener, NoUplink, TaskNet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use super::*;
use crate::test_routes::{WEB, at, attach, routes, view};

const LIMIT: Duration = Duration::from_secs(10);

fn published(port: u16, address: Option<IpAddr>) -> PublishedPort {
    PublishedPort {
        published: port,
        target: 80,
        protocol: Protocol::Tcp,
        mode: PublishMode::Ingress,
        address,
    }
}

/// Returns a port that is free on every address.
async fn free_port() -> u16 {
    TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0))
        .await
        .unwrap()
        .local_addr()
        .unwrap()
        .port()
}

struct World {
    view: watch::Sender<Arc<NodeView>>,
    handle: IngressHandle,
    switch: Switch,
    net: TaskNet,
    listener: Listener,
    _running: tokio_util::sync::DropGuard,
}

impl World {
    /// A node that runs one task of `web`, which listens on port 80.
    fn new(address: IpAddr) -> World {
        let switch = Switch::new(NodeId(1), Arc::new(NoUplink));
        let net = attach(&switch, 1);
        let listener = net.listen(at(Ipv4Addr::UNSPECIFIED, 80), 8).unwrap();
        let (sender, receiver) = watch::channel(Arc::default());
        let (ingress, handle) = Ingress::new(IngressOptions {
            address,
            port_offset: 0,
            https: Https::new(NodeId(1), switch.clone(), Default::default()).unwrap(),
            switch: switch.clone(),
            view: receiver,
        });

        let shutdown = CancellationToken::new();
        tokio::spawn(ingress.run(shutdown.clone()));
        World {
            view: sender,
            handle,
            switch,
            net,
            listener,
            _running: shutdown.drop_guard(),
        }
    }

    fn publish(&self, ports: Vec<PublishedPort>) {
        let routes = routes(&[(1, 1)], ports);
        self.switch.set_routes(routes.clone());
        self.view.send_replace(view(&routes));
    }

    async fn wait_for(&self, what: &str, met: impl Fn(&IngressHandle) -> bool) {
        let waiting = async {
            while !met(&self.handle) {
                tokio::task::yield_now().await;
            }
        };
        timeout(LIMIT, waiting)
            .await
            .unwrap_or_else(|_| panic!("timeout after {LIMIT:?}: {what}"));
    }

    async fn accept(&self) -> Connection {
        timeout(LIMIT, self.listener.accept())
            .await
            .expect("a connection should arrive within 10 s")
            .unwrap()
    }
}

async fn exchange(world: &World, client: &mut TcpStream) {
    let own = client.local_addr().unwrap();
    let mut accepted = world.accept().await;
    assert_eq!(
        accepted.remote, own,
        "the task should see the address of the client"
    );

    client.write_all(b"hello").await.unwrap();
    client.shutdown().await.unwrap();
    let mut request = String::new();
    accepted.read_to_string(&mut request).await.unwrap();
    assert_eq!(request, "hello");

    accepted
        .write_all(b"answer after the half-close")
        .await
        .unwrap();
    drop(accepted);
    let mut answer = String::new();
    timeout(LIMIT, client.read_to_string(&mut answer))
        .await
        .unwrap()
        .unwrap();
    assert_eq!(answer, "answer after the half-close");
}

#[tokio::test]
async fn clients_reach_a_task_over_ipv4_and_ipv6_and_it_sees_their_addresses() {
    let world = World::new(Ipv4Addr::UNSPECIFIED.into());
    let port = free_port().await;
    world.publish(vec![published(port, None)]);
    world
        .wait_for("the port is open", |handle| !handle.listening().is_empty())
        .await;

    let mut client = TcpStream::connect((Ipv4Addr::LOCALHOST, port))
        .await
        .unwrap();
    exchange(&world, &mut client).await;
    if let Ok(mut client) = TcpStream::connect((Ipv6Addr::LOCALHOST, port)).await {
        exchange(&world, &mut client).await;
    }

    world.publish(Vec::new());
    world
        .wait_for("the port is closed", |handle| handle.listening().is_empty())
        .await;

    assert!(
        TcpStream::connect((Ipv4Addr::LOCALHOST, port))
            .await
            .is_err()
    );
}

#[tokio::test]
async fn a_port_is_bound_to_the_given_address() {
    let world = World::new(Ipv4Addr::UNSPECIFIED.into());
    let port = free_port().await;
    world.publish(vec![published(port, Some(Ipv4Addr::LOCALHOST.into()))]);
    world
        .wait_for("the port is open", |handle| {
            handle.listening() == [SocketAddr::from((Ipv4Addr::LOCALHOST, port))]
        })
        .await;
}

#[tokio::test]
async fn a_port_in_use_is_reported_and_opened_when_it_is_free() {
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = taken.local_addr().unwrap();

    world.publish(vec![published(address.port(), None)]);
    world
        .wait_for("the port is reported", |handle| {
            !handle.unbound().is_empty()
        })
        .await;

    let unbound = world.handle.unbound().remove(0);
    assert_eq!(
        (unbound.service, unbound.listen),
        (WEB, format!("{address}/tcp"))
    );
    assert!(
        unbound.error.contains("another program listens there"),
        "{}",
        unbound.error
    );

    drop(taken);
    world
        .wait_for("the port is open", |handle| handle.listening() == [address])
        .await;
    assert_eq!(world.handle.unbound(), []);
}

#[tokio::test]
async fn a_reset_by_the_task_resets_the_client() {
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let port = free_port().await;
    world.publish(vec![published(port, None)]);
    world
        .wait_for("the port is open", |handle| !handle.listening().is_empty())
        .await;

    let mut client = TcpStream::connect((Ipv4Addr::LOCALHOST, port))
        .await
        .unwrap();

    world.accept().await.reset();
    let error = timeout(LIMIT, client.read_u8()).await.unwrap().unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn a_reset_by_the_client_resets_the_task() {
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let port = free_port().await;
    world.publish(vec![published(port, None)]);
    world
        .wait_for("the port is open", |handle| !handle.listening().is_empty())
        .await;

    let client = TcpStream::connect((Ipv4Addr::LOCALHOST, port))
        .await
        .unwrap();
    let mut accepted = world.accept().await;

    socket2::SockRef::from(&client)
        .set_linger(Some(Duration::ZERO))
        .unwrap();
    drop(client);

    let error = timeout(LIMIT, accepted.read_u8())
        .await
        .unwrap()
        .unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
}

#[test]
fn the_view_determines_which_ports_are_open() {
    let ports = vec![
        published(8000, None),
        published(0, None),
        PublishedPort {
            mode: PublishMode::Host,
            ..published(9000, None)
        },
    ];

    let view = view(&routes(&[(1, 1)], ports));
    let planned = plan::ports(&view, Ipv4Addr::LOCALHOST.into(), 100);
    let listen = Listen {
        address: SocketAddr::from((Ipv4Addr::LOCALHOST, 8100)),
        protocol: Protocol::Tcp,
    };
    assert_eq!(
        planned,
        BTreeMap::from([(
            listen,
            Target {
                service: WEB,
                task: None::<TaskId>,
                port: 80
            }
        )])
    );
}
