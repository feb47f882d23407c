//! Which tasks and clients reach which services, and the addresses that the services see.
use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use crate::support::namespace::isolated;
use crate::support::programs::skip;
use crate::support::{Cluster, Node, guest, http, quote, wait_for, wait_until};

#[test]
fn tasks_reach_only_tasks_on_a_shared_network() {
    isolated(check_shared_networks);
}

fn check_shared_networks() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let (http2, http3) = (quote(guest("test_http2")), quote(guest("test_http3")));
    node.ok("network create --internal front");
    node.ok("network create back");
    node.ok(&format!(
        "service create --name server --network back --constraint node.hostname==node2 {http3}"
    ));
    node.ok(&format!(
        "service create --name friend --network back --constraint node.hostname==node1 \
         --egress none -p 8001:80 {http2}"
    ));
    node.ok(&format!(
        "service create --name stranger --network front --constraint node.hostname==node1 \
         -p 8002:80 {http2}"
    ));
    node.ok(&format!(
        "service create --name stranger3 --network front --constraint node.hostname==node2 \
         -p 8003:80 {http3}"
    ));

    // The service on this port sends a request to `host` and returns the status that it gets. If it
    // cannot connect, it returns 502.
    let request_by = |port: u16, host: &str| {
        let (status, _) = wait_for("the guest answers", || {
            node.http(port, &format!("/get?url=http://{host}/"))
        });
        status
    };
    let (friend, stranger, stranger3) = (8001, 8002, 8003);

    let service = &node.rows("service inspect server")[0];
    let virtual_ip = service["vips"][0]["address"].as_str().unwrap();
    let task = &node.running("server")[0];
    let task_ip = task["networks"]["back"].as_str().unwrap();
    for host in [
        "server",
        "server.back",
        "server.back.minicloud",
        "tasks.server",
        virtual_ip,
        task_ip,
    ] {
        assert_eq!(request_by(friend, host), 200, "a shared network: {host}");
        assert_eq!(
            request_by(stranger, host),
            502,
            "no shared network, WASI 0.2: {host}"
        );
        assert_eq!(
            request_by(stranger3, host),
            502,
            "no shared network, WASI 0.3: {host}"
        );
    }

    let published = format!("{}:8001", node.ip);
    for host in ["example.com", "127.0.0.1:8001", "192.0.2.1", &published] {
        assert_eq!(request_by(friend, host), 502, "outside the cluster: {host}");
    }
    check_sockets(node, virtual_ip, task_ip);

    node.ok("service update --network-add back stranger");
    wait_until("the service reaches the new network", || {
        request_by(stranger, "server") == 200 && request_by(stranger, task_ip) == 200
    });
    node.ok("service update --network-rm back stranger");
    wait_until("the service no longer reaches the network", || {
        request_by(stranger, "server") == 502 && request_by(stranger, task_ip) == 502
    });
    assert_eq!(
        request_by(friend, "server"),
        200,
        "other services are not affected"
    );
}

/// Checks the same rules with programs that resolve names and open connections themselves.
fn check_sockets(node: &Node, virtual_ip: &str, task_ip: &str) {
    let connect_to_service = format!("connect {virtual_ip} 80");
    let connect_to_task = format!("connect {task_ip} 80");
    let cases = [
        ("test-cli2", "back", "connect server 80", "connected to"),
        ("test_cli3", "back", &connect_to_task, "connected to"),
        ("test-cli2", "front", "resolve server", "cannot resolve"),
        (
            "test_cli3",
            "front",
            "resolve tasks.server.back",
            "cannot resolve",
        ),
        ("test-cli2", "front", &connect_to_service, "connect: denied"),
        ("test_cli3", "front", &connect_to_task, "connect: denied"),
    ];

    for (number, (image, network, arguments, expected)) in cases.into_iter().enumerate() {
        let name = format!("probe{number}");
        node.ok(&format!(
            "service create -d --name {name} --network {network} --restart-condition none \
             {} {arguments}",
            quote(guest(image))
        ));
        wait_until(
            &format!("{image} {arguments} on {network} prints '{expected}'"),
            || node.ok(&format!("service logs {name}")).contains(expected),
        );
    }

    let log = node.ok("service logs probe4");
    assert!(log.contains("use --network-add back"), "{log}");
}

