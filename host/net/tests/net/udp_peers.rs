//! Connected UDP sockets: their local address, the peers that they accept, and refusals.
use std::future::poll_fn;
use std::net::SocketAddr;

use minicloud_net::{Family, NetError, TaskNet, UdpSocket, limits};

use crate::support::{
    BLUE, GREEN, LOCAL_NODE, Overlay, REMOTE_NODE, any, at, attach, loopback, poll_now, routes,
    settle, two_tasks, vip,
};

fn connect(net: &TaskNet, peer: SocketAddr) -> UdpSocket {
    let mut socket = UdpSocket::new(net.clone(), Family::of(peer.ip()));
    socket.connect(peer).unwrap();
    socket
}

#[tokio::test]
async fn the_local_address_depends_on_the_peer() {
    let (switch, _blue, _) = two_tasks();
    let _green = attach(&switch, 3, &[GREEN]);
    let mut socket = UdpSocket::new(attach(&switch, 4, &[BLUE, GREEN]), Family::V4);
    socket.bind(any(9)).unwrap();

    for (peer, local) in [
        (at(BLUE, 1, 53), at(BLUE, 4, 9)),
        (at(GREEN, 3, 53), at(GREEN, 4, 9)),
        (loopback(53), loopback(9)),
        ("198.51.100.7:53".parse().unwrap(), at(BLUE, 4, 9)),
    ] {
        socket.connect(peer).unwrap();
        assert_eq!(socket.local_address(), Ok(local));
    }

    socket.disconnect().unwrap();
    assert_eq!(socket.local_address(), Ok(any(9)));
}

#[tokio::test]
async fn a_closed_port_fails_the_next_call_of_a_connected_socket() {
    let overlay = Overlay::default();
    let (home, away) = (overlay.switch(LOCAL_NODE), overlay.switch(REMOTE_NODE));
    let routes = routes()
        .service(1, "far", &[BLUE], &[(3, REMOTE_NODE)])
        .service(2, "empty", &[BLUE], &[])
        .build();
    home.set_routes(routes.clone());
    away.set_routes(routes);
    let client = attach(&home, 1, &[BLUE]);
    let _servers = [attach(&home, 2, &[BLUE]), attach(&away, 3, &[BLUE])];

    for peer in [
        loopback(53),
        "[::1]:53".parse().unwrap(),
        at(BLUE, 2, 53),
        at(BLUE, 3, 53),
        vip(BLUE, 1, 53),
        vip(BLUE, 2, 53),
    ] {
        let mut socket = connect(&client, peer);
        socket.send("?".into(), None).unwrap();
        assert_eq!(socket.try_receive(), Err(NetError::Refused), "{peer}");
        assert_eq!(socket.try_receive(), Ok(None));

        socket.send("?".into(), None).unwrap();
        assert_eq!(socket.send("?".into(), None), Err(NetError::Refused));
        socket.send("?".into(), None).unwrap();

        socket.disconnect().unwrap();
        socket.send("?".into(), Some(peer)).unwrap();
        assert_eq!(socket.try_receive(), Ok(None), "{peer}");
    }
}

#[tokio::test]
async fn only_a_refusal_of_the_peer_wakes_a_waiting_socket() {
    let (_switch, client, _server) = two_tasks();
    let socket = connect(&client, at(BLUE, 2, 53));
    let sender = socket.handle().unwrap();
    let receiving = tokio::spawn(poll_fn(move |cx| socket.poll_receive(cx)));

    sender.send_to("?".into(), at(BLUE, 2, 54)).unwrap();
    settle().await;
    assert!(!receiving.is_finished());

    sender.send_to("?".into(), at(BLUE, 2, 53)).unwrap();
    settle().await;
    assert!(receiving.is_finished());
    assert_eq!(receiving.await.unwrap(), Err(NetError::Refused));
}

#[tokio::test]
async fn other_senders_cannot_fill_the_queue_of_a_connected_socket() {
    let (_switch, client, server) = two_tasks();
    let socket = connect(&client, at(BLUE, 2, 53));
    let address = socket.local_address().unwrap();

    let other = server.bind_udp(any(54)).unwrap();
    for _ in 0..limits::DATAGRAMS_QUEUED_MAX {
        other.send_to("noise".into(), address).unwrap();
    }
    assert_eq!(poll_now(|cx| socket.poll_receivable(cx)), None);

    let peer = server.bind_udp(any(53)).unwrap();
    peer.send_to("answer".into(), address).unwrap();
    assert_eq!(socket.try_receive().unwrap().unwrap().payload, "answer");
}

#[tokio::test]
async fn an_ipv6_socket_accepts_mapped_addresses_only_after_an_ipv4_sender() {
    let (_switch, net, _) = two_tasks();
    let mut socket = UdpSocket::new(net.clone(), Family::V6);
    socket.bind("[::]:53".parse().unwrap()).unwrap();
    let mapped = "[::ffff:127.0.0.1]:9".parse().unwrap();
    let invalid = Err(NetError::InvalidArgument);

    for wrong in [loopback(9), mapped] {
        assert_eq!(socket.connect(wrong), invalid);
        assert_eq!(socket.send("!".into(), Some(wrong)), invalid);
    }

    let sender = net.bind_udp(any(9)).unwrap();
    sender.send_to("?".into(), loopback(53)).unwrap();
    assert_eq!(socket.try_receive().unwrap().unwrap().source, mapped);
    assert_eq!(socket.send("!".into(), Some(loopback(9))), invalid);
    socket.send("!".into(), Some(mapped)).unwrap();
    assert_eq!(sender.try_receive().unwrap().unwrap().payload, "!");
}
