//! Three nodes with a volume whose content is a list of writes, and the cluster that has their roles.
use std::collections::BTreeSet;
use std::sync::Arc;

use minicloud_core::copies::protocol::{CopyState, Data, Greeting, Leader, Origin, Start};
use minicloud_core::copies::{CopySet, CopyStep};
use minicloud_core::id::NodeId;
use minicloud_core::time::Timestamp;

const NODES: usize = 3;
const WRITES_MAX: usize = 2;
const STEPS_MAX: u8 = 3;
/// Crashes and broken streams together.
const FAULTS_MAX: u8 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Fence {
    Kept,
    /// A copy continues to answer the leader of an earlier epoch.
    Removed,
}

/// A write is its epoch and its number among all writes.
type Log = Vec<(u64, usize)>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    min_copies: u32,
    fence: Fence,
    roles: Arc<CopySet>,
    /// The requests that name the current version. They can commit at any later time.
    requests: BTreeSet<CopyStep>,
    nodes: [Node; NODES],
    /// The writes that an `fsync` has confirmed, or that a task found at its start.
    acknowledged: Log,
    has_conflict: bool,
    writes: usize,
    steps: u8,
    faults: u8,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    view: Arc<CopySet>,
    copy: CopyState,
    log: Log,
    /// The length of the log that the last `fsync` has made durable in a folder.
    synced: usize,
    lead: Option<Leader>,
    /// The node whose stream this one reads.
    session: Option<usize>,
}

/// Two numbers are a leader and a follower.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Action {
    Learn(usize),
    Write(usize),
    Connect(usize, usize),
    /// Delivers the next entry, or the end of a repair, and its answer.
    Send(usize, usize),
    /// The same, but the answer is lost with the stream.
    SendAndBreak(usize, usize),
    TimeOut(usize, usize),
    Kill(usize),
    LosePower(usize),
    Commit(CopyStep),
}

impl World {
    /// All copies are in sync and connected.
    pub fn new(min_copies: u32, fence: Fence) -> World {
        let mut roles = CopySet::new(id(0), 1);
        for step in [1, 2]
            .into_iter()
            .flat_map(|node| [CopyStep::Add(id(node)), CopyStep::Admit(id(node))])
        {
            roles = roles
                .after(step, min_copies, Timestamp(0))
                .expect("the step is possible");
        }
        let roles = Arc::new(roles);
        let follower = Node {
            view: Arc::clone(&roles),
            copy: CopyState::new(1, complete(0, 0)),
            log: Log::new(),
            synced: 0,
            lead: None,
            session: None,
        };

        let mut nodes = [follower.clone(), follower.clone(), follower];
        nodes[0].copy.data = Data::Folder;
        nodes[0].lead = Some(Leader::new(Arc::clone(&roles), Origin::of_folder(&roles)));
        let mut world = World {
            min_copies,
            fence,
            roles,
            requests: BTreeSet::new(),
            nodes,
            acknowledged: Log::new(),
            has_conflict: false,
            writes: 0,
            steps: 0,
            faults: 0,
        };
        world.connect(0, 1);
        world.connect(0, 2);
        world
    }

    pub fn has_lost_nothing(&self) -> bool {
        let has_all = |node: &NodeId| {
            self.nodes[node.0 as usize]
                .log
                .starts_with(&self.acknowledged)
        };
        !self.has_conflict && self.roles.in_sync.iter().all(has_all)
    }

    pub fn has_two_writers(&self) -> bool {
        self.acknowledged
            .windows(2)
            .any(|pair| pair[0].0 < pair[1].0)
    }

    pub fn has_rejoined(&self) -> bool {
        self.roles.followers().any(|node| node == id(0))
    }

    pub fn actions(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        if self.steps < STEPS_MAX {
            let promotions = self.roles.followers().map(CopyStep::Promote);
            actions.extend(
                self.requests
                    .iter()
                    .copied()
                    .chain(promotions)
                    .map(Action::Commit),
            );
        }

        let can_fail = self.faults < FAULTS_MAX;
        for node in 0..NODES {
            actions.push(Action::Learn(node));
            if can_fail {
                actions.extend([Action::Kill(node), Action::LosePower(node)]);
            }
            if self.nodes[node].lead.is_none() {
                continue;
            }

            actions.extend((self.writes < WRITES_MAX).then_some(Action::Write(node)));
            for other in (0..NODES).filter(|other| *other != node) {
                actions.extend(
                    [Action::Connect, Action::Send, Action::TimeOut].map(|new| new(node, other)),
                );
                actions.extend(can_fail.then_some(Action::SendAndBreak(node, other)));
            }
        }
        actions
    }

