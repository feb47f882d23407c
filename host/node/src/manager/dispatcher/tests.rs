//! Tests the dispatcher through its streams, as a node uses it.
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use minicloud_core::command::{Change, NewCluster, NewTask};
use minicloud_core::id::{ClusterId, NetworkId, ServiceId, TaskId};
use minicloud_core::spec::{Digest, Image, ServiceMode, ServiceSpec, TaskTemplate, UpdateConfig};
use minicloud_core::state::{Availability, NodeDescription, NodeStatus, Role, Slot};
use minicloud_core::task::{TaskState, TaskStatus};
use minicloud_core::view::{NodeView, ViewDelta};
use tokio::io::AsyncReadExt;

use super::*;
use crate::testing::{FakeCluster, TestClock};
use crate::worker::session::serve_within;

mod disk;
mod large_views;

struct Fixture {
    cluster: FakeCluster,
    dispatcher: Arc<Dispatcher>,
    nodes: Vec<NodeId>,
    shutdown: CancellationToken,
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.shutdown.cancel();
    }
}

fn address(number: u8) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, number], 2377))
}

fn new_cluster() -> NewCluster {
    NewCluster {
        id: ClusterId(1),
        ca_certificate: String::new(),
        ca_key: String::new(),
        worker_secret_hash: [0; 32],
        manager_secret_hash: [0; 32],
        address_pool: "10.0.0.0/8".parse().unwrap(),
        ingress_network: NetworkId(1),
        egress_network: None,
    }
}

impl Fixture {
    /// Creates a cluster of three nodes. The first one is the leader.
    fn new() -> Fixture {
        let clock = TestClock::new();
        let cluster = FakeCluster::new(clock.clone());
        cluster
            .apply(Command::CreateCluster(new_cluster()))
            .unwrap();
        let nodes: Vec<NodeId> = (1..=3).map(|number| add_node(&cluster, number)).collect();

        let replicated = cluster.manager(nodes[0]);
        let dispatcher = Dispatcher::new(DispatcherOptions {
            replicated,
            liveness: LivenessHandle::new(),
            clock,
        });

        let shutdown = CancellationToken::new();
        tokio::spawn(Arc::clone(&dispatcher).run(shutdown.clone()));
        cluster.elect(Some(nodes[0]));

        Fixture {
            cluster,
            dispatcher,
            nodes,
            shutdown,
        }
    }

    fn dial(&self, node: usize) -> BoxStream {
        let peer = Peer {
            node: self.nodes[node],
            role: Role::Worker,
            address: address(node as u8 + 1),
        };
        serve_within(peer, self.dispatcher.clone())
    }

    async fn connect(&self, node: usize) -> NodeSession {
        self.connect_at(node, Index(0)).await
    }

    async fn connect_at(&self, node: usize, seen: Index) -> NodeSession {
        self.connect_with(node, seen, None).await
    }

    async fn connect_with(&self, node: usize, seen: Index, has: Option<&NodeView>) -> NodeSession {
        let mut stream = self.dial(node);
        let hello = Hello {
            hostname: format!("host-{}", node + 1),
            address: address(node as u8 + 1),
            description: NodeDescription::default(),
            seen,
            process: None,
            fingerprint: Box::new(has.map(Fingerprint::of).unwrap_or_default()),
        };
        frame::write(&mut stream, &ToLeader::Hello(hello))
            .await
            .unwrap();
        NodeSession {
            stream,
            view: has.cloned().unwrap_or_default(),
        }
    }

    /// Creates a task and assigns it to a node.
    fn task(&self, id: u64, node: usize) -> TaskId {
        let state = self.cluster.state();
        let (service, version) = match state.services.values().next() {
            Some(service) => (service.id, service.version),
            None => self.service(),
        };

        let task = NewTask {
            id: TaskId(id),
            service,
            version,
            slot: Slot::Replica(id as u32),
            template: Some(Arc::new(template())),
            desired: TaskState::Running,
            start_at: None,
            failures: 0,
            ..new_task()
        };

        let changes = vec![
            Change::CreateTask(Box::new(task)),
            Change::SetAddresses {
                task: TaskId(id),
                addresses: BTreeMap::new(),
            },
            Change::AssignTask {
                task: TaskId(id),
                node: self.nodes[node],
            },
        ];

        let ready = BTreeMap::from([(self.nodes[node], NodeStatus::Ready)]);
        self.cluster
            .apply(Command::SetNodeStatus { nodes: ready })
            .unwrap();

        let applied = self.cluster.apply(Command::ApplyPlan { changes }).unwrap();
        assert_eq!(applied.skipped, 0);
        TaskId(id)
    }

