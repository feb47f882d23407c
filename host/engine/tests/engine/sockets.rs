//! Tests of sockets on the virtual network, between all combinations of WASI 0.2 and 0.3.
use minicloud_core::task::Exit;

use crate::support::{CLI2, CLI3, NETWORK, Node, OTHER_NETWORK, eventually, guest, load};

#[tokio::test(flavor = "multi_thread")]
async fn tcp_works_between_all_versions() {
    let node = Node::new();
    for (name, server) in [("echo2", CLI2), ("echo3", CLI3)] {
        let server = node.run(name, server, &["echo-server", "7000"]).await;
        eventually("the server", || {
            server.log.text().contains("listening on 0.0.0.0:7000")
        })
        .await;

        for client in [CLI2, CLI3] {
            let client = node
                .run("client", client, &["echo-client", name, "7000", "1000000"])
                .await;
            let exit = client.wait().await;
            let client_log = client.log.text();
            let server_log = server.log.text();
            assert_eq!(exit, Exit::Completed, "{client_log}\n{server_log}");
            assert!(client_log.contains("echo ok 1000000"), "{client_log}");

            // The server sees the client's own address.
            let accepted = format!("accepted {}:", client.address);
            assert!(server_log.contains(&accepted), "{server_log}");
        }

        eventually("the server to log both clients", || {
            server.log.text().matches("echoed 1000000 bytes").count() == 2
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_0_3_server_handles_many_clients_at_the_same_time() {
    let node = Node::new();
    let server = node.run("echo", CLI3, &["echo-server", "7000"]).await;
    eventually("the server", || server.log.text().contains("listening")).await;
    let client = node
        .run(
            "client",
            CLI3,
            &["echo-clients", "echo", "7000", "300000", "20"],
        )
        .await;
    assert_eq!(
        client.wait().await,
        Exit::Completed,
        "{}",
        client.log.text()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn udp_works_between_all_versions() {
    let node = Node::new();
    for (name, server) in [("udp2", CLI2), ("udp3", CLI3)] {
        let server = node.run(name, server, &["udp-server", "5353"]).await;
        eventually("the server", || {
            server.log.text().contains("udp on 0.0.0.0:5353")
        })
        .await;

        for client in [CLI2, CLI3] {
            let client = node
                .run("client", client, &["udp-client", name, "5353"])
                .await;
            assert_eq!(
                client.wait().await,
                Exit::Completed,
                "{}",
                client.log.text()
            );
            let log = client.log.text();
            assert!(log.contains("udp \"ping\" from"), "{log}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn names_resolve_only_on_the_networks_of_the_task() {
    let node = Node::new();
    let _here = node.run("here", CLI2, &["sleep", "3600000"]).await;
    let component = load(&node.engine, guest(CLI2)).await.unwrap();
    let _there = node
        .start(
            "there",
            &component,
            OTHER_NETWORK,
            &["sleep", "3600000"],
            |_| {},
        )
        .await
        .unwrap();

    for client in [CLI2, CLI3] {
        let found = node.run("client", client, &["resolve", "here"]).await;
        assert_eq!(found.wait().await, Exit::Completed, "{}", found.log.text());
        assert_eq!(found.log.lines(), ["10.1.1.1"]);

        for name in ["there", "example.com"] {
            let task = node.run("client", client, &["resolve", name]).await;
            let exit = task.wait().await;
            assert_eq!(exit, Exit::Failed { code: 1 }, "{}", task.log.text());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn addresses_of_another_network_are_unreachable() {
    let node = Node::new();
    let component = load(&node.engine, guest(CLI2)).await.unwrap();
    let server = node
        .start(
            "server",
            &component,
            OTHER_NETWORK,
            &["echo-server", "7000"],
            |_| {},
        )
        .await
        .unwrap();
    eventually("the server", || server.log.text().contains("listening")).await;

    let address = server.address.to_string();
    for client in [CLI2, CLI3] {
        let client = node
            .run("client", client, &["connect", &address, "7000"])
            .await;
        client.wait().await;
        assert_eq!(client.log.lines(), ["connect: unreachable"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_cannot_connect_to_the_host() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let node = Node::new();
    for client in [CLI2, CLI3] {
        let client = node
            .run("client", client, &["connect", "127.0.0.1", &port])
            .await;
        client.wait().await;
        assert_eq!(client.log.lines(), ["connect: refused"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn loopback_is_private_to_a_task() {
    let node = Node::new();
    let server = node.run("server", CLI2, &["bind-loopback", "7000"]).await;
    eventually("the server", || {
        server.log.text().contains("listening on 127.0.0.1:7000")
    })
    .await;
    for host in ["127.0.0.1", &server.address.to_string()] {
        let client = node.run("client", CLI2, &["connect", host, "7000"]).await;
        client.wait().await;
        assert_eq!(client.log.lines(), ["connect: refused"], "{host}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_can_be_bound_only_once() {
    let node = Node::new();
    let task = node.run("task", CLI2, &["bind-twice", "7000"]).await;
    task.wait().await;
    assert_eq!(task.log.lines(), ["second bind: address in use"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn killing_a_server_closes_its_connections() {
    let node = Node::new();
    let server = node.run("server", CLI3, &["echo-server", "7000"]).await;
    eventually("the server", || server.log.text().contains("listening")).await;
    let client = node.client(NETWORK);
    let mut connection = client
        .connect(None, (server.address, 7000).into())
        .await
        .unwrap();
    eventually("the connection", || server.log.text().contains("accepted")).await;

    server.task.kill().await;
    let ended = tokio::io::AsyncReadExt::read(&mut connection, &mut [0; 1]).await;
    assert!(matches!(ended, Ok(0) | Err(_)), "{ended:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_datagram_to_a_closed_port_is_refused() {
    let node = Node::new();
    for program in [CLI2, CLI3] {
        let task = node.run("task", program, &["udp-closed"]).await;
        task.wait().await;
        assert_eq!(task.log.lines(), ["from 127.0.0.1:7000", "refused"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_succeed_after_the_peer_has_closed_its_receiving_half() {
    let node = Node::new();
    for program in [CLI2, CLI3] {
        let task = node.run("task", program, &["half-closed"]).await;
        task.wait().await;
        assert_eq!(task.log.lines(), ["written"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn accepted_sockets_inherit_options_that_were_set_after_listen() {
    let node = Node::new();
    let task = node.run("task", CLI3, &["keep-alive"]).await;
    task.wait().await;
    assert_eq!(task.log.lines(), ["true"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wait_for_a_past_moment_is_ready_at_once_and_blocks_no_other_work() {
    let node = Node::new();
    let task = node.run("task", CLI3, &["past-waits"]).await;
    task.wait().await;
    assert_eq!(task.log.lines(), ["ready: true true", "the timer expired"]);
}
