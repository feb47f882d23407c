//! Two switches that are connected: everything that works on one node also works between two.
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::id::{NodeId, ServiceId};
use minicloud_net::{
    Connection, DatagramHeader, NetError, OpenFuture, StreamHeader, Switch, TaskNet, Uplink,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout};

use crate::support::{
    BLUE, GREEN, INGRESS, LOCAL_NODE, Overlay, REMOTE_NODE, any, at, attach, read_all, routes,
    serve_id, served_by, settle, vip, write_all,
};

struct Nodes {
    overlay: Overlay,
    home: Switch,
    away: Switch,
    client: TaskNet,
    server: TaskNet,
}

/// Task 1 is a client on one node. Task 2 is the only backend of a service, on the other node.
fn two_nodes() -> Nodes {
    let overlay = Overlay::default();
    let (home, away) = (overlay.switch(LOCAL_NODE), overlay.switch(REMOTE_NODE));
    let routes = routes()
        .service(1, "rng", &[BLUE, INGRESS], &[(2, REMOTE_NODE)])
        .published(1, 80)
        .build();
    home.set_routes(routes.clone());
    away.set_routes(routes);

    let client = attach(&home, 1, &[BLUE]);
    let server = attach(&away, 2, &[BLUE, INGRESS]);
    Nodes {
        overlay,
        home,
        away,
        client,
        server,
    }
}

async fn connected(nodes: &Nodes) -> (Connection, Connection) {
    let listener = nodes.server.listen(any(80), 8).unwrap();
    let near = nodes.client.connect(None, vip(BLUE, 1, 80)).await.unwrap();
    (near, listener.accept().await.unwrap())
}

#[tokio::test]
async fn a_connection_between_nodes_carries_addresses_data_and_the_end_of_the_stream() {
    let nodes = two_nodes();
    let (mut near, mut far) = connected(&nodes).await;
    assert_eq!(near.remote, vip(BLUE, 1, 80));
    assert_eq!((far.remote, far.local), (near.local, at(BLUE, 2, 80)));

    let sent: Vec<u8> = (0..3_000_000u32).map(|index| index as u8).collect();
    let expected = sent.clone();
    let writing = tokio::spawn(async move {
        write_all(&mut near.writer, &sent).await.unwrap();
        near.shutdown().await.unwrap();
        read_all(&mut near.reader).await.unwrap()
    });

    assert!(read_all(&mut far.reader).await.unwrap() == expected);
    far.write_all(b"thanks").await.unwrap();
    drop(far);
    assert_eq!(writing.await.unwrap(), b"thanks");
}

#[tokio::test]
async fn first_bytes_reach_the_backend_that_accepts_the_connection() {
    let nodes = two_nodes();
    let own = attach(&nodes.home, 3, &[BLUE]);
    nodes.home.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(2, REMOTE_NODE), (3, LOCAL_NODE)])
            .build(),
    );

    // At first only the backend on this node accepts connections, then only the remote one.
    for server in [&own, &nodes.server] {
        let listener = server.listen(any(80), 8).unwrap();
        for _ in 0..2 {
            let before = nodes.client.usage().sent_bytes;
            let mut near = nodes
                .client
                .connect_with(nodes.client.choose(vip(BLUE, 1, 80)), "hello".into())
                .await
                .unwrap();
            let mut far = listener.accept().await.unwrap();

            near.write_all(b" world").await.unwrap();
            let mut received = [0; 11];
            far.read_exact(&mut received).await.unwrap();
            assert_eq!(&received, b"hello world");
            assert_eq!(nodes.client.usage().sent_bytes - before, 11);
        }
    }
}

#[tokio::test]
async fn too_many_first_bytes_are_rejected() {
    let nodes = two_nodes();
    let first = Bytes::from(vec![0; minicloud_net::limits::FIRST_BYTES_MAX + 1]);
    assert_eq!(
        nodes
            .client
            .connect_with(nodes.client.choose(vip(BLUE, 1, 80)), first)
            .await
            .unwrap_err(),
        NetError::InvalidArgument
    );
}