    /// Creates the service `web` and returns its id and version.
    fn service(&self) -> (ServiceId, Index) {
        let spec = ServiceSpec {
            name: "web".into(),
            labels: BTreeMap::new(),
            mode: ServiceMode::Replicated { replicas: 1 },
            task: template(),
            networks: Vec::new(),
            endpoint_mode: Default::default(),
            ports: Vec::new(),
            update: UpdateConfig::default(),
            rollback: UpdateConfig::default(),
            routes: Vec::new(),
            weight: None,
            automation: Default::default(),
        };

        let applied = self
            .cluster
            .apply(Command::CreateService {
                id: ServiceId(1),
                spec: Box::new(spec),
            })
            .unwrap();
        (ServiceId(1), applied.index)
    }

    fn state_of(&self, task: TaskId) -> TaskState {
        self.cluster.state().tasks[&task].status.state
    }
}

fn add_node(cluster: &FakeCluster, number: u8) -> NodeId {
    let add = Command::AddNode {
        hostname: format!("host-{number}"),
        role: Role::Manager,
        availability: Availability::Active,
        address: address(number),
    };
    cluster.apply(add).unwrap().node.unwrap()
}

fn template() -> TaskTemplate {
    TaskTemplate::new(Image {
        name: "web".into(),
        digest: Digest([0; 32]),
    })
}

/// Returns a task with defaults for the fields that the core may add later.
fn new_task() -> NewTask {
    let task = serde_json::json!({
        "id": TaskId(0),
        "service": ServiceId(0),
        "version": 0,
        "slot": { "replica": 1 },
        "template": template(),
        "desired": "running",
    });
    serde_json::from_value(task).unwrap()
}

/// The node's side of a session.
struct NodeSession {
    stream: BoxStream,
    view: NodeView,
}

impl NodeSession {
    async fn receive(&mut self) -> ToNode {
        let received = timeout(Duration::from_secs(5), frame::read(&mut self.stream)).await;
        received
            .expect("a message arrives in time")
            .expect("the frame is valid")
            .expect("the stream is open")
    }

    /// Receives messages until a view is complete. Returns the pieces of the view.
    async fn next_view(&mut self) -> Vec<ViewDelta> {
        let mut deltas = Vec::new();
        loop {
            if let ToNode::View { delta, more } = self.receive().await {
                self.view.apply(ViewDelta::clone(&delta)).unwrap();
                deltas.push(*delta);
                if !more {
                    return deltas;
                }
            }
        }
    }

    async fn wait_for(&mut self, wanted: ToNode) {
        while self.receive().await != wanted {}
    }

