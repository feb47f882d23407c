//! Requests that take long, on real sockets: the timeout, clients that leave, and clients that only close their
//! sending half. Each test uses the node of the task and another node.
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};

use minicloud_core::image_sections::append_reuse;

use crate::support::{Cluster, Node, TIMEOUT, guest, quote, wait_for};
use crate::watch::why::says;

const PORT: u16 = 8002;

fn cluster_with(component: &str, flags: &str) -> Cluster {
    let cluster = Cluster::with_workers(1);
    cluster.nodes[0].ok(&format!(
        "service create --name web --constraint node.hostname==node1 -p {PORT}:80 {flags} {}",
        quote(guest(component))
    ));

    for node in &cluster.nodes {
        wait_for("the port answers", || node.http(PORT, "/"));
    }
    cluster
}

fn connect(node: &Node) -> TcpStream {
    let stream = TcpStream::connect(SocketAddr::new(node.ip, PORT)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream
}

/// Sends a request, and closes the sending half.
fn send(node: &Node, path: &str) -> TcpStream {
    let mut stream = connect(node);
    write!(stream, "GET {path} HTTP/1.0\r\n\r\n").unwrap();
    stream.shutdown(Shutdown::Write).unwrap();
    stream
}

fn response(node: &Node, path: &str) -> String {
    let mut response = String::new();
    send(node, path).read_to_string(&mut response).unwrap();
    response
}

#[test]
fn a_client_that_closes_its_sending_half_gets_its_response_or_the_timeout() {
    let cluster = cluster_with("test_http3", "--request-timeout 3s");
    for node in &cluster.nodes {
        for (path, status) in [("/", 200), ("/slow?ms=500", 200), ("/slow?ms=3600000", 504)] {
            let response = response(node, path);
            assert!(
                response.starts_with(&format!("HTTP/1.0 {status} ")),
                "{response}"
            );
        }
    }

    let error = cluster.nodes[0].refused("service update --request-timeout 5ms web");
    assert!(
        error.contains("invalid request timeout 5ms: use 1s to"),
        "{error}"
    );
}

#[test]
fn a_request_is_cancelled_when_its_client_leaves() {
    let cluster = cluster_with("test_http2", "--concurrency 1 --request-timeout 0");
    for node in &cluster.nodes {
        // The first byte comes from the server of the task, so the request has arrived there.
        let mut stream = send(node, "/spin");
        stream.read_exact(&mut [0]).unwrap();
        drop(stream);

        assert!(response(node, "/").starts_with("HTTP/1.0 200 "));
    }
}

#[test]
fn a_request_with_an_unread_body_is_cancelled_when_its_client_leaves() {
    const BODY_BYTES: usize = 40_000;

    let cluster = cluster_with("test_http2", "--concurrency 1 --request-timeout 0");
    for node in &cluster.nodes {
        let mut stream = connect(node);
        let head = format!("POST /spin HTTP/1.1\r\ncontent-length: {BODY_BYTES}\r\n\r\n");
        stream.write_all(head.as_bytes()).unwrap();
        stream.write_all(&[0; BODY_BYTES]).unwrap();

        stream.shutdown(Shutdown::Write).unwrap();
        stream.read_exact(&mut [0]).unwrap();
        drop(stream);

        assert!(response(node, "/").starts_with("HTTP/1.0 200 "));
    }
}

/// In HTTP/1.0, the end of the connection marks the end of a body without a length.
#[test]
fn an_http_1_0_client_gets_an_error_only_if_its_response_is_cut_off() {
    let cluster = cluster_with("test_http3", "");
    for node in &cluster.nodes {
        assert!(response(node, "/stream").ends_with("\r\n\r\nstart"));

        let mut stream = connect(node);
        write!(stream, "GET /endless HTTP/1.0\r\n\r\n").unwrap();
        stream.read_exact(&mut [0]).unwrap();

        response(node, "/trap");
        let error = stream.read_to_end(&mut Vec::new()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    }
}

/// A cluster with a service whose instances are reused, like those of Python.
fn cluster_with_reused_instances(flags: &str) -> Cluster {
    let cluster = Cluster::new();
    let mut image = std::fs::read(guest("test_http2")).unwrap();
    append_reuse(&mut image);
    let path = cluster.folder().join("web.wasm");
    std::fs::write(&path, image).unwrap();

    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --name web -p {PORT}:80 {flags} {}",
        quote(path)
    ));
    wait_for("the port answers", || node.http(PORT, "/"));
    cluster
}

#[test]
fn a_slow_upload_takes_no_instance_until_it_has_arrived() {
    let cluster = cluster_with_reused_instances("--concurrency 1");
    let node = &cluster.nodes[0];

    // The larger body exceeds what the node keeps for one request.
    for length in [100_000, 9 << 20] {
        let body = Vec::from_iter((0..length).map(|at| (at % 251) as u8));
        let (start, rest) = body.split_at(50_000);
        let mut upload = connect(node);
        write!(
            upload,
            "POST /body HTTP/1.0\r\nContent-Length: {length}\r\n\r\n"
        )
        .unwrap();
        upload.write_all(start).unwrap();

        for _ in 0..3 {
            assert!(response(node, "/").starts_with("HTTP/1.0 200 "));
        }
        upload.write_all(rest).unwrap();
        let mut echo = Vec::new();
        upload.read_to_end(&mut echo).unwrap();
        assert!(
            echo.ends_with(&body),
            "{}",
            String::from_utf8_lossy(&echo[..echo.len().min(200)])
        );
    }
}

#[test]
fn why_names_the_memory_that_limits_the_instances() {
    let cluster = cluster_with_reused_instances("--limit-memory 6m");
    let node = &cluster.nodes[0];
    let _waiting = [(); 12].map(|()| send(node, "/slow?ms=600000"));
    says(
        node,
        "web",
        &["its memory limit has room for only", "--limit-memory"],
    );
}
