use std::net::{Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use minicloud_core::id::TaskId;
use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};
use minicloud_net::{Connection, Listener, NoUplink, Offer, ServerListener, TaskNet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use super::*;
use crate::test_routes::{WEB, at, attach, routes, view};
use minicloud_core::id::NodeId;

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

/// Publishes a port for these tasks on one node. Each has a listener that takes sockets.
async fn servers(world: &World, tasks: &[u64]) -> (SocketAddr, Vec<(TaskNet, ServerListener)>) {
    let mut servers = Vec::new();
    for task in tasks {
        let net = attach(&world.switch, *task);
        let listener = net.listen(at(Ipv4Addr::UNSPECIFIED, 80), 8).unwrap();
        servers.push((net, listener.for_server()));
    }

    let port = free_port().await;
    let backends: Vec<_> = tasks.iter().map(|task| (*task, 1)).collect();
    let routes = routes(&backends, vec![published(port, None)]);
    world.switch.set_routes(routes.clone());
    world.view.send_replace(view(&routes));

    let is_open = |handle: &IngressHandle| !handle.listening().is_empty();
    world.wait_for("the port is open", is_open).await;
    (at(Ipv4Addr::LOCALHOST, port), servers)
}

/// The runtime of the node has one thread in this test, and the test blocks it.
#[tokio::test]
async fn a_server_gets_the_socket_of_its_client_while_the_node_is_busy() {
    use std::io::{Read, Write};
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let (address, mut servers) = servers(&world, &[2]).await;
    let (net, listener) = servers.remove(0);

    let guests = tokio::runtime::Runtime::new().unwrap();
    let serving = guests.spawn(async move {
        let mut accepted = listener.accept().await.unwrap();
        accepted.read_exact(&mut [0; 4]).await.unwrap();
        accepted.write_all(b"answer").await.unwrap();
        accepted.remote()
    });

    let mut client = std::net::TcpStream::connect(address).unwrap();
    client.set_read_timeout(Some(LIMIT)).unwrap();
    client.write_all(b"ping").unwrap();
    let mut answer = String::new();
    let read = client.read_to_string(&mut answer);
    guests.shutdown_background();

    assert_eq!((read.ok(), answer.as_str()), (Some(6), "answer"));
    assert_eq!(serving.await.unwrap(), client.local_addr().unwrap());
    assert_eq!((net.usage().received_bytes, net.usage().sent_bytes), (4, 6));
    assert_eq!((net.take_answers(), net.take_answers()), (1, 0));
}

/// The first runtime no longer waits for sockets, so it cannot report the second message.
#[tokio::test]
async fn a_socket_follows_its_server_to_another_runtime() {
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let (address, servers) = servers(&world, &[2]).await;
    let mut client = TcpStream::connect(address).await.unwrap();
    let mut accepted = servers[0].1.accept().await.unwrap();

    let first = tokio::runtime::Runtime::new().unwrap();
    let reading = first.spawn(async move { (accepted.read_u8().await, accepted) });
    client.write_u8(1).await.unwrap();
    let (message, mut accepted) = reading.await.unwrap();
    first.shutdown_background();
    assert_eq!(message.unwrap(), 1);

    client.write_u8(2).await.unwrap();
    assert_eq!(
        timeout(LIMIT, accepted.read_u8()).await.unwrap().unwrap(),
        2
    );
}

#[tokio::test]
async fn a_socket_that_a_server_has_taken_counts_as_its_load() {
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let (address, servers) = servers(&world, &[2, 3]).await;
    let connect = async || {
        let _client = TcpStream::connect(address).await.unwrap();
        tokio::select! {
            accepted = servers[0].1.accept() => (0, accepted.unwrap()),
            accepted = servers[1].1.accept() => (1, accepted.unwrap()),
        }
    };

    let (loaded, _kept) = connect().await;
    assert_eq!(servers[loaded].0.usage().connections, 1);
    for _ in 0..10 {
        let (chosen, accepted) = connect().await;
        assert_ne!(chosen, loaded);
        drop(accepted);
    }
}

#[tokio::test]
async fn a_socket_that_a_server_has_taken_is_reset_when_its_task_is_detached() {
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let (address, servers) = servers(&world, &[2]).await;
    let (net, listener) = &servers[0];
    let mut client = TcpStream::connect(address).await.unwrap();
    let accepted = listener.accept().await.unwrap();

    net.close();
    timeout(LIMIT, accepted.aborted()).await.unwrap();
    drop(accepted);

    let error = timeout(LIMIT, client.read_u8()).await.unwrap().unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn a_revoked_socket_is_closed_while_it_waits_for_its_server() {
    let switch = Switch::new(NodeId(1), Arc::new(NoUplink));
    let net = attach(&switch, 1);
    let listener = net
        .listen(at(Ipv4Addr::UNSPECIFIED, 80), 8)
        .unwrap()
        .for_server();

    let port = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let mut client = TcpStream::connect(port.local_addr().unwrap())
        .await
        .unwrap();
    let (stream, address) = port.accept().await.unwrap();

    let limit = ClientLimit::new(1);
    let permit = limit.admit(address.ip()).unwrap();
    let offer = Offer::of_socket(tcp_socket::TcpSocket::new(
        stream.into_std().unwrap(),
        permit,
    ));
    switch
        .connect_host_port(address, TaskId(1), 80, Some(&offer))
        .await
        .unwrap();

    listener.close_revoked();
    assert_eq!(net.usage().connections, 1);

    let _replacement = limit.admit(address.ip());
    listener.close_revoked();
    let error = timeout(LIMIT, client.read_u8()).await.unwrap().unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
}

fn published_udp(port: u16) -> PublishedPort {
    PublishedPort {
        target: 53,
        protocol: Protocol::Udp,
        ..published(port, None)
    }
}

/// Sends a question to `server` and expects an answer from the same address. The client is a
/// connected socket, so it only receives datagrams from there.
async fn ask(
    world: &World,
    guest: &minicloud_net::UdpSocketHandle,
    server: SocketAddr,
    bytes: usize,
) {
    let own = if server.is_ipv4() {
        IpAddr::from(Ipv4Addr::LOCALHOST)
    } else {
        Ipv6Addr::LOCALHOST.into()
    };
    let client = tokio::net::UdpSocket::bind((own, 0)).await.unwrap();
    client.connect(server).await.unwrap();

    let question: Vec<u8> = (0..bytes).map(|n| (n % 251) as u8).collect();
    client.send(&question).await.unwrap();

    let received = timeout(LIMIT, std::future::poll_fn(|cx| guest.poll_receive(cx)))
        .await
        .expect("the question should arrive within 10 s")
        .unwrap();
    assert!(
        received.payload == question,
        "{} of {bytes} bytes arrived",
        received.payload.len()
    );
    if server.is_ipv4() {
        assert_eq!(
            received.source,
            client.local_addr().unwrap(),
            "the task should see the address of the client"
        );
    }

    guest.send_to(received.payload, received.source).unwrap();
    let mut answer = vec![0; 70_000];
    let count = timeout(LIMIT, client.recv(&mut answer))
        .await
        .expect("an answer should arrive within 10 s")
        .unwrap();
    assert!(
        answer[..count] == question,
        "{count} of {bytes} bytes were returned"
    );

    assert_eq!(world.handle.unbound(), []);
}

#[tokio::test]
async fn answers_to_udp_clients_leave_from_the_address_that_they_sent_to() {
    for address in [Ipv4Addr::LOCALHOST, Ipv4Addr::UNSPECIFIED] {
        let world = World::new(address.into());
        let guest = world.net.bind_udp(at(Ipv4Addr::UNSPECIFIED, 53)).unwrap();
        let port = free_port().await;
        world.publish(vec![published_udp(port), published(port, None)]);
        world
            .wait_for("both ports are open", |handle| {
                handle
                    .listening()
                    .iter()
                    .filter(|open| open.is_ipv4())
                    .count()
                    == 2
            })
            .await;

        for bytes in [0, 1, 1_400, 9_000, 60_000] {
            ask(
                &world,
                &guest,
                SocketAddr::from((Ipv4Addr::LOCALHOST, port)),
                bytes,
            )
            .await;
        }

        let has_v6 = world.handle.listening().iter().any(SocketAddr::is_ipv6);
        if address.is_unspecified() {
            // Another address of this node: the answer leaves from there.
            ask(
                &world,
                &guest,
                SocketAddr::from(([127, 0, 0, 5], port)),
                100,
            )
            .await;
            if has_v6 {
                ask(
                    &world,
                    &guest,
                    SocketAddr::from((Ipv6Addr::LOCALHOST, port)),
                    1_000,
                )
                .await;
            }
        }

        world.publish(Vec::new());
        world
            .wait_for("the ports are closed", |handle| {
                handle.listening().is_empty()
            })
            .await;
        tokio::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, port))
            .await
            .expect("the port should be free again");
    }
}

#[tokio::test]
async fn a_udp_port_in_use_is_reported() {
    let world = World::new(Ipv4Addr::LOCALHOST.into());
    let taken = tokio::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))
        .await
        .unwrap();

    let address = taken.local_addr().unwrap();
    world.publish(vec![published_udp(address.port())]);
    world
        .wait_for("the port is reported", |handle| {
            !handle.unbound().is_empty()
        })
        .await;

    let unbound = world.handle.unbound().remove(0);
    assert_eq!(
        (unbound.listen, unbound.error.contains("another program")),
        (format!("{address}/udp"), true)
    );

    drop(taken);
    world
        .wait_for("the port is open", |handle| handle.listening() == [address])
        .await;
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
