//! Three nodes with a volume whose content is a list of writes, and the cluster that has their roles.
use std::collections::BTreeSet;
use std::sync::Arc;

use minicloud_core::copies::protocol::{CopyState, Data, Greeting, Leader, Origin, Start};
use minicloud_core::copies::{CopySet, CopyStep, Mark, Source};
use minicloud_core::id::NodeId;
use minicloud_core::time::Timestamp;

const NODES: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Fence {
    Kept,
    /// A copy continues to answer the leader of an earlier epoch.
    Removed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Disks {
    /// They keep what they have synced. The roles have no history, as in a cluster of version 0.4.
    Honest,
    /// One of them loses data once. A copy that compares its position reaches all others.
    Faulty,
    /// The same, but the last follower leaves without becoming the reserve.
    Unreserved,
    /// The same, but nobody looks for such losses.
    Trusted,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Setup {
    pub copies: usize,
    pub min_copies: u32,
    /// The number of changes to the roles. Those of the history are not counted.
    pub steps_max: u8,
    pub writes_max: usize,
    /// Crashes and broken streams together, besides the loss of a disk.
    pub faults_max: u8,
    pub fence: Fence,
    pub disks: Disks,
}

/// A write is its epoch and its number among all writes.
type Log = Vec<(u64, usize)>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct World {
    setup: Setup,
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
    /// The node whose disk has lost data.
    victim: Option<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    view: View,
    copy: CopyState,
    log: Log,
    /// The length of the log that the last `fsync` has made durable in a folder.
    synced: usize,
    lead: Option<Leader>,
    /// The node whose stream this one reads.
    session: Option<usize>,
    /// Whether a leader has accepted its position since its start. Only a history needs this.
    has_followed: bool,
    /// What it requests to begin with.
    source: Option<Source>,
}

/// What a follower needs of the last roles that it has seen. Keeping all of them would multiply the states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct View {
    epoch: u64,
    /// `None` unless it has begun.
    leader: Option<NodeId>,
}

/// Two numbers are a leader and a follower.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Action {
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
    /// Each of these three also ends the process.
    Empty(usize),
    /// The disk returns to the start.
    PutBack(usize),
    /// The journal loses its last entry.
    CutShort(usize),
    Commit(CopyStep),
}

impl Setup {
    fn keeps_history(self) -> bool {
        matches!(self.disks, Disks::Faulty | Disks::Unreserved)
    }
}

impl World {
    /// All copies are in sync and connected.
    pub(crate) fn new(setup: Setup) -> World {
        let mut roles = CopySet::new(id(0), 1);
        roles.history.is_kept = setup.keeps_history();
        let first = [
            CopyStep::Begin(Source::proven(Mark::default())),
            CopyStep::Confirm(0),
        ];
        let copies =
            (1..setup.copies).flat_map(|node| [CopyStep::Add(id(node)), CopyStep::Admit(id(node))]);
        for step in first
            .into_iter()
            .filter(|_| setup.keeps_history())
            .chain(copies)
        {
            roles = roles
                .after(step, setup.min_copies, Timestamp(0))
                .expect("the step is possible");
        }

        let roles = Arc::new(roles);
        let mut nodes = std::array::from_fn(|index| Node {
            view: View::of(&roles),
            copy: first_copy(index),
            log: Log::new(),
            synced: 0,
            lead: None,
            session: None,
            has_followed: false,
            source: None,
        });
        nodes[0].lead = Some(Leader::new(Arc::clone(&roles), Origin::of_folder(&roles)));
        let mut world = World {
            setup,
            roles,
            requests: BTreeSet::new(),
            nodes,
            acknowledged: Log::new(),
            has_conflict: false,
            writes: 0,
            steps: 0,
            faults: 0,
            victim: None,
        };
        (1..setup.copies).for_each(|node| _ = world.connect(0, node));
        world
    }

    /// A disk that has lost data can still be listed as in sync, but no task may continue from it.
    pub(crate) fn has_lost_nothing(&self) -> bool {
        let has_all = |node: &NodeId| {
            let index = node.0 as usize;
            self.victim == Some(index) || self.nodes[index].log.starts_with(&self.acknowledged)
        };
        !self.has_conflict && self.roles.in_sync.iter().all(has_all)
    }

    pub(crate) fn has_two_writers(&self) -> bool {
        self.acknowledged
            .windows(2)
            .any(|pair| pair[0].0 < pair[1].0)
    }

    pub(crate) fn has_rejoined(&self) -> bool {
        self.roles.followers().any(|node| node == id(0))
    }