#[tokio::test]
async fn a_reset_reaches_the_other_node() {
    let nodes = two_nodes();
    let (mut near, far) = connected(&nodes).await;
    far.reset();
    assert_eq!(read_all(&mut near.reader).await, Err(NetError::Reset));
    settle().await;
    assert_eq!(near.writer.push("x".into()), Err(NetError::Reset));
}

#[tokio::test]
async fn detaching_a_task_resets_its_connections_to_other_nodes() {
    let nodes = two_nodes();
    let (near, mut far) = connected(&nodes).await;
    nodes.client.close();
    assert_eq!(read_all(&mut far.reader).await, Err(NetError::Reset));
    drop(near);
}

#[tokio::test]
async fn a_writer_waits_for_a_slow_reader_on_another_node() {
    let nodes = two_nodes();
    let (mut near, mut far) = connected(&nodes).await;

    let mut sent = 0;
    while let Ok(count) = timeout(Duration::from_millis(50), near.write(&[0; 1 << 16])).await {
        sent += count.unwrap();
        assert!(
            sent <= 4 << 20,
            "the writer waits once the buffers are full"
        );
    }

    let mut read = vec![0; sent];
    far.read_exact(&mut read).await.unwrap();
    assert!(
        timeout(Duration::from_secs(5), near.write(&[0; 10]))
            .await
            .is_ok()
    );
}

#[tokio::test]
async fn a_connection_to_a_remote_backend_is_not_counted_once_its_far_end_is_gone() {
    let nodes = two_nodes();
    let third = attach(&nodes.away, 3, &[BLUE]);
    nodes.home.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(2, REMOTE_NODE), (3, REMOTE_NODE)])
            .build(),
    );
    let listener = nodes.server.listen(any(80), 8).unwrap();
    serve_id(&third, 80);

    let connect = || nodes.client.connect(None, vip(BLUE, 1, 80));
    let first = connect().await.unwrap();
    let far = listener.accept().await.unwrap();
    let mut second = connect().await.unwrap();
    assert_eq!(served_by(&mut second).await, 3);

    // Task 2 drops its end. The client has not noticed yet, but the switch no longer counts it.
    drop(far);
    settle().await;
    let third = connect().await.unwrap();
    assert!(
        listener.try_accept().unwrap().is_some(),
        "task 2 gets the next connection"
    );
    drop((first, second, third));
}

/// An uplink whose connections have already lost their far end when they are opened.
struct ClosingUplink(AtomicUsize);

impl Uplink for ClosingUplink {
    fn open(&self, _: NodeId, header: StreamHeader, _: Bytes) -> OpenFuture {
        self.0.fetch_add(1, Ordering::SeqCst);
        let (near, _) = Connection::pair(header.source, header.destination);
        Box::pin(std::future::ready(Ok(near)))
    }

    fn send(&self, _: NodeId, _: DatagramHeader, _: Bytes) {}
}

#[tokio::test]
async fn a_connection_that_closed_before_it_was_counted_is_not_counted() {
    let uplink = Arc::new(ClosingUplink(AtomicUsize::new(0)));
    let switch = Switch::new(LOCAL_NODE, uplink.clone());
    switch.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(2, REMOTE_NODE), (3, LOCAL_NODE)])
            .build(),
    );
    let client = attach(&switch, 1, &[BLUE]);
    let local = attach(&switch, 3, &[BLUE]);
    serve_id(&local, 80);

    let mut held = Vec::new();
    for _ in 0..4 {
        held.push(client.connect(None, vip(BLUE, 1, 80)).await.unwrap());
    }
    assert_eq!(
        uplink.0.load(Ordering::SeqCst),
        3,
        "only the connection to the local task stays open"
    );
}

