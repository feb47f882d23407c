//! Requests for tasks on other nodes, which are slow, overloaded, stalled or dead. The clock is virtual.
use std::sync::OnceLock;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{OptionFuture, join_all};
use http::Method;
use minicloud_net::{DatagramHeader, NetError, OpenFuture, StreamHeader, Switch, Uplink};
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout};

use super::super::Https;
use super::*;
use crate::test_routes::{WEB, routes};

const SECOND: Duration = Duration::from_secs(1);
const MILLISECOND: Duration = Duration::from_millis(1);

/// The other nodes. Their tasks take as many milliseconds as the path says, and answer with their node.
#[derive(Clone, Default)]
struct Nodes {
    silent: watch::Sender<Vec<u64>>,
    /// The node of each request that a task has read.
    received: Arc<Mutex<Vec<u64>>>,
    probes: Arc<Mutex<usize>>,
    /// If this is set, each connection needs a permit to leave the backlog.
    room: Arc<OnceLock<Semaphore>>,
    /// If this is set, each request needs a permit while it is handled.
    cores: Arc<OnceLock<Semaphore>>,
}

struct World {
    nodes: Nodes,
    https: Https,
    preferred: Option<TaskId>,
}

impl Nodes {
    async fn until_running(&self, node: u64) {
        let mut silent = self.silent.subscribe();
        silent.wait_for(|all| !all.contains(&node)).await.unwrap();
    }

    async fn serve(self, node: u64, connection: Connection) -> std::io::Result<()> {
        let _accepted = OptionFuture::from(self.room.get().map(Semaphore::acquire)).await;
        let (reader, mut writer) = tokio::io::split(connection);
        let mut lines = BufReader::new(reader).lines();
        while let Some(line) = lines.next_line().await? {
            let Some((start, _)) = line.split_once(" HTTP/1.1") else {
                continue;
            };
            self.received.lock().push(node);

            let _core = OptionFuture::from(self.cores.get().map(Semaphore::acquire)).await;
            sleep(MILLISECOND * start.split_once('/').unwrap().1.parse::<u32>().unwrap()).await;
            self.until_running(node).await;
            let response = format!("HTTP/1.1 200 OK\r\nnode: {node}\r\ncontent-length: 0\r\n\r\n");
            writer.write_all(response.as_bytes()).await?;
        }
        Ok(())
    }
}

impl Uplink for Nodes {
    fn open(&self, NodeId(node): NodeId, header: StreamHeader, _: Bytes) -> OpenFuture {
        let nodes = self.clone();
        Box::pin(async move {
            nodes.until_running(node).await;
            if header.routed.is_none() {
                *nodes.probes.lock() += 1;
                return Err(NetError::Refused);
            }

            let (near, far) = Connection::pair(header.source, header.destination);
            tokio::spawn(nodes.serve(node, far));
            Ok(near)
        })
    }

    fn send(&self, _: NodeId, _: DatagramHeader, _: Bytes) {}
}

impl World {
    /// Starts one task on each of these nodes.
    fn new(task_nodes: &[u64]) -> World {
        let nodes = Nodes::default();
        let switch = Switch::new(NodeId(1), Arc::new(nodes.clone()));
        let tasks: Vec<(u64, u64)> = (1..).zip(task_nodes.iter().copied()).collect();
        switch.set_routes(routes(&tasks, Vec::new()));

        let https = Https::new(NodeId(1), switch, Default::default()).unwrap();
        tokio::spawn(https.proxy.turns.clone().run());
        World {
            nodes,
            https,
            preferred: None,
        }
    }

    /// Leaves a link to each task in the pool. The next request goes to the first task.
    async fn pooled(task_nodes: &[u64]) -> World {
        let world = World::new(task_nodes);
        for node in task_nodes {
            assert_eq!(world.send(Method::GET, 0).await.0, *node);
        }

        sleep(SECOND).await;
        assert_eq!(*world.nodes.probes.lock(), 0, "fast requests need none");
        world.nodes.received.lock().clear();
        world
    }

    fn silence(&self, nodes: &[u64], time: Duration) {
        let silent = self.nodes.silent.clone();
        silent.send_replace(nodes.to_vec());
        tokio::spawn(async move {
            sleep(time).await;
            silent.send_replace(Vec::new());
        });
    }

    /// Returns the node that has answered, and the time until then.
    async fn send(&self, method: Method, work_ms: u32) -> (u64, Duration) {
        self.send_as(1, method, work_ms).await
    }

    async fn send_as(&self, client: u8, method: Method, work_ms: u32) -> (u64, Duration) {
        let started = Instant::now();
        let response = self.try_send(client, method, work_ms).await.unwrap();

        let node = response.headers()["node"].to_str().unwrap();
        (node.parse().unwrap(), started.elapsed())
    }

    async fn try_send(&self, client: u8, method: Method, work_ms: u32) -> Answer {
        let (proxy, client) = (&*self.https.proxy, [192, 0, 2, client].into());
        let upstream = Upstream {
            proxy,
            client,
            share: &Share::new(proxy.budget.clone(), client, Some(proxy.turns.lane(client))),
            target: HttpTarget {
                service: WEB,
                port: 80,
                follows_http_port: true,
                protocol: None,
            },
            version: HttpVersion::Http1,
            preferred: self.preferred,
            waiting_for: &[],
        };

        let request = Request::builder().method(method).uri(format!("/{work_ms}"));
        let request = request.body(Upload::default()).unwrap();
        upstream.try_in_turn(request).await
    }

