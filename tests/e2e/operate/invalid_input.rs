//! Invalid input: damaged files, garbage on network ports, invalid components and wrong join
//! tokens. A command that is refused prints one line, and garbage changes nothing.
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::time::Duration;

use crate::support::{Cluster, Node, guest, quote, wait_for};

/// Runs a command that must fail with one line, which begins with `error: `, and returns that line.
#[track_caller]
fn error_line(node: &Node, command: &str) -> String {
    let output = node.cli(command);
    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(1), "{command}: {text}");
    assert!(
        text.starts_with("error: ") && text.trim_end().lines().count() == 1,
        "{command}: {text}"
    );
    assert!(!text.contains("panicked"), "{command}: {text}");
    text
}

/// Bytes that look random but are always the same.
fn noise(seed: u32, length: u32) -> impl Iterator<Item = u8> {
    (0..length).map(move |at| (at.wrapping_add(seed).wrapping_mul(2_654_435_761) >> 24) as u8)
}

#[test]
fn a_node_names_the_damaged_file_and_works_again_once_it_is_restored() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("volume create kept");
    node.ok("stop");

    let garbage: Vec<u8> = noise(0, 10_000).collect();
    for file in ["raft/raft-log.redb", "raft/state.redb"] {
        let whole = std::fs::read(node.data_dir.join(file)).unwrap();
        check_damage(node, file, &garbage);
        check_damage(node, file, &whole[..5_000]);
    }
    check_damage(node, "raft/raft-log.redb", b"");
    for file in ["settings.json", "node.json", "identity/node.pem"] {
        check_damage(node, file, &garbage);
        check_damage(node, file, b"");
        check_damage(node, file, b"{\"version\":1}");
    }

    node.ok("start");
    assert_eq!(node.rows("volume ls")[0]["name"], "kept");
}

/// Checks that the node does not start with this content in one of its files. Restores the file.
#[track_caller]
fn check_damage(node: &Node, file: &str, content: &[u8]) {
    let path = node.data_dir.join(file);
    let original = std::fs::read(&path).unwrap();
    std::fs::write(&path, content).unwrap();

    let error = error_line(node, "start");
    let name = file.split('/').next().unwrap();
    assert!(
        error.contains(name),
        "{file} with {} bytes: {error}",
        content.len()
    );
    assert_eq!(node.pid(), None, "{file}: no process is left");

    std::fs::write(&path, original).unwrap();
}

#[test]
fn garbage_on_the_ports_changes_nothing() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create --name web -p 8080:80 rng");
    node.ok("service create --name redis -p 6379:6379 redis");
    let pid = node.pid();

    let udp = UdpSocket::bind((cluster.address(99), 0)).unwrap();
    for datagram in datagrams() {
        udp.send_to(&datagram, (node.ip, 2377)).unwrap();
    }

    let mut long_path = b"GET /".to_vec();
    long_path.resize(1 << 20, b'x');
    long_path.extend(b" HTTP/1.1\r\n\r\n");
    let http: [&[u8]; 6] = [
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        b"GARBAGE\r\n\r\n",
        b"GET / HTTP/1.1\r\nhost: \xff\xfe\r\n\r\n",
        b"POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\nzz\r\n",
        b"GET / HTTP/1.1\r\ncontent-length: 99999999999999999999\r\n\r\n",
        &long_path,
    ];
    for bytes in http {
        send(node, 8080, bytes);
        let (status, _) = wait_for("the web service answers", || node.http(8080, "/"));
        assert_eq!(status, 200);
    }

    let redis: [&[u8]; 6] = [
        b"*-1\r\n$99999999999\r\n",
        b"*1000000000\r\n$3\r\nSET\r\n",
        b"*3\r\n$3\r\nSET\r\n$-5\r\n",
        b"$$$$\r\n\r\n\x00\x01\x02",
        b"*1\r\n:1\r\n",
        &[0xff; 65_536],
    ];
    for bytes in redis {
        send(node, 6379, bytes);
        let answer = wait_for("redis answers", || ping(node).ok());
        assert_eq!(answer, "+PONG\r\n");
    }

    assert_eq!(node.pid(), pid, "the node was not restarted");
    for service in ["web", "redis"] {
        let tasks = node.rows(&format!("service ps {service}"));
        assert_eq!(tasks.len(), 1, "no task was replaced: {tasks:?}");
    }
}

