//! A simulated cluster for tests: the state, a clock that tests advance, ids that count up, and
//! agents that bring tasks to their desired states.
mod copies;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use minicloud_core::check;
use minicloud_core::command::{Command, NewCluster, Outcome, Rejection, Request};
use minicloud_core::event::{self, Event};
use minicloud_core::id::{ClusterId, Index, NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::plan::{Plan, Planner, plan};
use minicloud_core::state::{
    Availability, ClusterState, Node, NodeDescription, NodeStatus, Role, Slot,
};
use minicloud_core::task::{Step, TaskState, TaskStatus, next_step};
use minicloud_core::time::{LeaderClock, Timestamp};
use minicloud_core::version::ClusterVersion;
use minicloud_core::view::{self, Views};

pub(crate) const START: Timestamp = Timestamp(1_000_000);

pub(crate) struct World {
    pub state: ClusterState,
    pub now: Timestamp,
    pub leading_for: Duration,
    pub next_id: u64,
    /// Tasks whose agents do nothing.
    pub stuck: BTreeSet<TaskId>,
    /// The names of tasks: `worker.1`, and `worker.1#2` for the second task in this slot.
    pub names: BTreeMap<TaskId, String>,
    /// The names of services, including removed ones.
    pub services: BTreeMap<ServiceId, String>,
    /// The events that the test has not taken yet.
    pub events: Vec<Event>,
    /// The number of tasks that each slot has had.
    task_counts: BTreeMap<(String, Slot), u32>,
    planner: Planner,
    views: RefCell<Views>,
}

impl World {
    pub(crate) fn new() -> Self {
        World {
            state: ClusterState::default(),
            now: START,
            leading_for: Duration::ZERO,
            next_id: 0,
            stuck: BTreeSet::new(),
            names: BTreeMap::new(),
            services: BTreeMap::new(),
            events: Vec::new(),
            task_counts: BTreeMap::new(),
            planner: Planner::default(),
            views: RefCell::default(),
        }
    }

    pub(crate) fn id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    pub(crate) fn advance(&mut self, duration: Duration) {
        self.now = self.now + duration;
        self.leading_for += duration;
    }

    /// Corrects a clock that was ahead.
    pub(crate) fn set_clock_back(&mut self, duration: Duration) {
        self.now = self.now - duration;
    }

    pub(crate) fn apply(&mut self, command: Command) -> Outcome {
        let index = Index(self.state.index.0 + 1);
        let request = Request {
            at: self.now,
            key: None,
            command,
        };

        let before = self.state.clone();
        let (outcome, touched) = self.state.apply(index, &request);
        let events = event::between(&before, &self.state, &touched, request.at);
        self.events.extend(events);
        self.name_new_tasks();
        outcome
    }

    fn name_new_tasks(&mut self) {
        for service in self.state.services.values() {
            let name = service.spec.name.clone();
            self.services.insert(service.id, name);
        }

        for task in self.state.tasks.values() {
            if self.names.contains_key(&task.id) {
                continue;
            }
            let service = self.services[&task.service].clone();
            let mut name = format!("{service}.{}", task.slot);
            let count = self.task_counts.entry((service, task.slot)).or_default();
            *count += 1;
            if *count > 1 {
                name += &format!("#{count}");
            }
            self.names.insert(task.id, name);
        }
    }

    /// Returns the task with this name.
    pub(crate) fn task(&self, name: &str) -> Option<TaskId> {
        let mut tasks = self.names.iter();
        tasks
            .find(|(_, known)| *known == name)
            .map(|(task, _)| *task)
    }

    pub(crate) fn create_cluster(&mut self, address_pool: &str) -> Outcome {
        self.create_cluster_of_version_0_2(address_pool, None)?;
        self.upgrade()
    }

    pub(crate) fn create_cluster_of_version_0_2(
        &mut self,
        address_pool: &str,
        egress_network: Option<NetworkId>,
    ) -> Outcome {
        let cluster = NewCluster {
            id: ClusterId(self.id()),
            ca_certificate: String::new(),
            ca_key: String::new(),
            worker_secret_hash: [1; 32],
            manager_secret_hash: [2; 32],
            address_pool: address_pool.parse().expect("the pool is a network"),
            ingress_network: NetworkId(self.id()),
            egress_network,
        };
        self.apply(Command::CreateCluster(cluster))
    }

    pub(crate) fn upgrade(&mut self) -> Outcome {
        self.apply(Command::RaiseClusterVersion {
            version: ClusterVersion::CURRENT,
        })
    }

    /// Adds nodes that are ready. Without a `role`, the first node is a manager and the others are
    /// workers.
    pub(crate) fn add_nodes(
        &mut self,
        count: usize,
        role: Option<Role>,
        description: &NodeDescription,
    ) -> Result<Vec<NodeId>, Rejection> {
        let mut nodes = Vec::new();
        for _ in 0..count {
            let default_role = if self.state.nodes.is_empty() {
                Role::Manager
            } else {
                Role::Worker
            };

            let (hostname, address) = host(self.state.nodes.len() + 1);
            let applied = self.apply(Command::AddNode {
                hostname,
                role: role.unwrap_or(default_role),
                availability: Availability::Active,
                address,
            })?;
            nodes.push(applied.node.expect("`AddNode` returns the id of the node"));
        }

        for node in &nodes {
            let Node {
                hostname, address, ..
            } = Node::clone(&self.state.nodes[node]);
            self.apply(Command::DescribeNode {
                node: *node,
                hostname,
                address,
                description: description.clone(),
            })?;
            self.set_status(*node, NodeStatus::Ready)?;
        }
        Ok(nodes)
    }

    pub(crate) fn set_status(&mut self, node: NodeId, status: NodeStatus) -> Outcome {
        self.apply(Command::SetNodeStatus {
            nodes: BTreeMap::from([(node, status)]),
        })
    }

    /// The clock of a leader that was elected at the start.
    pub(crate) fn clock(&self) -> LeaderClock {
        LeaderClock {
            now: self.now,
            leading_for: self.leading_for,
        }
    }

    /// Plans the next changes without applying them. Panics if a planner that visits only the
    /// changed services has another result than a full plan.
    pub(crate) fn plan(&mut self) -> Plan {
        let (clock, mut next_id, mut next_id_again) = (self.clock(), self.next_id, self.next_id);
        let full = plan(&self.state, clock, &mut || count(&mut next_id));
        let mut ids = || count(&mut next_id_again);
        assert_eq!(self.planner.plan(&self.state, clock, &mut ids), full);

        self.next_id = next_id;
        full
    }

    /// Plans the next changes and applies them.
    pub(crate) fn plan_and_apply(&mut self) -> Plan {
        let plan = self.plan();
        if plan.changes.is_empty() {
            return plan;
        }

        let changes = plan.changes.clone();
        let applied = self
            .apply(Command::ApplyPlan { changes })
            .expect("a plan is never rejected");
        assert_eq!(
            applied.skipped, 0,
            "changes were skipped, although the state is the same: {:?}",
            plan.changes
        );
        plan
    }

    /// Lets the agents of all ready nodes move their tasks to the desired states. Returns the
    /// status reports.
    pub(crate) fn run_agents(&mut self) -> Vec<(TaskId, TaskStatus)> {
        self.begin_epochs();

        let nodes = self.state.nodes.values();
        let ready: Vec<NodeId> = nodes
            .filter(|node| node.is_ready())
            .map(|node| node.id)
            .collect();

        let mut reports = Vec::new();
        for node in ready {
            let tasks: Vec<_> = view::assignment(&self.state, node)
                .keys()
                .filter_map(|task| self.run_task(*task))
                .collect();
            if !tasks.is_empty() {
                reports.extend(tasks.clone());
                self.apply(Command::ReportStatus { node, tasks })
                    .expect("the node is a member");
            }
        }
        reports
    }

    /// Performs all steps that a task can take now. Returns `None` if its state does not change.
    ///
    /// The name of the image decides what happens: `missing` cannot be fetched, `crash` traps, and
    /// `once` completes at once. All other images run forever.
    fn run_task(&self, id: TaskId) -> Option<(TaskId, TaskStatus)> {
        if self.stuck.contains(&id) {
            return None;
        }
        let task = self.state.tasks.get(&id)?;
        let image = self.state.template(task).image.name.as_str();

        // The leader tells the nodes how much is left of the delay.
        let start_at = task
            .start_at
            .map(|at| self.now + self.clock().remaining(task.created_at, at));

        let mut status = task.status.clone();
        loop {
            let step = next_step(task.desired, status.state, start_at, self.now);
            status.state = match step {
                Step::Accept => TaskState::Accepted,
                Step::Prepare if image == "missing" => {
                    status.message = "image not found".to_owned();
                    TaskState::Rejected
                }
                Step::Prepare => TaskState::Ready,
                Step::Start if image == "crash" => {
                    status.message = "trap: unreachable".to_owned();
                    TaskState::Failed
                }
                Step::Start if image == "once" => TaskState::Complete,
                Step::Start => TaskState::Running,
                Step::Stop => TaskState::Shutdown,
                Step::Report(state) => state,
                Step::StartAt(_) | Step::Keep | Step::Forget => break,
            };
        }

        status.at = self.now;
        (status.state != task.status.state).then_some((id, status))
    }

    /// Plans and lets the agents work until nothing changes any more.
    pub(crate) fn settle(&mut self) {
        const ROUNDS_MAX: usize = 200;
        for _ in 0..ROUNDS_MAX {
            let plan = self.plan_and_apply();
            let has_begun = self.begin_epochs();
            let reports = self.run_agents();
            let steps = self.run_copies();
            if plan.changes.is_empty() && reports.is_empty() && steps.is_empty() && !has_begun {
                return;
            }
        }
        panic!(
            "the cluster still changes after {ROUNDS_MAX} rounds: {:#?}",
            self.plan()
        );
    }

    /// Panics if the state violates an invariant, or if updated views differ from new ones.
    pub(crate) fn check(&self) {
        let violations = check::check(&self.state);
        assert!(violations.is_empty(), "violations: {violations:#?}");

        let mut views = self.views.borrow_mut();
        views.update(&self.state);
        for node in self.state.nodes.keys() {
            assert_eq!(views.of(*node), view::node_view(&self.state, *node));
        }
    }
}

fn count(last: &mut u64) -> u64 {
    *last += 1;
    *last
}

/// Returns the hostname and the address of the node with this number.
fn host(number: usize) -> (String, SocketAddr) {
    let octet = |value: usize| (value % 250) as u8;
    let ip = Ipv4Addr::new(127, 0, octet(number / 250), octet(number) + 1);
    (format!("host{number}"), SocketAddr::from((ip, 2377)))
}