#[tokio::test]
async fn a_local_and_a_remote_backend_share_the_connections() {
    let nodes = two_nodes();
    let local = attach(&nodes.home, 3, &[BLUE]);
    nodes.home.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(2, REMOTE_NODE), (3, LOCAL_NODE)])
            .build(),
    );
    serve_id(&local, 80);
    serve_id(&nodes.server, 80);

    let mut open = Vec::new();
    for _ in 0..10 {
        let mut connection = nodes.client.connect(None, vip(BLUE, 1, 80)).await.unwrap();
        open.push((served_by(&mut connection).await, connection));
    }

    assert_eq!(open.iter().filter(|(backend, _)| *backend == 3).count(), 5);
    assert_eq!(nodes.overlay.0.opened.lock().unwrap()[&REMOTE_NODE], 5);
}

#[tokio::test(start_paused = true)]
async fn a_new_listener_on_another_node_is_found_within_a_poll_interval() {
    let nodes = two_nodes();
    let waiting = tokio::spawn(nodes.client.connect(None, vip(BLUE, 1, 80)));
    tokio::time::sleep(Duration::from_millis(510)).await;
    assert!(!waiting.is_finished());

    let started = Instant::now();
    serve_id(&nodes.server, 80);
    assert_eq!(served_by(&mut waiting.await.unwrap().unwrap()).await, 2);
    assert!(
        started.elapsed() <= Duration::from_millis(20),
        "{:?}",
        started.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn a_node_that_does_not_answer_is_skipped_for_another_backend() {
    let nodes = two_nodes();
    nodes.overlay.0.silent.lock().unwrap().push(REMOTE_NODE);
    let local = attach(&nodes.home, 3, &[BLUE]);
    serve_id(&local, 80);
    nodes.home.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(2, REMOTE_NODE), (3, LOCAL_NODE)])
            .build(),
    );

    for _ in 0..4 {
        let started = Instant::now();
        let mut connection = nodes.client.connect(None, vip(BLUE, 1, 80)).await.unwrap();
        assert_eq!(served_by(&mut connection).await, 3);
        assert!(started.elapsed() <= Duration::from_millis(500));
    }
}

#[tokio::test(start_paused = true)]
async fn a_silent_node_with_many_backends_costs_only_one_timeout() {
    let nodes = two_nodes();
    nodes.overlay.0.silent.lock().unwrap().push(REMOTE_NODE);
    let local = attach(&nodes.home, 9, &[BLUE]);
    serve_id(&local, 80);

    let mut tasks: Vec<_> = (2..9).map(|task| (task, REMOTE_NODE)).collect();
    tasks.push((9, LOCAL_NODE));
    let routes = routes().service(1, "rng", &[BLUE], &tasks);
    nodes.home.set_routes(routes.build());

    let started = Instant::now();
    let mut connection = nodes.client.connect(None, vip(BLUE, 1, 80)).await.unwrap();
    assert_eq!(served_by(&mut connection).await, 9);
    assert_eq!(started.elapsed(), Duration::from_millis(500));
}

#[tokio::test(start_paused = true)]
async fn connecting_to_a_silent_node_times_out() {
    let nodes = two_nodes();
    nodes.overlay.0.silent.lock().unwrap().push(REMOTE_NODE);

    let started = Instant::now();
    assert_eq!(
        nodes
            .client
            .connect(None, vip(BLUE, 1, 80))
            .await
            .unwrap_err(),
        NetError::TimedOut
    );
    assert_eq!(started.elapsed(), Duration::from_secs(2));

    assert_eq!(
        nodes
            .client
            .connect(None, at(BLUE, 2, 80))
            .await
            .unwrap_err(),
        NetError::TimedOut
    );
    assert_eq!(started.elapsed(), Duration::from_secs(12));
}

/// An uplink to a distant node without a listener: it refuses connections after a delay.
struct DistantUplink;

