//! HTTP tasks take the sockets of their clients.
use minicloud_net::{Offer, ServerListener};

use super::*;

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
