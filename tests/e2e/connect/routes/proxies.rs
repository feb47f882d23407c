//! Balancers and CDNs in front of the nodes, and the rate limit of their clients.
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use socket2::{Domain, Socket, Type};

use super::site::{HTTP_PORT, HTTPS_PORT, Site, VERSIONS, Visitor, assert_contains};
use crate::support::{Node, TIMEOUT, wait_until};

const PROXY: &str = "127.9.1.1";
const STRANGER: &str = "127.9.9.9";
const URL: &str = "web.localhost/headers";

/// Sends the requests through a worker, which gets the settings with its view.
fn deploy(site: &Site) -> [Visitor<'_>; 2] {
    site.create("web", "test_http3", "--route web.localhost");
    site.serving(&[URL]);
    [HTTP_PORT, HTTPS_PORT].map(|port| site.visitor(1, port))
}

fn connect(from: &str, node: &Node, port: u16) -> TcpStream {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    let from = SocketAddr::new(from.parse().unwrap(), 0);
    socket.bind(&from.into()).unwrap();
    socket
        .connect(&SocketAddr::new(node.ip, port).into())
        .unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    socket.into()
}

#[test]
fn only_a_trusted_proxy_names_the_client_and_ends_the_redirect() {
    let Some(site) = Site::start(2) else { return };
    let [plain, tls] = deploy(&site);
    let request = |from: &str, scheme: &str| {
        format!(
            "--interface {from} -H 'X-Forwarded-For: 198.51.100.1, 192.0.2.1, 127.9.1.2' -H X-Forwarded-Proto:{scheme}"
        )
    };
    let ended_tls = format!("{} http://{URL}", request(PROXY, "https"));
    assert_eq!(plain.status(&ended_tls), "308");
    site.cluster.nodes[1].log_with("--trusted-proxies");

    let settings = "trusted proxies 127.9.1.0/24, 2001:db8::1";
    let output = site.ok("update --trusted-proxies 127.9.1.0/24,2001:db8::1");
    assert_contains(&output, settings);
    assert_contains(&site.ok("info"), settings);
    plain.wait_for(&ended_tls, "200");

    for head in [
        plain.get(&ended_tls),
        plain.get(&format!("--http2-prior-knowledge {ended_tls}")),
        tls.get(&format!("{} {URL}", request(PROXY, "https"))),
    ] {
        assert_contains(&head, "x-forwarded-for: 192.0.2.1\n");
        assert_contains(&head, "x-forwarded-proto: https\n");
    }

    // The client of the proxy has not used TLS.
    let without_tls = request(PROXY, "http");
    assert_eq!(plain.status(&format!("{without_tls} http://{URL}")), "308");
    assert_eq!(tls.status(&format!("{without_tls} {URL}")), "308");

    let forged = request(STRANGER, "https");
    assert_eq!(plain.status(&format!("{forged} http://{URL}")), "308");
    let head = tls.get(&format!("{forged} {URL}"));
    assert_contains(&head, &format!("x-forwarded-for: {STRANGER}\n"));

    site.ok("update --trusted-proxies none");
    plain.wait_for(&ended_tls, "308");
}

#[test]
fn only_the_named_balancers_use_the_proxy_protocol_and_they_must() {
    let Some(site) = Site::start(2) else { return };
    let [_, tls] = deploy(&site);
    site.ok(&format!(
        "update --proxy-protocol {PROXY} --trusted-proxies {PROXY}"
    ));

    // curl sends version 1, with its own address.
    wait_until("the header is required", || {
        let status = tls.status(&format!("--interface {PROXY} {URL}"));
        status.starts_with("000")
    });
    site.cluster.nodes[1].log_with("without a valid PROXY header");
    for (from, flag, status) in [
        (PROXY, "--haproxy-protocol", "200"),
        (STRANGER, "--haproxy-protocol", "000"),
        (STRANGER, "", "200"),
    ] {
        let found = tls.status(&format!("--interface {from} {flag} {URL}"));
        assert!(found.starts_with(status), "{from} {flag}: {found}");
    }

    // A balancer passes on whatever headers its client has sent.
    let send = |header: &[u8]| {
        let request = b"GET /headers HTTP/1.1\r\nhost: web.localhost\r\nconnection: close\r\n\
            x-forwarded-for: 198.51.100.1\r\nx-forwarded-proto: https\r\n\r\n";
        let mut stream = connect(PROXY, &site.cluster.nodes[1], HTTP_PORT);
        stream.write_all(&[header, request].concat()).unwrap();

        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        response
    };
    let version2 = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc0\0\x02\x01\xc0\0\x02\x02\0\x01\x01\xbb";
    assert_contains(&send(version2), "x-forwarded-for: 192.0.2.1\n");
    assert_contains(
        &send(b"PROXY TCP6 2001:db8::1 2001:db8::2 1 443\r\n"),
        "x-forwarded-for: 2001:db8::1\n",
    );
    assert_contains(
        &send(b"PROXY TCP4 192.0.2.1 192.0.2.2 1 80\r\n"),
        "HTTP/1.1 308",
    );
}

