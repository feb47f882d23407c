//! Connections to a service: which backend gets them, and what happens while none is ready.
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::ServiceId;
use minicloud_net::{Connection, NetError, NoUplink, Switch, TaskNet, limits};
use tokio::io::AsyncReadExt;
use tokio::time::Instant;

use crate::support::{
    BLUE, INGRESS, LOCAL_NODE, REMOTE_NODE, any, at, attach, routes, serve_id, served_by, settle,
    vip,
};

/// A client and a service with three local tasks, 1 to 3.
fn three_backends() -> (Switch, Vec<TaskNet>, TaskNet) {
    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
    switch.set_routes(
        routes()
            .service(
                1,
                "rng",
                &[BLUE],
                &[(1, LOCAL_NODE), (2, LOCAL_NODE), (3, LOCAL_NODE)],
            )
            .build(),
    );
    let backends: Vec<TaskNet> = (1..=3).map(|task| attach(&switch, task, &[BLUE])).collect();
    let client = attach(&switch, 9, &[BLUE]);
    (switch, backends, client)
}

/// Connects to the service and returns the connection and the id of the backend.
async fn call(client: &TaskNet) -> (Connection, u64) {
    let mut connection = client.connect(None, vip(BLUE, 1, 80)).await.unwrap();
    let backend = served_by(&mut connection).await;
    (connection, backend)
}

#[tokio::test]
async fn idle_backends_take_turns_and_the_client_sees_the_virtual_ip() {
    let (_switch, backends, client) = three_backends();
    backends.iter().for_each(|backend| serve_id(backend, 80));

    let mut open = Vec::new();
    let mut counts = HashMap::<u64, usize>::new();
    for _ in 0..30 {
        let (connection, backend) = call(&client).await;
        assert_eq!(connection.remote, vip(BLUE, 1, 80));
        *counts.entry(backend).or_default() += 1;
        open.push(connection);
    }
    assert_eq!(counts, HashMap::from([(1, 10), (2, 10), (3, 10)]));

    // The backends also take turns if each connection is closed before the next one is opened.
    drop(open);
    settle().await;
    let mut order = Vec::new();
    for _ in 0..6 {
        order.push(call(&client).await.1);
        settle().await;
    }
    assert_eq!(order[..3], order[3..]);
    assert_eq!(
        order.iter().collect::<std::collections::HashSet<_>>().len(),
        3
    );
}

#[tokio::test]
async fn the_backend_with_the_fewest_open_connections_is_chosen() {
    let (switch, backends, client) = three_backends();
    backends.iter().for_each(|backend| serve_id(backend, 80));

    let mut open = Vec::new();
    for _ in 0..6 {
        open.push(call(&client).await);
    }

    // Task 2 becomes the least loaded backend. This holds for all clients and after new routes.
    open.retain(|(_, backend)| *backend != 2);
    settle().await;
    switch.set_routes((**switch.routes()).clone());

    let other = attach(&switch, 8, &[BLUE]);
    let (first, backend) = call(&other).await;
    assert_eq!(backend, 2);
    let (second, backend) = call(&client).await;
    assert_eq!(backend, 2);
    drop((first, second));
}