#[test]
fn a_service_sees_the_address_of_its_client_through_every_node() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    manager.ok(&format!(
        "service create --name web --constraint node.hostname==node2 -p 8080:80 {}",
        quote(guest("test_http3"))
    ));
    manager.ok(&format!(
        "service create --name echo --constraint node.hostname==node3 -p 7000:7000 \
         {} echo-server 7000",
        quote(guest("test-cli2"))
    ));

    for (number, node) in cluster.nodes.iter().enumerate() {
        let client = cluster.address(200 + number as u8);
        let web = SocketAddr::new(node.ip, 8080);
        let headers = wait_for("the web service answers", || {
            get_from(client, web, "/headers", "")
        });
        assert!(
            headers.contains(&format!("x-forwarded-for: {client}\n")),
            "through {}: {headers}",
            node.ip
        );

        let forged = get_from(client, web, "/headers", "X-Forwarded-For: 192.0.2.1\r\n").unwrap();
        assert!(
            forged.contains(&format!("x-forwarded-for: 192.0.2.1, {client}\n")),
            "through {}: {forged}",
            node.ip
        );

        let _connection = wait_for("the echo service accepts a connection", || {
            connect_from(client, SocketAddr::new(node.ip, 7000)).ok()
        });
        wait_until("the program sees the client as its peer", || {
            manager
                .ok("service logs echo")
                .contains(&format!("accepted {client}:"))
        });
    }
}

/// Sends `GET` from this address, with these additional header lines. Returns the whole response.
fn get_from(client: IpAddr, server: SocketAddr, path: &str, headers: &str) -> Option<String> {
    let mut stream = connect_from(client, server).ok()?;
    stream
        .set_read_timeout(Some(Duration::from_secs(15)))
        .ok()?;
    let request = format!("GET {path} HTTP/1.1\r\nhost: a\r\n{headers}connection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).ok()?;

    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    (!response.is_empty()).then_some(response)
}

fn connect_from(client: IpAddr, server: SocketAddr) -> std::io::Result<TcpStream> {
    let socket = socket2::Socket::new(
        socket2::Domain::for_address(server),
        socket2::Type::STREAM,
        None,
    )?;
    socket.bind(&SocketAddr::new(client, 0).into())?;
    socket.connect(&server.into())?;
    Ok(socket.into())
}

#[test]
fn a_service_sees_the_address_of_an_ipv6_client() {
    let port = match TcpListener::bind("[::1]:0") {
        Ok(listener) => listener.local_addr().unwrap().port(),
        Err(error) => return skip(&format!("this machine has no IPv6: {error}")),
    };
    let mut cluster = Cluster::with_workers(1);
    let token = cluster.nodes[0].ok("join-token -q worker");
    let manager_ip = cluster.nodes[0].ip;
    let third = cluster.add_node();
    third.ok(&format!(
        "join --listen-addr {}:2377 --ingress-addr ::1 --hostname node3 --token {} \
         {manager_ip}:2377",
        third.ip,
        token.trim()
    ));

    cluster.nodes[0].ok(&format!(
        "service create --name web --constraint node.hostname==node2 -p {port}:80 {}",
        quote(guest("test_http2"))
    ));
    let loopback: IpAddr = "::1".parse().unwrap();
    let headers = wait_for("the web service answers", || {
        get_from(loopback, SocketAddr::new(loopback, port), "/headers", "")
    });
    assert!(headers.contains("x-forwarded-for: ::1\n"), "{headers}");
}

#[test]
fn a_port_can_be_published_on_one_address() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let address = cluster.address(77);
    node.ok(&format!(
        "service create --name bound -p {address}:8000:80 rng"
    ));

    let (_, body) = wait_for("the service answers at this address", || {
        http(SocketAddr::new(address, 8000), "/")
    });
    assert_eq!(body, "RNG running on bound-1\n");
    assert!(
        node.http(8000, "/").is_none(),
        "the port is open on no other address"
    );
}

#[test]
fn a_port_in_use_is_reported_until_it_is_free() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let other_program = TcpListener::bind((node.ip, 8005)).unwrap();
    node.ok("service create -d --name late -p 8005:80 rng");
    let error_of_task = || {
        Some(
            node.rows("service ps late").first()?["error"]
                .as_str()?
                .to_owned(),
        )
    };

    let error = wait_for("service ps reports the port", || {
        error_of_task().filter(|error| error.contains("8005"))
    });
    assert!(error.contains("another program listens there"), "{error}");
    let service = &node.rows("service inspect late")[0];
    assert_eq!(service["port_problems"][0]["node"], "node1");

    drop(other_program);
    let (status, _) = wait_for("the service answers", || node.http(8005, "/"));
    assert_eq!(status, 200);
    wait_until("service ps no longer reports the port", || {
        error_of_task().as_deref() == Some("")
    });
}