    pub(crate) fn actions(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        let steps = self.requests.iter().copied().chain(self.steps_of_planner());
        let is_possible = |step: &CopyStep| self.steps < self.setup.steps_max || !is_counted(*step);
        actions.extend(steps.filter(is_possible).map(Action::Commit));

        // The only copy in sync has what a local disk has.
        let can_lose = self.setup.disks != Disks::Honest
            && self.victim.is_none()
            && (self.roles.in_sync.len() > 1 || self.roles.history.reserve.is_some());
        let can_fail = self.faults < self.setup.faults_max;
        for node in 0..self.setup.copies {
            actions.push(Action::Learn(node));
            if can_lose {
                actions.extend(
                    [Action::Empty, Action::PutBack, Action::CutShort].map(|new| new(node)),
                );
            }
            if can_fail {
                actions.extend([Action::Kill(node), Action::LosePower(node)]);
            }
            if self.nodes[node].lead.is_none() {
                continue;
            }

            actions.extend((self.writes < self.setup.writes_max).then_some(Action::Write(node)));
            for other in (0..self.setup.copies).filter(|other| *other != node) {
                actions.extend(
                    [Action::Connect, Action::Send, Action::TimeOut].map(|new| new(node, other)),
                );
                actions.extend(can_fail.then_some(Action::SendAndBreak(node, other)));
            }
        }
        actions
    }

    /// It can promote at any time. If disks lose data, the user can also lower the number of copies.
    fn steps_of_planner(&self) -> Vec<CopyStep> {
        let roles = &self.roles;
        let followers = roles.followers().chain(roles.history.reserved());
        let mut steps = Vec::from_iter(followers.map(CopyStep::Promote));

        if self.setup.disks == Disks::Faulty && roles.has_leader() {
            let others = roles.holders().filter(|node| *node != roles.leader);
            steps.extend(others.filter_map(|node| roles.step_to_discard(node)));
        }
        steps
    }

    /// Returns `None` if the action is not possible.
    pub(crate) fn take(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Learn(node) => self.learn(node),
            Action::Write(node) => {
                let Node {
                    lead, log, copy, ..
                } = &mut self.nodes[node];
                lead.as_mut()
                    .filter(|lead| {
                        lead.durable().is_some() && lead.roles().history.fallback.is_none()
                    })?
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
                node.end_process();
                self.faults += 1;
            }
            Action::Empty(index) | Action::PutBack(index) | Action::CutShort(index) => {
                let node = &mut self.nodes[index];
                (node.copy, node.log) = match (action, node.copy.data) {
                    (Action::Empty(_), _) => (CopyState::default(), Log::new()),
                    (Action::PutBack(_), _) => (first_copy(index), Log::new()),
                    (_, Data::Complete { position, .. }) => {
                        let position = position.checked_sub(1)?;
                        let copy = CopyState::new(node.copy.epoch, complete(0, position));
                        (copy, node.log[..position as usize].to_vec())
                    }
                    _ => return None,
                };
                node.synced = 0;
                node.end_process();
                self.victim = Some(index);
            }
            Action::Commit(step) => {
                let mut roles = self
                    .roles
                    .after(step, self.setup.min_copies, Timestamp(0))?;
                if self.setup.disks == Disks::Unreserved {
                    roles.history.reserve = None;
                }
                let has_same_version = roles.version == self.roles.version;
                self.requests
                    .retain(|other| has_same_version && *other != step);
                self.roles = Arc::new(roles);
                self.steps += u8::from(is_counted(step));
            }
        }