    fn received(&self) -> Vec<u64> {
        self.nodes.received.lock().clone()
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_leaves_a_dead_node_within_a_second_and_later_ones_avoid_it() {
    for world in [
        World::pooled(&[2, 3]).await,
        World::new(&[2, 2, 2, 2, 2, 3]),
    ] {
        world.silence(&[2], SECOND * 10);
        let (node, time) = world.send(Method::GET, 0).await;
        assert!(node == 3 && !time.is_zero() && time <= SECOND, "{time:?}");

        sleep(SECOND - time).await;
        for _ in 0..6 {
            assert_eq!(world.send(Method::POST, 0).await, (3, Duration::ZERO));
        }

        sleep(SECOND * 10).await;
        let answers = [
            world.send(Method::GET, 0).await.0,
            world.send(Method::GET, 0).await.0,
        ];
        assert!(answers.contains(&2), "the node is used again");
    }
}

#[tokio::test(start_paused = true)]
async fn a_preferred_task_gets_all_requests_until_its_node_is_dead() {
    let mut world = World::pooled(&[2, 3]).await;
    world.preferred = Some(TaskId(2));
    join_all((0..4).map(|_| world.send(Method::POST, 10))).await;
    assert_eq!(world.received(), [3; 4]);

    world.silence(&[3], SECOND * 10);
    let (node, time) = world.send(Method::GET, 0).await;
    assert!(node == 2 && time <= SECOND, "{time:?}");
    assert_eq!(world.send(Method::POST, 0).await, (2, Duration::ZERO));

    world.preferred = Some(TaskId(9));
    assert_eq!(world.send(Method::POST, 0).await, (2, Duration::ZERO));
}

#[tokio::test(start_paused = true)]
async fn each_dead_node_costs_at_most_a_second() {
    let world = World::pooled(&[2, 3, 4]).await;
    world.silence(&[2, 3], SECOND * 10);

    let (node, time) = world.send(Method::GET, 0).await;
    assert!(node == 4 && time <= SECOND * 2, "{time:?}");
}

#[tokio::test(start_paused = true)]
async fn a_slow_task_gets_its_request_once_and_keeps_it() {
    let world = World::pooled(&[2, 3]).await;
    assert_eq!(world.send(Method::GET, 60_000).await, (2, SECOND * 60));
    assert_eq!(world.received(), [2]);

    sleep(SECOND).await;
    let probes = *world.nodes.probes.lock();
    sleep(SECOND * 10).await;
    assert_eq!(*world.nodes.probes.lock(), probes, "the probes have ended");
}

#[tokio::test(start_paused = true)]
async fn a_stalled_node_keeps_requests_that_cannot_go_elsewhere() {
    for (method, task_nodes) in [(Method::POST, [2, 3]), (Method::GET, [2, 2])] {
        let world = World::pooled(&task_nodes).await;
        world.silence(&[2], SECOND * 5);

        assert_eq!(world.send(method, 0).await, (2, SECOND * 5));
        assert_eq!(world.received(), [2]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_recovers_can_still_answer_first() {
    let world = World::pooled(&[2, 3]).await;
    world.silence(&[2], SECOND * 2);

    assert_eq!(world.send(Method::GET, 5_000).await, (2, SECOND * 5));
    assert_eq!(world.received(), [2, 3]);
}

#[tokio::test(start_paused = true)]
async fn a_busy_client_cannot_keep_all_connections_that_a_task_accepts() {
    let world = World::new(&[2]);
    world.nodes.room.set(Semaphore::new(4)).unwrap();

    let flood = join_all((0..100).map(|_| async {
        for _ in 0..100 {
            world.send(Method::GET, 20).await;
            sleep(MILLISECOND).await;
        }
    }));
    let visit = async {
        sleep(MILLISECOND * 52).await;
        timeout(MILLISECOND * 100, world.send_as(2, Method::POST, 20)).await
    };

    tokio::select! {
        _ = flood => panic!("the flood has ended"),
        answer = visit => assert!(answer.is_ok()),
    }
}

#[tokio::test(start_paused = true)]
async fn a_refusal_keeps_its_cause() {
    let world = World::new(&[]);
    let error = world.try_send(1, Method::GET, 0).await.err().unwrap();

    assert_eq!(error.refusal(), Refusal::NoTask);
    assert!(error.source().unwrap().is::<NetError>(), "{error:?}");
}

#[tokio::test(start_paused = true)]
async fn another_client_does_not_wait_for_all_requests_of_a_flood() {
    let world = World::new(&[2]);
    world.nodes.cores.set(Semaphore::new(1)).unwrap();

    // The task needs three seconds for these.
    let flood = join_all((0..3_000).map(|_| world.send(Method::GET, 1)));
    let visit = async {
        sleep(MILLISECOND * 100).await;
        world.send_as(2, Method::POST, 1).await.1
    };

    let (_, time) = tokio::join!(flood, visit);
    assert!(time < MILLISECOND * 500, "{time:?}");
}

#[tokio::test(start_paused = true)]
async fn many_long_polls_of_one_client_reach_their_tasks() {
    for (task_nodes, seconds) in [(&[2][..], 4), (&[2, 3, 4, 5], 1)] {
        let world = World::new(task_nodes);
        let polls = join_all((0..1_000).map(|_| world.send(Method::GET, 60_000)));

        assert!(
            timeout(SECOND * seconds - MILLISECOND, polls)
                .await
                .is_err()
        );
        assert_eq!(world.received().len(), 1_000, "{task_nodes:?}");
    }
}