/// Returns datagrams of noise, and packets that begin like those of QUIC.
fn datagrams() -> Vec<Vec<u8>> {
    const BYTES_MAX: u32 = 1_200;
    let mut all: Vec<Vec<u8>> = (0..50)
        .map(|seed| noise(seed, BYTES_MAX).collect())
        .collect();

    for (seed, first_byte) in [0xc0, 0xd0, 0xe0, 0xf0, 0x40].into_iter().enumerate() {
        // A QUIC header in the long form, with version 1 and connection ids. Noise follows it
        // instead of the protected part.
        let header = [
            first_byte, 0, 0, 0, 1, 8, 1, 2, 3, 4, 5, 6, 7, 8, 8, 8, 7, 6, 5, 4, 3, 2, 1, 0, 0x44,
            0x96,
        ];
        let mut packet = header.to_vec();
        packet.extend(noise(seed as u32, BYTES_MAX - header.len() as u32));
        all.push(packet);
        all.push(header.to_vec());
    }

    all.push(Vec::new());
    all
}

/// Sends these bytes, and reads until the server closes the connection or is silent for 200 ms.
fn send(node: &Node, port: u16, bytes: &[u8]) {
    let mut stream = TcpStream::connect(SocketAddr::new(node.ip, port)).unwrap();
    stream
        .set_read_timeout(Some(Duration::from_millis(200)))
        .unwrap();
    let _ = stream.write_all(bytes);

    let mut answer = [0; 4096];
    while stream.read(&mut answer).is_ok_and(|length| length > 0) {}
}

fn ping(node: &Node) -> std::io::Result<String> {
    let mut stream = TcpStream::connect((node.ip, 6379))?;
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    stream.write_all(b"PING\r\n")?;

    let mut answer = [0; 7];
    stream.read_exact(&mut answer)?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

#[test]
fn a_file_that_is_not_a_component_creates_no_service() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let module = wat::parse_str("(module)").unwrap();

    for (name, content, reason) in [
        ("text.wasm", &b"#!/bin/sh\nexit 0\n"[..], "component"),
        ("empty.wasm", b"", "component"),
        ("module.wasm", &module, "does not export '_start'"),
    ] {
        let path = cluster.folder().join(name);
        std::fs::write(&path, content).unwrap();
        let error = error_line(node, &format!("service create --name bad {}", quote(&path)));
        assert!(error.contains(name) && error.contains(reason), "{error}");
    }
    assert!(node.rows("service ls").is_empty());
}

#[test]
fn the_error_for_a_component_that_cannot_run_says_why() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let whole = std::fs::read(guest("test_http3")).unwrap();
    let unknown_import = wat::parse_str(
        r#"(component (import "acme:queue/sender@1.0.0" (instance (export "send" (func)))))"#,
    )
    .unwrap();
    let no_exports = wat::parse_str("(component)").unwrap();

    for (service, content, reason) in [
        ("broken", &whole[..whole.len() / 2], "component"),
        ("foreign", &unknown_import, "acme:queue/sender@1.0.0"),
        ("idle", &no_exports, ""),
    ] {
        let path = cluster.folder().join(format!("{service}.wasm"));
        std::fs::write(&path, content).unwrap();
        let created = node.cli(&format!(
            "service create -d --name {service} --restart-max-attempts 1 {}",
            quote(path)
        ));

        // Either the command reports the error, or the node rejects the task.
        let error = if created.status.success() {
            let task = wait_for("the task is rejected", || {
                node.rows(&format!("service ps {service}"))
                    .into_iter()
                    .find(|task| task["current_state"] == "rejected")
            });
            task["error"].as_str().unwrap().to_owned()
        } else {
            String::from_utf8_lossy(&created.stderr).into_owned()
        };
        assert!(
            error.contains(reason) && !error.is_empty(),
            "{service}: {error}"
        );
    }
}

