//! Decides which instance of a pool gets a request, and applies the rule of `growth` to the pool.
//!
//! A request goes to the oldest instance that is ready, so the newest ones become idle when the load falls. A
//! handler that blocks stops all other handlers of its instance. While handlers do this, a request therefore needs an
//! instance without other calls, unless the pool is full.
use std::collections::VecDeque;
use std::task::Waker;

use tokio::time::Instant;

use crate::http::instance::growth::{Backlog, Rule, is_idle};
use crate::limits::INSTANCE_EXCLUSIVE_TIME;

pub(super) trait Cancellable {
    fn is_cancelled(&self) -> bool;
}

pub(super) struct Roster<J> {
    waiting: VecDeque<J>,
    backlog: Backlog,
    /// The oldest first.
    members: Vec<Member<J>>,
    joined: u64,
    taken: u64,
    last_blocked: Option<Instant>,
    room: Room,
    is_closed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct MemberId(u64);

struct Member<J> {
    id: MemberId,
    status: Status,
    /// The request for its next step.
    next: Option<J>,
    last_request: Instant,
    is_evicted: bool,
    waker: Waker,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// The instance uses a core, or waits for one.
    Working,
    /// A handler waits in a synchronous call.
    Blocked,
    /// The instance can begin a call at once. So many others wait asynchronously.
    Ready { calls: usize },
}

/// What an instance does in its next step.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Order<J> {
    Continue,
    Handle(J),
    /// The instance should ask to retire if it has no work.
    Retire,
    /// The instance must end, whatever it does.
    Abort,
}

/// Whether the pool can grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Room {
    Available,
    Full,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Demand {
    /// No request waits.
    None,
    /// Requests wait, but another instance is not possible or would not help.
    Later,
    Instance,
}

impl<J: Cancellable> Roster<J> {
    pub(super) fn new(now: Instant) -> Roster<J> {
        Roster {
            waiting: VecDeque::new(),
            members: Vec::new(),
            joined: 0,
            taken: 0,
            backlog: Backlog::new(now),
            last_blocked: None,
            room: Room::Available,
            is_closed: false,
        }
    }

    pub(super) fn push(&mut self, job: J, now: Instant) {
        self.queue(now).push_back(job);
        self.dispatch(now);
    }

    /// Adds an instance. It gets requests after its first report.
    pub(super) fn join(&mut self, now: Instant) -> MemberId {
        self.joined += 1;
        // The requests that wait are not stalled while it starts.
        self.backlog = Backlog::new(now);

        let id = MemberId(self.joined);
        self.members.push(Member {
            id,
            status: Status::Working,
            next: None,
            last_request: now,
            is_evicted: false,
            waker: Waker::noop().clone(),
        });
        id
    }

    /// Begins a step of an instance. It gets no request until its report.
    pub(super) fn begin(&mut self, id: MemberId, waker: &Waker, now: Instant) -> Order<J> {
        let is_closed = self.is_closed;
        let Some(member) = self.member(id).filter(|member| !member.is_evicted) else {
            return Order::Abort;
        };
        member.status = Status::Working;
        member.waker.clone_from(waker);

        match member.next.take() {
            Some(job) => Order::Handle(job),
            None if is_closed || is_idle(member.last_request, now) => Order::Retire,
            None => Order::Continue,
        }
    }

    /// Ends a step of an instance.
    pub(super) fn report(&mut self, id: MemberId, status: Status, now: Instant) {
        if let Some(member) = self.member(id) {
            member.status = status;
        }
        if status == Status::Blocked {
            self.last_blocked = Some(now);
        }
        self.dispatch(now);
    }

    /// Removes an instance during its step, unless it is the last one of an open pool.
    pub(super) fn retire(&mut self, id: MemberId) -> bool {
        let may_retire = self.is_closed || self.members.len() > 1;
        self.members.retain(|member| !may_retire || member.id != id);
        may_retire
    }

    /// Removes an instance that has ended. Another one gets the request that it has not begun.
    pub(super) fn leave(&mut self, id: MemberId, now: Instant) {
        if let Some(job) = self.member(id).and_then(|member| member.next.take()) {
            self.queue(now).push_front(job);
        }
        self.members.retain(|member| member.id != id);
        self.dispatch(now);
    }

    pub(super) fn demand(&mut self, now: Instant, rule: Rule, room: Room) -> Demand {
        self.room = room;
        self.dispatch(now);
        if self.waiting.is_empty() {
            return Demand::None;
        }

        let working = self
            .members
            .iter()
            .filter(|member| member.status == Status::Working);
        match room == Room::Available
            && rule.needs_instance(&mut self.backlog, working.count(), now)
        {
            true => Demand::Instance,
            false => Demand::Later,
        }
    }

    /// Lets the instances without recent requests see whether they can retire.
    pub(super) fn wake_idle(&self, now: Instant) {
        for member in self
            .members
            .iter()
            .filter(|member| is_idle(member.last_request, now))
        {
            member.waker.wake_by_ref();
        }
    }

    /// Aborts the instance that has taken no request for the longest time.
    pub(super) fn evict_oldest(&mut self) {
        let members = self.members.iter_mut().filter(|member| !member.is_evicted);
        if let Some(member) = members.min_by_key(|member| member.last_request) {
            member.is_evicted = true;
            member.waker.wake_by_ref();
        }
    }

    /// All clients have left, so each instance retires when it has finished its work.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
        self.waiting.clear();
        for member in &mut self.members {
            member.next = None;
            member.waker.wake_by_ref();
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed
    }

    pub(super) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// The number of requests that instances have got so far.
    pub(super) fn taken(&self) -> u64 {
        self.taken
    }

    fn dispatch(&mut self, now: Instant) {
        let blocks = self
            .last_blocked
            .is_some_and(|at| now < at + INSTANCE_EXCLUSIVE_TIME);
        let calls_max = if blocks && self.room == Room::Available {
            0
        } else {
            usize::MAX
        };
        let accepts = |status| matches!(status, Status::Ready { calls } if calls <= calls_max);

        let mut members = self
            .members
            .iter_mut()
            .filter(|member| accepts(member.status));
        loop {
            while self
                .waiting
                .pop_front_if(|job| job.is_cancelled())
                .is_some()
            {}
            if self.waiting.is_empty() {
                return;
            }
            let Some(member) = members.next() else {
                return;
            };

            member.next = self.waiting.pop_front();
            (member.status, member.last_request) = (Status::Working, now);
            (self.taken, self.backlog.progressed) = (self.taken + 1, now);
            member.waker.wake_by_ref();
        }
    }

    /// Returns the queue for a request that is added now.
    fn queue(&mut self, now: Instant) -> &mut VecDeque<J> {
        if self.waiting.is_empty() {
            self.backlog = Backlog::new(now);
        }
        &mut self.waiting
    }

    fn member(&mut self, id: MemberId) -> Option<&mut Member<J>> {
        self.members.iter_mut().find(|member| member.id == id)
    }
}

#[cfg(test)]
mod tests;