impl Uplink for DistantUplink {
    fn open(&self, _: NodeId, _: StreamHeader, _: Bytes) -> OpenFuture {
        Box::pin(async {
            tokio::time::sleep(Duration::from_millis(300)).await;
            Err(NetError::Refused)
        })
    }

    fn send(&self, _: NodeId, _: DatagramHeader, _: Bytes) {}
}

#[tokio::test(start_paused = true)]
async fn a_service_that_refused_once_does_not_time_out_at_the_deadline() {
    let switch = Switch::new(LOCAL_NODE, Arc::new(DistantUplink));
    let client = attach(&switch, 1, &[BLUE]);
    for tasks in [
        &[(2, REMOTE_NODE)][..],
        &[(2, REMOTE_NODE), (3, REMOTE_NODE)],
    ] {
        switch.set_routes(routes().service(1, "rng", &[BLUE], tasks).build());
        let started = Instant::now();
        assert_eq!(
            client.connect(None, vip(BLUE, 1, 80)).await.unwrap_err(),
            NetError::Refused
        );
        assert_eq!(started.elapsed(), Duration::from_secs(2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_refuses_if_only_one_of_two_backends_is_silent() {
    let nodes = two_nodes();
    nodes.overlay.0.silent.lock().unwrap().push(REMOTE_NODE);
    let _own = attach(&nodes.home, 3, &[BLUE]);
    nodes.home.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(2, REMOTE_NODE), (3, LOCAL_NODE)])
            .build(),
    );

    for _ in 0..2 {
        assert_eq!(
            nodes
                .client
                .connect(None, vip(BLUE, 1, 80))
                .await
                .unwrap_err(),
            NetError::Refused
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_address_of_a_remote_task_connects_or_refuses_immediately() {
    let nodes = two_nodes();
    let started = Instant::now();
    assert_eq!(
        nodes
            .client
            .connect(None, at(BLUE, 2, 80))
            .await
            .unwrap_err(),
        NetError::Refused
    );
    assert_eq!(started.elapsed(), Duration::ZERO);

    serve_id(&nodes.server, 80);
    let mut connection = nodes.client.connect(None, at(BLUE, 2, 80)).await.unwrap();
    assert_eq!(served_by(&mut connection).await, 2);
}

#[tokio::test]
async fn networks_are_isolated_between_nodes() {
    let nodes = two_nodes();
    serve_id(&nodes.server, 80);
    let stranger = attach(&nodes.home, 5, &[GREEN]);
    for to in [at(BLUE, 2, 80), vip(BLUE, 1, 80), at(INGRESS, 2, 80)] {
        assert_eq!(
            stranger.connect(None, to).await.unwrap_err(),
            NetError::Unreachable
        );
    }
    assert!(
        nodes.overlay.0.opened.lock().unwrap().is_empty(),
        "no stream was opened to the other node"
    );
}

#[tokio::test]
async fn a_published_port_reaches_a_remote_task_with_the_address_of_the_client() {
    let nodes = two_nodes();
    let listener = nodes.server.listen(any(80), 8).unwrap();
    let client = "[2001:db8::1]:1000".parse().unwrap();
    let mut near = nodes
        .home
        .connect_published(client, ServiceId(1), 80, None)
        .await
        .unwrap();
    let mut far = listener.accept().await.unwrap();
    assert_eq!(far.remote, client);

    near.write_all(b"ping").await.unwrap();
    far.read_exact(&mut [0; 4]).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn frequent_changes_on_this_node_do_not_flood_other_nodes() {
    let nodes = two_nodes();
    let waiting = tokio::spawn(nodes.client.connect(None, vip(BLUE, 1, 80)));
    for _ in 0..100 {
        nodes.home.set_routes((**nodes.home.routes()).clone());
        tokio::time::sleep(Duration::from_millis(1)).await;
    }

    waiting.abort();
    let opened = nodes.overlay.0.opened.lock().unwrap()[&REMOTE_NODE];
    assert!((5..=60).contains(&opened), "{opened} streams in 100 ms");
}