#[test]
fn a_node_joins_only_with_a_valid_token() {
    let mut cluster = Cluster::with_workers(1);
    cluster.add_node();
    let (manager, stranger) = (&cluster.nodes[0], &cluster.nodes[2]);
    let address = format!("{}:2377", manager.ip);
    let old_token = manager.ok("join-token -q worker");
    let token = manager.ok("join-token --rotate -q worker");
    assert_ne!(old_token, token);

    let join = |token: &str, address: &str| {
        format!(
            "join --listen-addr {}:2377 --token {} {address}",
            stranger.ip,
            token.trim()
        )
    };
    let other_cluster = Cluster::new();
    let foreign_token = other_cluster.nodes[0].ok("join-token -q worker");
    for (token, expected) in [
        (old_token.as_str(), "join-token worker"),
        ("MCTKN-1-x", "join-token worker"),
        ("hello", "MCTKN-1-"),
        (&foreign_token, "another cluster"),
    ] {
        let error = error_line(stranger, &join(token, &address));
        assert!(error.contains(expected), "{token}: {error}");
    }

    let nobody = cluster.address(51).to_string();
    let error = error_line(stranger, &join(&token, &format!("{nobody}:2377")));
    assert!(error.contains(&nobody), "{error}");

    assert!(
        !stranger.data_dir.exists(),
        "a failed join leaves nothing behind"
    );
    assert_eq!(manager.rows("node ls").len(), 2);

    stranger.ok(&join(&token, &address));
    assert_eq!(manager.rows("node ls").len(), 3);
}

#[test]
fn a_node_does_not_start_where_it_cannot_work() {
    let mut cluster = Cluster::with_workers(1);
    cluster.add_node();
    let (manager, stranger) = (&cluster.nodes[0], &cluster.nodes[2]);

    let error = error_line(stranger, "init --listen-addr 192.0.2.1:2377");
    assert!(
        error.contains("not an address of this machine") && error.contains("127.0.0.1"),
        "{error}"
    );
    let address = format!("{}:2377", manager.ip);
    let error = error_line(stranger, &format!("init --listen-addr {address}"));
    assert!(error.contains(&address), "an address in use: {error}");
    assert!(
        !stranger.data_dir.exists(),
        "a failed init leaves nothing behind"
    );

    let init = format!("init --listen-addr {}:2377", stranger.ip);
    assert!(error_line(manager, &init).contains("--data-dir"));
    assert!(error_line(manager, "start").contains("is already running"));
    let error = error_line(manager, "node rm node2");
    assert!(
        error.contains("node2") && error.contains("--force"),
        "{error}"
    );

    // The data directory is locked even if the file with the process id is gone.
    let pid_file = manager.data_dir.join("minicloud.pid");
    let pid = std::fs::read(&pid_file).unwrap();
    std::fs::remove_file(&pid_file).unwrap();
    let error = error_line(manager, "start");
    std::fs::write(&pid_file, pid).unwrap();
    assert!(error.contains("in use by process"), "{error}");
}

#[test]
fn init_and_join_keep_the_volumes_in_an_old_data_directory() {
    let mut cluster = Cluster::new();
    cluster.add_node();
    let token = cluster.nodes[0].ok("join-token -q worker");
    let node = &cluster.nodes[1];
    let init = format!("init --listen-addr {}:2377", node.ip);
    let join_nobody = format!(
        "join --listen-addr {}:2377 --token {} {}",
        node.ip,
        token.trim(),
        cluster.address(51)
    );

    // The directory has the volumes of an earlier node and the files of an interrupted `init`.
    let file = node.data_dir.join("volumes/db/kept");
    std::fs::create_dir_all(file.parent().unwrap()).unwrap();
    std::fs::write(&file, "kept").unwrap();
    let interrupt_init = || std::fs::write(node.data_dir.join("settings.json"), "{").unwrap();
    interrupt_init();
    std::fs::create_dir(node.data_dir.join("identity")).unwrap();

    assert!(error_line(node, "start").contains(" init'"));
    error_line(node, &join_nobody);
    assert_eq!(
        std::fs::read_to_string(&file).unwrap(),
        "kept",
        "a failed join removes no volume"
    );

    interrupt_init();
    node.ok(&init);
    assert!(error_line(node, &join_nobody).contains("a node is already running in"));
    node.ok("stop");
    assert!(error_line(node, &init).contains("a node already exists in"));
    node.ok("start");
    node.ok("leave --force");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "kept");

    std::fs::write(node.data_dir.join("letter.txt"), "").unwrap();
    let error = error_line(node, &init);
    assert!(
        error.contains("letter.txt"),
        "a file that is not ours: {error}"
    );
}