#[test]
fn each_client_has_its_own_rate_limit_also_behind_a_proxy() {
    let Some(site) = Site::start(2) else { return };
    let [_, tls] = deploy(&site);
    let output = site.ok(&format!(
        "update --route-rate-limit 2/h --trusted-proxies {PROXY}"
    ));
    assert_contains(&output, "rate limit 2/h");
    tls.wait_for(URL, "429");

    let behind = |address: &str| format!("--interface {PROXY} -H X-Forwarded-For:{address}");
    let forging = |address: &str| format!("--interface {STRANGER} -H X-Forwarded-For:{address}");
    for clients in [
        ["192.0.2.1", "192.0.2.2", "192.0.2.3"].map(forging),
        ["192.0.2.1"; 3].map(behind),
        ["2001:db8::1", "2001:db8::2", "2001:db8::3"].map(behind),
    ] {
        for (client, version) in clients.iter().zip(VERSIONS) {
            assert_eq!(tls.status(&format!("{version} {client} {URL}")), "200");
        }

        let head = tls.get(&format!("--head {} {URL}", clients[2]));
        assert_contains(&head, " 429");
        let (_, rest) = head.split_once("retry-after: ").unwrap();
        let seconds: u32 = rest.lines().next().unwrap().parse().unwrap();
        assert!((1_000..=1_800).contains(&seconds), "{head}");
    }

    // A connection within the limit answers this invalid handshake with an alert.
    wait_until("the node refuses a handshake", || {
        let open = |_| connect(STRANGER, &site.cluster.nodes[1], HTTPS_PORT);
        let mut flood: Vec<TcpStream> = (0..200).map(open).collect();
        for stream in &mut flood {
            stream.write_all(&[0x16, 3, 1, 0, 4, 1, 0, 0, 0]).unwrap();
        }

        let answers = flood.iter_mut().map(|stream| stream.read(&mut [0]).ok());
        let alerts = answers.filter(|bytes| *bytes == Some(1)).count();
        (1..200).contains(&alerts)
    });

    site.ok("update --route-rate-limit none");
    tls.wait_for(URL, "200");
}

#[test]
fn invalid_settings_change_nothing() {
    let Some(site) = Site::start(1) else { return };
    let node = &site.cluster.nodes[0];
    let many: Vec<String> = (0..513).map(|n| format!("2001:db8::{n}")).collect();

    for (flags, advice) in [
        ("--route-rate-limit 0", "such as 100/s"),
        ("--route-rate-limit 10/day", "such as 100/s"),
        ("--trusted-proxies cdn.example", "such as 192.0.2.7"),
        ("--trusted-proxies 192.0.2.7/24", "use 192.0.2.0/24"),
        ("--trusted-proxies ''", "or none"),
        ("--proxy-protocol ::ffff:192.0.2.7", "in IPv4 form"),
        (&format!("--proxy-protocol {}", many.join(",")), "is 512"),
        ("--route-rate-limit 5 --http-port 7443", "two different"),
    ] {
        assert_contains(&node.refused(&format!("update {flags}")), advice);
    }
    assert!(!site.ok("info").contains("Route clients"));

    let output = site.ok("update --trusted-proxies 0.0.0.0/0");
    assert_contains(&output, "can claim any address");
}
