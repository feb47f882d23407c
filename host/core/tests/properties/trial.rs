//! A cluster that runs random events, and checks the state after each of them.
use std::collections::BTreeMap;
use std::time::Duration;

use minicloud_core::command::{Change, Command, Outcome, Request};
use minicloud_core::copies::{CopiesChange, CopiesCommand};
use minicloud_core::id::{
    FileId, Index, NetworkId, NodeId, RequestKey, ServiceId, TaskId, VolumeId,
};
use minicloud_core::spec::{FileKind, FileSpec, Labels, NetworkSpec, Payload, VolumeSpec};
use minicloud_core::state::{Availability, ClusterState, NodeDescription, RowKey};
use minicloud_core::task::{TaskState, TaskStatus};

use crate::events::Event;
use crate::world::World;

pub(crate) struct Trial {
    pub world: World,
    /// A copy of the state that applies the same requests after they were encoded and decoded.
    replica: ClusterState,
    /// A copy of the state that gets only the touched rows, like the storage of a node.
    stored: ClusterState,
    last_plan: Vec<Change>,
    last_key: u64,
}

impl Trial {
    pub(crate) fn new(nodes: usize) -> Self {
        let description = NodeDescription {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            memory_bytes: 1 << 30,
            cpu_millis: 1000,
            ..NodeDescription::default()
        };
        let mut world = World::new();
        world
            .add_nodes(nodes, None, &description)
            .expect("nodes can be added");
        world
            .create_cluster("10.0.0.0/8")
            .expect("a cluster can be created");

        Trial {
            replica: world.state.clone(),
            stored: world.state.clone(),
            world,
            last_plan: Vec::new(),
            last_key: 0,
        }
    }

    pub(crate) fn run(&mut self, event: Event) {
        match event {
            Event::Advance(ms) => self.world.advance(Duration::from_millis(u64::from(ms))),
            Event::Plan => self.plan(),
            Event::PlanAgain => {
                let changes = self.last_plan.clone();
                self.apply(Command::ApplyPlan { changes })
                    .expect("a plan is never rejected");
            }
            Event::Copies => {
                self.world.run_copies();
                (self.replica, self.stored) = (self.world.state.clone(), self.world.state.clone());
            }
            Event::Agents => self.run_agents(),
            Event::Repeat(service) => self.repeat_request(service),
            event => {
                let command = self.command(event);
                let _can_be_rejected = self.apply(command);
            }
        }
    }

    fn plan(&mut self) {
        let changes = self.world.plan().changes;
        self.last_plan.clone_from(&changes);
        if changes.is_empty() {
            return;
        }
        let outcome = self.apply(Command::ApplyPlan { changes });
        assert_eq!(outcome.expect("a plan is never rejected").skipped, 0);
    }

    fn run_agents(&mut self) {
        // `World::run_agents` applies the reports itself, but the replica needs them too.
        let before = self.world.state.clone();
        let reports = self.world.run_agents();
        self.world.state = before;

        let mut by_node: BTreeMap<NodeId, Vec<_>> = BTreeMap::new();
        for (task, status) in reports {
            let node = self.world.state.tasks[&task].node;
            let node = node.expect("a task with an agent has a node");
            by_node.entry(node).or_default().push((task, status));
        }
        for (node, tasks) in by_node {
            self.apply(Command::ReportStatus { node, tasks })
                .expect("the node is a member");
        }
    }

    /// Sends a request with a key twice. The second one must get the same answer and change
    /// nothing.
    fn repeat_request(&mut self, service: u8) {
        self.last_key += 1;
        let services = self.world.state.services.keys().copied();
        let service = pick(services, service).unwrap_or_default();
        let request = Request {
            at: self.world.now,
            key: Some(RequestKey(self.last_key)),
            command: Command::ScaleServices {
                replicas: [(service, 3)].into(),
            },
        };

        let (first, _) = self.apply_request(&request);
        let mut before = self.world.state.clone();
        let (second, touched) = self.apply_request(&request);
        before.set_index(self.world.state.index);
        assert_eq!(first, second);
        assert_eq!(touched, []);
        assert_eq!(before, self.world.state);
    }