    async fn send(&mut self, message: ToLeader) {
        frame::write(&mut self.stream, &message).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_session_starts_with_the_complete_view_and_continues_with_deltas() {
    let fixture = Fixture::new();
    let mut session = fixture.connect(1).await;
    let full = session.next_view().await;
    assert_eq!(full[0].from, Index(0));
    assert_eq!(session.view.nodes.len(), 3);

    let task = fixture.task(7, 1);
    while !session.view.tasks.contains_key(&task) {
        let delta = session.next_view().await.remove(0);
        assert!(delta.from > Index(0), "{delta:?}");
    }
    assert_eq!(
        session.view.tasks,
        minicloud_core::view::assignment(&fixture.cluster.state(), fixture.nodes[1])
    );
}

#[tokio::test(start_paused = true)]
async fn a_manager_that_is_not_the_leader_names_the_leader() {
    let fixture = Fixture::new();
    fixture.cluster.elect(Some(fixture.nodes[2]));
    let leader = Some((fixture.nodes[2], address(3)));
    assert_eq!(
        fixture.connect(1).await.receive().await,
        ToNode::NotLeader { leader }
    );

    fixture.cluster.elect(None);
    assert_eq!(
        fixture.connect(1).await.receive().await,
        ToNode::NotLeader { leader: None }
    );
}

#[tokio::test(start_paused = true)]
async fn sessions_end_when_the_manager_loses_leadership() {
    let fixture = Fixture::new();
    let mut session = fixture.connect(1).await;
    session.next_view().await;

    fixture.cluster.elect(Some(fixture.nodes[1]));
    session
        .wait_for(ToNode::NotLeader {
            leader: Some((fixture.nodes[1], address(2))),
        })
        .await;
    let end = frame::read::<ToNode>(&mut session.stream).await.unwrap();
    assert!(end.is_none(), "{end:?}");
}

#[tokio::test(start_paused = true)]
async fn a_node_reports_only_its_own_tasks_and_only_changes_are_proposed() {
    let fixture = Fixture::new();
    let own = fixture.task(7, 1);
    let other = fixture.task(8, 2);
    let mut session = fixture.connect(1).await;
    let running = |task| {
        let status = TaskStatus {
            state: TaskState::Running,
            ..TaskStatus::default()
        };
        (task, status)
    };

    session
        .send(ToLeader::Report {
            sequence: 1,
            tasks: vec![running(own), running(other), running(TaskId(99))],
        })
        .await;
    session.wait_for(ToNode::Reported { sequence: 1 }).await;
    assert_eq!(fixture.state_of(own), TaskState::Running);
    assert_eq!(fixture.state_of(other), TaskState::Assigned);

    let commands = fixture.cluster.commands().len();
    session
        .send(ToLeader::Report {
            sequence: 2,
            tasks: vec![running(own)],
        })
        .await;
    session.wait_for(ToNode::Reported { sequence: 2 }).await;
    assert_eq!(fixture.cluster.commands().len(), commands);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_too_old_gets_no_session() {
    let fixture = Fixture::new();
    let mut stream = fixture.dial(1);
    let hello = Hello {
        hostname: "host-2".into(),
        address: address(2),
        description: NodeDescription {
            version: "0.4.0".into(),
            ..NodeDescription::default()
        },
        seen: Index(0),
        process: None,
        fingerprint: Box::default(),
    };

    let answer: ToNode = frame::ask(&mut stream, &ToLeader::Hello(hello))
        .await
        .unwrap();
    let reason = refusal_of_old_node();
    assert_eq!(answer, ToNode::Refused { reason });
}

#[tokio::test(start_paused = true)]
async fn a_description_is_proposed_only_when_it_has_changed() {
    let fixture = Fixture::new();
    fixture.connect(1).await.next_view().await;
    let commands = fixture.cluster.commands().len();

    let mut stream = fixture.dial(1);
    let description = NodeDescription {
        version: "2".into(),
        ..NodeDescription::default()
    };
    let hello = Hello {
        hostname: "renamed".into(),
        address: address(9),
        description: description.clone(),
        seen: Index(0),
        process: None,
        fingerprint: Box::default(),
    };
    frame::write(&mut stream, &ToLeader::Hello(hello))
        .await
        .unwrap();
    let mut session = NodeSession {
        stream,
        view: NodeView::default(),
    };
    session.next_view().await;

    assert_eq!(fixture.cluster.commands().len(), commands + 1);
    let row = fixture.cluster.state().nodes[&fixture.nodes[1]].clone();
    assert_eq!(row.hostname, "renamed");
    assert_eq!(row.address, address(9));
    assert_eq!(row.description, description);
}

#[tokio::test(start_paused = true)]
async fn a_node_never_gets_an_older_view_than_it_has() {
    let fixture = Fixture::new();
    let ahead = Index(fixture.cluster.state().index.0 + 1);
    let mut session = fixture.connect_at(1, ahead).await;
    tokio::time::sleep(Duration::from_millis(500)).await;
    fixture.task(7, 2);
    assert!(session.next_view().await[0].to >= ahead);

    let far = Index(1_000_000);
    assert_eq!(
        fixture.connect_at(1, far).await.receive().await,
        ToNode::NotLeader { leader: None }
    );
}

#[tokio::test(start_paused = true)]
async fn all_nodes_get_the_highest_index_that_all_live_nodes_have_acknowledged() {
    let fixture = Fixture::new();
    fixture.task(7, 1);
    fixture.task(8, 2);
    let mut one = fixture.connect(1).await;
    let mut two = fixture.connect(2).await;
    one.next_view().await;
    two.next_view().await;

    let index = fixture.cluster.state().index;
    one.send(ToLeader::Acknowledge { index }).await;
    let early = timeout(
        Duration::from_millis(500),
        one.wait_for(ToNode::Acknowledged { index }),
    )
    .await;
    assert!(
        early.is_err(),
        "the second node has not acknowledged the view"
    );

    two.send(ToLeader::Acknowledge { index }).await;
    one.wait_for(ToNode::Acknowledged { index }).await;
    two.wait_for(ToNode::Acknowledged { index }).await;

    // A change that affects no view needs no acknowledgement.
    let rotate = Command::RotateJoinSecret {
        role: Role::Worker,
        secret_hash: [1; 32],
    };
    let unaffected = fixture.cluster.apply(rotate).unwrap().index;
    one.wait_for(ToNode::Acknowledged { index: unaffected })
        .await;

    // A node that is down does not count.
    drop(two);
    let down = BTreeMap::from([(fixture.nodes[2], NodeStatus::Down)]);
    let down = Command::SetNodeStatus { nodes: down };
    let index = fixture.cluster.apply(down).unwrap().index;
    one.next_view().await;
    one.send(ToLeader::Acknowledge { index }).await;
    one.wait_for(ToNode::Acknowledged { index }).await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_node_gets_one_merged_delta_instead_of_a_queue() {
    let fixture = Fixture::new();
    let mut session = fixture.connect(1).await;
    session.next_view().await;

    // Far more changes than the stream can buffer. The node reads none of them yet.
    for id in 1..=2_000 {
        fixture.task(id, 1);
        tokio::task::yield_now().await;
    }
    tokio::time::sleep(Duration::from_millis(10)).await;

    let mut views = 0;
    while session.view.tasks.len() < 2_000 {
        session.next_view().await;
        views += 1;
    }
    assert!(views < 1_000, "{views} deltas for 2000 changes");
}

#[tokio::test(start_paused = true)]
async fn a_new_session_of_a_node_ends_the_previous_one() {
    let fixture = Fixture::new();
    let mut first = fixture.connect(1).await;
    first.next_view().await;
    let mut second = fixture.connect(1).await;
    second.next_view().await;

    let mut rest = Vec::new();
    let _ = timeout(Duration::from_secs(5), first.stream.read_to_end(&mut rest))
        .await
        .expect("the first session ends");

    second.send(ToLeader::Heartbeat).await;
    second.wait_for(ToNode::Heard).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_not_a_member_is_refused() {
    let fixture = Fixture::new();
    let stranger = Peer {
        node: NodeId(999),
        role: Role::Worker,
        address: address(9),
    };

    let mut stream = serve_within(stranger, fixture.dispatcher.clone());
    let hello = Hello {
        hostname: "x".into(),
        address: address(9),
        description: NodeDescription::default(),
        seen: Index(0),
        process: None,
        fingerprint: Box::default(),
    };
    frame::write(&mut stream, &ToLeader::Hello(hello))
        .await
        .unwrap();
    let mut session = NodeSession {
        stream,
        view: NodeView::default(),
    };
    let answer = session.receive().await;
    assert!(
        matches!(&answer, ToNode::Refused { reason } if reason.contains("not a member")),
        "{answer:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn an_invalid_message_ends_only_its_own_stream() {
    let fixture = Fixture::new();
    let mut good = fixture.connect(1).await;
    good.next_view().await;

    for garbage in [&[0xff; 64][..], b"GET / HTTP/1.1\r\n\r\n", &[]] {
        let mut stream = fixture.dial(2);
        let _ = stream.write_all(garbage).await;
        let _ = stream.shutdown().await;
        let mut rest = Vec::new();
        let ended = timeout(Duration::from_secs(10), stream.read_to_end(&mut rest))
            .await
            .expect("the stream ends");
        assert!(ended.is_err() || rest.is_empty());
    }

    let mut twice = fixture.connect(2).await;
    let hello = Hello {
        hostname: "host-3".into(),
        address: address(3),
        description: NodeDescription::default(),
        seen: Index(0),
        process: None,
        fingerprint: Box::default(),
    };
    twice.send(ToLeader::Hello(hello)).await;

    let mut rest = Vec::new();
    let _ = timeout(Duration::from_secs(10), twice.stream.read_to_end(&mut rest))
        .await
        .expect("a second hello ends the session");

    good.send(ToLeader::Heartbeat).await;
    good.wait_for(ToNode::Heard).await;
}
