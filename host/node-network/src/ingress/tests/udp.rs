//! Published UDP ports.
use super::*;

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