    pub(crate) fn apply(&mut self, command: Command) -> Outcome {
        let request = Request {
            at: self.world.now,
            key: None,
            command,
        };
        self.apply_request(&request).0
    }

    /// Applies a request to the state and to its copies, which must be equal afterwards.
    fn apply_request(&mut self, request: &Request) -> (Outcome, Vec<RowKey>) {
        let index = Index(self.world.state.index.0 + 1);
        let before = self.world.state.clone();
        let (outcome, touched) = self.world.state.apply(index, request);

        let decoded = encode_and_decode(request);
        let (outcome_of_replica, touched_of_replica) = self.replica.apply(index, &decoded);
        assert_eq!(outcome, outcome_of_replica);
        assert_eq!(touched, touched_of_replica);
        assert_eq!(self.world.state, self.replica);

        if outcome.is_err() && request.key.is_none() {
            assert_eq!(touched, []);
            let mut unchanged = before;
            unchanged.set_index(index);
            assert_eq!(
                unchanged, self.world.state,
                "a rejected command changed the state"
            );
        }

        for key in &touched {
            match self.world.state.row(*key) {
                Some(row) => self.stored.put_row(row),
                None => self.stored.remove_row(*key),
            }
        }
        self.stored.set_index(index);
        assert_eq!(
            self.stored, self.world.state,
            "`apply` did not return the keys of all changed rows"
        );

        self.world.check();
        (outcome, touched)
    }