        (0..NODES).for_each(|node| self.decide(node));
        if self.steps == self.setup.steps_max {
            // They can never commit, and would only multiply the states.
            self.requests.retain(|step| !is_counted(*step));
        }
        Some(())
    }

    fn learn(&mut self, index: usize) {
        let (node, roles) = (&mut self.nodes[index], &self.roles);
        if node.view.epoch != roles.epoch && self.setup.fence == Fence::Kept {
            node.session = None;
        }
        node.view = View::of(roles);
        if let Some(lead) = &mut node.lead {
            lead.set_roles(roles);
        }
        node.lead.take_if(|lead| lead.is_fenced());
        if node.copy.may_return(id(index), roles) {
            self.requests.insert(CopyStep::Return(id(index)));
        }
        if node.lead.is_none() && roles.is_led_by(id(index)) {
            self.start(index);
        }
    }

    fn start(&mut self, index: usize) {
        let view = Arc::clone(&self.roles);
        let Node {
            copy, has_followed, ..
        } = self.nodes[index];
        let is_proven = has_followed && copy.has_caught_up(&view);
        if view.history.is_kept && !is_proven {
            // It compares after its lease has ended. The old leader then no longer counts on its last answer.
            for lead in self.nodes.iter_mut().filter_map(|node| node.lead.as_mut()) {
                lead.lose(id(index));
            }
        }
        let is_worse =
            |node: NodeId| copy.is_worse_than((node, self.nodes[node.0 as usize].copy), &view);
        let must_resign = view.history.is_kept && !is_proven && view.holders().any(is_worse);

        let node = &mut self.nodes[index];
        let (epoch, position) = (view.epoch, node.log.len() as u64);
        let origin = match (copy.start(&view), copy.data) {
            (Start::Promote, _) if must_resign => return self.requests.extend([CopyStep::Resign]),
            (Start::Promote, Data::Complete { committed, .. }) => {
                node.synced = node.log.len();
                Origin::new(copy.epoch, committed, position)
            }
            (Start::Continue, _) => Origin::new(epoch, position, position),
            (Start::Propose(step), _) => return self.requests.extend([step]),
            _ => return,
        };

        node.lead = Some(Leader::new(Arc::clone(&view), origin));
        node.copy = CopyState::new(epoch, Data::Folder);
        if view.history.is_kept {
            let mark = copy.reached().unwrap_or_default();
            (node.copy.noted, node.copy.is_confirmed) = (Some(mark), copy.is_confirmed);
            node.source = Some(match copy.data {
                Data::Complete { .. } if is_proven => Source::proven(mark),
                Data::Complete { .. } => Source::unproven(mark),
                _ => Source::folder(mark),
            });
            node.has_followed = false;
        }
    }

    fn connect(&mut self, leader: usize, index: usize) -> Option<()> {
        let Node { view, copy, .. } = self.nodes[index];
        let lead = self
            .lead(leader)
            .filter(|lead| lead.position_of(id(index)).is_none())?;
        let epoch = lead.roles().epoch;
        (view.leader == Some(id(leader)) && view.epoch == epoch && copy.accepts(epoch))
            .then_some(())?;
        (!lead.roles().must_begin()).then_some(())?;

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
        self.nodes[index].has_followed = self.setup.keeps_history();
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

        if lead.roles().must_begin() {
            self.requests
                .extend(node.source.filter(|_| is_current).map(CopyStep::Begin));
        }

        if lead.roles().history.reserve.is_some() && lead.is_leading() && is_current {
            let position = lead.acknowledged().unwrap_or(0);
            self.requests.insert(CopyStep::Confirm(position));
        }

        if let Some(position) = lead
            .durable()
            .filter(|_| lead.roles().history.fallback.is_none())
        {
            // A real leader notes this a moment later.
            if lead.roles().history.is_kept && !lead.roles().must_begin() {
                let noted = Some(Mark::new(node.copy.epoch, position)).max(node.copy.noted);
                (node.copy.noted, node.copy.is_confirmed) = (noted, true);
                let is_first = is_current && self.roles.history.confirmed.epoch < node.copy.epoch;
                self.requests
                    .extend(is_first.then_some(CopyStep::Confirm(0)));
            }

            let durable = &node.log[..position as usize];
            node.synced = node.synced.max(durable.len());
            if durable.starts_with(&self.acknowledged) {
                self.acknowledged = durable.to_vec();
            } else if !self.acknowledged.starts_with(durable)
                || !node.log.starts_with(&self.acknowledged) && is_current
            {
                self.has_conflict = true;
            }
        }
    }

    fn lead(&mut self, node: usize) -> Option<&mut Leader> {
        self.nodes[node].lead.as_mut()
    }
}

impl View {
    fn of(roles: &CopySet) -> View {
        let has_begun = roles.has_leader() && !roles.must_begin();
        View {
            epoch: roles.epoch,
            leader: has_begun.then_some(roles.leader),
        }
    }
}

impl Node {
    fn end_process(&mut self) {
        (self.lead, self.session, self.source) = (None, None, None);
        self.has_followed = false;
    }
}

fn is_counted(step: CopyStep) -> bool {
    !matches!(step, CopyStep::Begin(_) | CopyStep::Confirm(_))
}

fn first_copy(node: usize) -> CopyState {
    CopyState::new(
        1,
        if node == 0 {
            Data::Folder
        } else {
            complete(0, 0)
        },
    )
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