    /// Returns `None` if the action is not possible.
    pub fn take(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Learn(node) => self.learn(node),
            Action::Write(node) => {
                let Node {
                    lead, log, copy, ..
                } = &mut self.nodes[node];
                lead.as_mut()
                    .filter(|lead| lead.durable().is_some())?
                    .append();
                log.push((copy.epoch, self.writes));
                self.writes += 1;
            }
            Action::Connect(leader, node) => self.connect(leader, node)?,
            Action::Send(leader, node) => {
                let position = self.send(leader, node)?;
                self.lead(leader)?.stored(id(node), position);
            }
            Action::SendAndBreak(leader, node) => {
                self.send(leader, node)?;
                self.faults += 1;
                self.time_out(leader, node)?;
            }
            Action::TimeOut(leader, node) => self.time_out(leader, node)?,
            Action::Kill(index) | Action::LosePower(index) => {
                let node = &mut self.nodes[index];
                if action == Action::LosePower(index) && node.copy.data == Data::Folder {
                    node.log.truncate(node.synced);
                }
                (node.lead, node.session) = (None, None);
                self.faults += 1;
            }
            Action::Commit(step) => {
                self.roles = Arc::new(self.roles.after(step, self.min_copies, Timestamp(0))?);
                self.requests.clear();
                self.steps += 1;
            }
        }

        (0..NODES).for_each(|node| self.decide(node));
        Some(())
    }

    fn learn(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        if node.view.epoch != self.roles.epoch && self.fence == Fence::Kept {
            node.session = None;
        }
        node.view = Arc::clone(&self.roles);
        if let Some(lead) = &mut node.lead {
            lead.set_roles(&node.view);
        }
        node.lead.take_if(|lead| lead.is_fenced());
        if node.lead.is_some() || !node.view.is_led_by(id(index)) {
            return;
        }

        let (epoch, position) = (node.view.epoch, node.log.len() as u64);
        let origin = match (node.copy.start(&node.view), node.copy.data) {
            (Start::Promote, Data::Complete { committed, .. }) => {
                node.synced = node.log.len();
                Origin::new(node.copy.epoch, committed, position)
            }
            (Start::Continue, _) => Origin::new(epoch, position, position),
            (Start::Propose(step), _) => return self.requests.extend([step]),
            _ => return,
        };
        node.lead = Some(Leader::new(Arc::clone(&node.view), origin));
        node.copy = CopyState::new(epoch, Data::Folder);
    }

    fn connect(&mut self, leader: usize, index: usize) -> Option<()> {
        let Node { view, copy, .. } = self.nodes[index].clone();
        let lead = self
            .lead(leader)
            .filter(|lead| lead.position_of(id(index)).is_none())?;
        let epoch = lead.roles().epoch;
        (view.is_led_by(id(leader)) && view.epoch == epoch && copy.accepts(epoch)).then_some(())?;

        let data = match (lead.greet(id(index), copy), copy.data) {
            (Greeting::Resume(position), Data::Complete { committed, .. }) => {
                lead.stored(id(index), position);
                self.nodes[index].log.truncate(position as usize);
                complete(committed, position)
            }
            (Greeting::Repair, _) if lead.begin_repair(id(index)) => {
                self.nodes[index].log.clear();
                Data::Incomplete
            }
            _ => return Some(()),
        };
        self.nodes[index].copy = CopyState::new(epoch, data);
        self.nodes[index].session = Some(leader);
        Some(())
    }

    /// Returns the position that the follower confirms.
    fn send(&mut self, leader: usize, index: usize) -> Option<u64> {
        let lead = self.lead(leader)?;
        let (sent, base) = (lead.position_of(id(index))? as usize, lead.base());
        let log = self.nodes[leader].log.clone();
        let node = Some(&mut self.nodes[index]).filter(|node| node.session == Some(leader))?;

        match node.copy.data {
            Data::Incomplete => {
                node.copy.data = complete(log.len() as u64, log.len() as u64);
                node.log = log;
                return Some(node.log.len() as u64);
            }
            Data::Complete { committed, .. } => {
                node.log.push(*log.get(sent)?);
                node.copy.data = complete(committed.max(base), node.log.len() as u64);
            }
            // Only without the fence: the entry goes to a journal that the folder no longer reads.
            _ => _ = log.get(sent)?,
        }
        Some(sent as u64 + 1)
    }

    fn time_out(&mut self, leader: usize, node: usize) -> Option<()> {
        self.nodes[node].session.take_if(|from| *from == leader);
        self.lead(leader)?.lose(id(node));
        Some(())
    }

    /// Lets a leader make its request, and complete every `fsync` that it can.
    fn decide(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        let Some(lead) = &mut node.lead else {
            return;
        };
        let is_current = lead.roles().version == self.roles.version;
        self.requests.extend(lead.decide(1).filter(|_| is_current));

        if let Some(position) = lead.durable() {
            let durable = &node.log[..position as usize];
            node.synced = node.synced.max(durable.len());
            if durable.starts_with(&self.acknowledged) {
                self.acknowledged = durable.to_vec();
            } else if !self.acknowledged.starts_with(durable) {
                self.has_conflict = true;
            }
        }
    }

    fn lead(&mut self, node: usize) -> Option<&mut Leader> {
        self.nodes[node].lead.as_mut()
    }
}

fn id(node: usize) -> NodeId {
    NodeId(node as u64)
}

fn complete(committed: u64, position: u64) -> Data {
    Data::Complete {
        committed,
        position,
    }
}