    /// Returns the command for an event. Numbers select one of the existing objects.
    fn command(&mut self, event: Event) -> Command {
        let state = self.world.state.clone();
        let node = |number| pick(state.nodes.keys().copied(), number).unwrap_or_default();
        let service = |number| pick(state.services.keys().copied(), number).unwrap_or_default();
        let file = |number| pick(state.files.keys().copied(), number).unwrap_or_default();
        let volume = |number| pick(state.volumes.keys().copied(), number).unwrap_or_default();
        // Versions are indexes, so one less than the current version is older.
        let version = |service: ServiceId, is_stale: bool| match state.services.get(&service) {
            Some(row) => Index(row.version.0 - u64::from(is_stale)),
            None => Index(0),
        };
        let seal_key = state.cluster.as_ref().and_then(|cluster| cluster.seal_key);
        let number = state.index.0;

        match event {
            Event::AddNode(role) => Command::AddNode {
                hostname: format!("late{number}"),
                role,
                availability: Availability::Active,
                address: ([127, 1, (number / 250) as u8, (number % 250) as u8], 2377).into(),
            },
            Event::NodeStatus(number, status) => Command::SetNodeStatus {
                nodes: [(node(number), status)].into(),
            },
            Event::UpdateNode(number, change) => Command::UpdateNode {
                node: node(number),
                change,
            },
            Event::RemoveNode(number, force) => Command::RemoveNode {
                node: node(number),
                force,
            },

            Event::CreateNetwork(name, subnet) => {
                let subnet = subnet.map(|octet| format!("10.200.{octet}.0/24"));
                let spec = NetworkSpec {
                    name: format!("net{name}"),
                    labels: Labels::new(),
                    subnet: subnet.map(|subnet| subnet.parse().expect("a subnet")),
                    internal: false,
                    attachable: true,
                };
                let id = NetworkId(self.world.id());
                Command::CreateNetwork { id, spec }
            }
            Event::RemoveNetwork(number) => Command::RemoveNetwork {
                id: pick(state.networks.keys().copied(), number).unwrap_or_default(),
            },

            Event::CreateVolume(name, number) => {
                let spec = VolumeSpec {
                    name: format!("data{name}"),
                    labels: Labels::new(),
                    node: number.map(node),
                };
                let id = VolumeId(self.world.id());
                Command::CreateVolume { id, spec }
            }
            Event::RemoveVolume(number) => Command::RemoveVolume { id: volume(number) },
            Event::SetCopies(number, copies) => Command::ChangeCopies(CopiesCommand::Configure {
                volume: volume(number),
                change: CopiesChange::of_copies(copies),
            }),
            Event::ForgetVolume(number, volume_number) => Command::ForgetVolumes {
                node: node(number),
                volumes: vec![volume(volume_number)],
            },

            Event::SealKey(key) => Command::SetSealKey {
                fingerprint: [key; 32],
                replaces: seal_key,
            },
            Event::CreateFile(kind, name) => {
                let spec = FileSpec {
                    kind,
                    name: format!("file{name}"),
                    labels: Labels::new(),
                    data: Payload::new(vec![name; 3]),
                    size_bytes: 3,
                    sealed_with: seal_key.filter(|_| kind == FileKind::Secret),
                };
                let id = FileId(self.world.id());
                Command::CreateFile { id, spec }
            }
            Event::LabelFile(file_number) => Command::LabelFile {
                id: file(file_number),
                labels: [("number".to_owned(), number.to_string())].into(),
            },
            Event::RemoveFile(number) => Command::RemoveFile { id: file(number) },

            Event::CreateService(name, shape) => {
                let spec = Box::new(shape.spec(format!("svc{name}"), &state));
                let id = ServiceId(self.world.id());
                Command::CreateService { id, spec }
            }
            Event::UpdateService(number, is_stale, shape) => {
                let id = service(number);
                let name = match state.services.get(&id) {
                    Some(row) => row.spec.name.clone(),
                    None => String::new(),
                };
                Command::UpdateService {
                    id,
                    version: version(id, is_stale),
                    spec: Box::new(shape.spec(name, &state)),
                }
            }
            Event::Rollback(number, is_stale) => {
                let id = service(number);
                Command::RollbackService {
                    id,
                    version: version(id, is_stale),
                }
            }
            Event::Scale(services) => {
                let mut replicas = BTreeMap::new();
                for (number, count) in services {
                    replicas.insert(service(number), count);
                }
                Command::ScaleServices { replicas }
            }
            Event::RemoveService(number) => Command::RemoveService {
                id: service(number),
            },

            Event::Report(number, task, state_of_task, health) => {
                let task = pick(state.tasks.keys().copied(), task).unwrap_or(TaskId(0));
                // An agent never takes back a completion.
                let old = state.tasks.get(&task).map(|task| task.status.state);
                let completed = old.filter(|old| *old == TaskState::Complete);
                let status = TaskStatus {
                    state: completed.unwrap_or(state_of_task),
                    at: self.world.now,
                    health,
                    ..TaskStatus::default()
                };
                Command::ReportStatus {
                    node: node(number),
                    tasks: vec![(task, status)],
                }
            }

            Event::Plan
            | Event::PlanAgain
            | Event::Agents
            | Event::Copies
            | Event::Advance(_)
            | Event::Repeat(_) => unreachable!("`run` handles these events"),
        }
    }
}

fn encode_and_decode(request: &Request) -> Request {
    let bytes = rmp_serde::to_vec_named(request).expect("a request can be encoded");
    let decoded: Request = rmp_serde::from_slice(&bytes).expect("a request can be decoded");
    let text = serde_json::to_string(&decoded).expect("a request can be encoded");
    let decoded_twice: Request = serde_json::from_str(&text).expect("a request can be decoded");
    assert_eq!(decoded_twice, *request);
    decoded
}

/// Returns one of the items, or `None` if there are none.
pub(crate) fn pick<T>(items: impl Iterator<Item = T>, number: u8) -> Option<T> {
    let mut items: Vec<T> = items.collect();
    if items.is_empty() {
        return None;
    }
    let index = usize::from(number) % items.len();
    Some(items.swap_remove(index))
}