#[tokio::test]
async fn closing_both_ends_of_a_connection_reduces_the_open_count_once() {
    let (_switch, backends, client) = three_backends();
    let listeners: Vec<_> = backends
        .iter()
        .map(|backend| backend.listen(any(80), 128).unwrap())
        .collect();

    for server_closes_first in [true, false] {
        let mut near = Vec::new();
        let mut far = Vec::new();
        for _ in 0..3 {
            near.push(Some(client.connect(None, vip(BLUE, 1, 80)).await.unwrap()));
        }
        for listener in &listeners {
            far.push(listener.try_accept().unwrap());
        }
        let middle = near
            .iter()
            .position(|near| near.as_ref().unwrap().local == far[1].as_ref().unwrap().remote)
            .unwrap();

        if server_closes_first {
            far[1] = None;
        } else {
            near[middle] = None;
        }

        near.push(Some(client.connect(None, vip(BLUE, 1, 80)).await.unwrap()));
        far.push(listeners[1].try_accept().unwrap());
        assert!(
            far[3].is_some(),
            "closing one end reduces the count (server closes first: {server_closes_first})"
        );

        if server_closes_first {
            near[middle] = None;
        } else {
            far[1] = None;
        }

        for _ in 0..3 {
            near.push(Some(client.connect(None, vip(BLUE, 1, 80)).await.unwrap()));
        }
        for listener in &listeners {
            assert!(
                listener.try_accept().unwrap().is_some(),
                "closing the other end changes nothing (server closes first: {server_closes_first})"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_backend_that_refuses_is_skipped_without_delay() {
    let (_switch, backends, client) = three_backends();
    serve_id(&backends[1], 80);

    let started = Instant::now();
    for _ in 0..9 {
        assert_eq!(call(&client).await.1, 2);
    }
    assert_eq!(started.elapsed(), Duration::ZERO);
}

#[tokio::test]
async fn a_backend_that_is_gone_from_its_node_is_skipped() {
    let (_switch, mut backends, client) = three_backends();
    backends.iter().for_each(|backend| serve_id(backend, 80));
    backends.remove(0);
    for _ in 0..6 {
        assert_ne!(call(&client).await.1, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_waits_for_a_listener() {
    let (_switch, backends, client) = three_backends();
    let waiting = tokio::spawn(async move { call(&client).await.1 });
    tokio::time::sleep(Duration::from_millis(1500)).await;
    assert!(!waiting.is_finished());

    let started = Instant::now();
    serve_id(&backends[2], 80);
    assert_eq!(waiting.await.unwrap(), 3);
    assert!(
        started.elapsed() < Duration::from_millis(1),
        "the new listener wakes the connection: {:?}",
        started.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn a_port_without_a_listener_refuses_after_two_seconds() {
    let (_switch, backends, client) = three_backends();
    serve_id(&backends[0], 80);

    let started = Instant::now();
    assert_eq!(
        client.connect(None, vip(BLUE, 1, 81)).await.unwrap_err(),
        NetError::Refused
    );
    assert_eq!(started.elapsed(), Duration::from_secs(2));
}

#[tokio::test(start_paused = true)]
async fn a_connection_waits_for_a_ready_task() {
    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
    switch.set_routes(routes().service(1, "rng", &[BLUE], &[]).build());
    let client = attach(&switch, 9, &[BLUE]);

    let started = Instant::now();
    assert_eq!(
        client.connect(None, vip(BLUE, 1, 80)).await.unwrap_err(),
        NetError::Refused
    );
    assert_eq!(started.elapsed(), Duration::from_secs(2));

    let waiting = tokio::spawn(client.connect(None, vip(BLUE, 1, 80)));
    tokio::time::sleep(Duration::from_secs(1)).await;
    let backend = attach(&switch, 1, &[BLUE]);
    serve_id(&backend, 80);
    settle().await;
    assert!(!waiting.is_finished(), "the task is not in the routes yet");

    let started = Instant::now();
    switch.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(1, LOCAL_NODE)])
            .build(),
    );
    assert_eq!(served_by(&mut waiting.await.unwrap().unwrap()).await, 1);
    assert!(
        started.elapsed() <= limits::ROUND_INTERVAL_MIN,
        "the new routes wake the connection: {:?}",
        started.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn a_connection_waits_longer_for_the_replacement_of_the_last_task() {
    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
    let set_tasks = |tasks| switch.set_routes(routes().service(1, "db", &[BLUE], tasks).build());
    let client = attach(&switch, 9, &[BLUE]);
    let connect = || client.connect(None, vip(BLUE, 1, 80));

    // The first connection begins while the old task is still in the routes.
    set_tasks(&[(1, LOCAL_NODE)]);
    let early = tokio::spawn(connect());
    tokio::time::sleep(Duration::from_secs(1)).await;
    set_tasks(&[]);
    let late = tokio::spawn(connect());
    tokio::time::sleep(Duration::from_secs(8)).await;
    let replacement = attach(&switch, 2, &[BLUE]);
    serve_id(&replacement, 80);
    set_tasks(&[(2, LOCAL_NODE)]);
    for waiting in [early, late] {
        assert_eq!(served_by(&mut waiting.await.unwrap().unwrap()).await, 2);
    }

    set_tasks(&[]);
    for wait_s in [10, 2] {
        let started = Instant::now();
        assert_eq!(connect().await.unwrap_err(), NetError::Refused);
        assert_eq!(started.elapsed(), Duration::from_secs(wait_s));
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_that_expects_no_tasks_or_is_removed_refuses_immediately() {
    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
    let idle = || routes().service(1, "rng", &[BLUE], &[]);
    switch.set_routes(
        idle()
            .change(1, |service| service.expects_tasks = false)
            .build(),
    );
    let client = attach(&switch, 9, &[BLUE]);

    let started = Instant::now();
    assert_eq!(
        client.connect(None, vip(BLUE, 1, 80)).await.unwrap_err(),
        NetError::Refused
    );
    assert_eq!(started.elapsed(), Duration::ZERO);

    switch.set_routes(idle().build());
    let waiting = tokio::spawn(client.connect(None, vip(BLUE, 1, 80)));
    settle().await;
    switch.set_routes(routes().build());
    assert_eq!(waiting.await.unwrap().unwrap_err(), NetError::Refused);
    assert!(started.elapsed() <= limits::ROUND_INTERVAL_MIN);

    assert_eq!(
        client.connect(None, vip(BLUE, 1, 80)).await.unwrap_err(),
        NetError::Unreachable
    );
}

#[tokio::test(start_paused = true)]
async fn a_connection_waits_if_the_backlogs_of_all_backends_are_full() {
    let (_switch, backends, client) = three_backends();
    let first = backends[0].listen(any(80), 1).unwrap();
    let second = backends[1].listen(any(80), 1).unwrap();
    let connect = || client.connect(None, vip(BLUE, 1, 80));
    let _held = [connect().await.unwrap(), connect().await.unwrap()];

    let waiting = tokio::spawn(connect());
    settle().await;
    assert!(!waiting.is_finished());

    drop(first.accept().await.unwrap());
    assert!(waiting.await.unwrap().is_ok());
    drop(second);
}

#[tokio::test]
async fn a_task_can_be_its_own_backend() {
    let (_switch, backends, _client) = three_backends();
    serve_id(&backends[0], 80);
    assert_eq!(call(&backends[0]).await.1, 1);
}

#[tokio::test]
async fn a_published_port_reaches_a_task_that_sees_the_address_of_the_client() {
    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
    let route = routes()
        .service(1, "web", &[BLUE, INGRESS], &[(1, LOCAL_NODE)])
        .published(1, 80);
    switch.set_routes(route.build());
    let web = attach(&switch, 1, &[BLUE, INGRESS]);
    let listener = web.listen(any(80), 8).unwrap();

    for client in ["192.0.2.7:4711", "[2001:db8::7]:4711"] {
        let client = client.parse().unwrap();
        let mut near = switch
            .connect_published(client, ServiceId(1), 80, None)
            .await
            .unwrap();
        let mut far = listener.accept().await.unwrap();
        assert_eq!((far.remote, far.local), (client, at(INGRESS, 1, 80)));
        far.writer.push("ok".into()).unwrap();
        assert_eq!(near.read_u16().await.unwrap(), u16::from_be_bytes(*b"ok"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_to_a_published_port_waits_for_a_ready_task() {
    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
    let client = "192.0.2.7:4711".parse().unwrap();
    assert_eq!(
        switch
            .connect_published(client, ServiceId(1), 80, None)
            .await
            .unwrap_err(),
        NetError::Unreachable
    );

    switch.set_routes(
        routes()
            .service(1, "web", &[INGRESS], &[])
            .published(1, 80)
            .build(),
    );
    let waiting = tokio::spawn({
        let switch = switch.clone();
        async move {
            switch
                .connect_published(client, ServiceId(1), 80, None)
                .await
        }
    });
    settle().await;

    let web = attach(&switch, 1, &[INGRESS]);
    serve_id(&web, 80);
    switch.set_routes(
        routes()
            .service(1, "web", &[INGRESS], &[(1, LOCAL_NODE)])
            .published(1, 80)
            .build(),
    );
    assert_eq!(served_by(&mut waiting.await.unwrap().unwrap()).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_host_port_reaches_one_task_of_this_node() {
    let (switch, backends, _client) = three_backends();
    let client = "192.0.2.7:4711".parse().unwrap();
    let waiting = tokio::spawn({
        let (switch, task) = (switch.clone(), backends[1].task());
        async move { switch.connect_host_port(client, task, 80, None).await }
    });

    settle().await;
    let listener = backends[1].listen(any(80), 8).unwrap();
    waiting.await.unwrap().unwrap();
    assert_eq!(listener.accept().await.unwrap().remote, client);

    let error = switch
        .connect_host_port(client, backends[0].task(), 80, None)
        .await
        .unwrap_err();
    assert_eq!(error, NetError::Refused);
}

#[tokio::test]
async fn a_proxy_can_connect_to_a_network_without_being_a_task() {
    let (switch, backends, _client) = three_backends();
    let listener = backends[0].listen(any(80), 8).unwrap();
    let client = "127.0.0.1:999".parse().unwrap();
    for to in [vip(BLUE, 1, 80), at(BLUE, 1, 80)] {
        let near = switch.connect_on_network(client, BLUE, to).await.unwrap();
        assert_eq!(near.remote, to);
        assert_eq!(listener.accept().await.unwrap().remote, client);
    }

    let loopback = "127.0.0.1:80".parse().unwrap();
    assert_eq!(
        switch
            .connect_on_network(client, BLUE, loopback)
            .await
            .unwrap_err(),
        NetError::Unreachable
    );
}

#[tokio::test(start_paused = true)]
async fn a_service_with_unreachable_backends_refuses() {
    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
    switch.set_routes(
        routes()
            .service(1, "rng", &[BLUE], &[(1, REMOTE_NODE), (2, REMOTE_NODE)])
            .build(),
    );
    let client = attach(&switch, 9, &[BLUE]);

    assert_eq!(
        client.connect(None, vip(BLUE, 1, 80)).await.unwrap_err(),
        NetError::Refused
    );
}

#[tokio::test]
async fn new_routes_do_not_restart_the_rotation() {
    let (switch, backends, client) = three_backends();
    backends.iter().for_each(|backend| serve_id(backend, 80));

    let mut order = Vec::new();
    for _ in 0..3 {
        order.push(call(&client).await.1);
        settle().await;
        switch.set_routes((**switch.routes()).clone());
    }
    assert_eq!(order, [1, 2, 3]);
}
