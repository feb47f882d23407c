use super::*;
use crate::limits::{INSTANCE_IDLE_TIMEOUT, INSTANCE_QUEUE_DELAY, INSTANCE_STALL_DELAY};

const RULE: Rule = Rule {
    cores: 2,
    delay: INSTANCE_QUEUE_DELAY,
};
const FREE: Status = Status::Ready { calls: 0 };
const CANCELLED: &str = "cancelled";

impl Cancellable for &'static str {
    fn is_cancelled(&self) -> bool {
        *self == CANCELLED
    }
}

fn roster_with<const N: usize>(
    statuses: [Status; N],
) -> (Roster<&'static str>, [MemberId; N], Instant) {
    let now = Instant::now();
    let mut roster = Roster::new(now);
    let ids = statuses.map(|status| {
        let id = roster.join(now);
        roster.report(id, status, now);
        id
    });
    (roster, ids, now)
}

#[test]
fn the_oldest_ready_instance_gets_one_request_for_each_report() {
    let (mut roster, [working, older, newer], now) = roster_with([Status::Working, FREE, FREE]);
    for job in ["a", CANCELLED, "b", "c"] {
        roster.push(job, now);
    }

    assert_eq!(roster.begin(working, Waker::noop(), now), Order::Continue);
    assert_eq!(roster.begin(older, Waker::noop(), now), Order::Handle("a"));
    assert_eq!(roster.begin(newer, Waker::noop(), now), Order::Handle("b"));
    roster.report(newer, Status::Ready { calls: 1 }, now);
    assert_eq!(roster.begin(newer, Waker::noop(), now), Order::Handle("c"));
}

#[test]
fn the_pool_grows_beyond_its_cores_only_for_blocked_or_stalled_instances() {
    let demand = |statuses: [Status; 2], waited, room| {
        let (mut roster, _, now) = roster_with(statuses);
        assert_eq!(roster.demand(now, RULE, room), Demand::None);
        roster.push("a", now);
        roster.demand(now + waited, RULE, room)
    };
    let (blocked, working) = ([Status::Working, Status::Blocked], [Status::Working; 2]);

    assert_eq!(
        demand(blocked, INSTANCE_QUEUE_DELAY / 2, Room::Available),
        Demand::Later
    );
    assert_eq!(
        demand(blocked, INSTANCE_QUEUE_DELAY, Room::Available),
        Demand::Instance
    );
    assert_eq!(
        demand(working, INSTANCE_QUEUE_DELAY, Room::Available),
        Demand::Later
    );
    assert_eq!(
        demand(working, INSTANCE_STALL_DELAY, Room::Available),
        Demand::Instance
    );
    assert_eq!(
        demand(blocked, INSTANCE_STALL_DELAY, Room::Full),
        Demand::Later
    );
}

#[test]
fn while_handlers_block_requests_share_an_instance_only_if_the_pool_is_full() {
    let (mut roster, _, now) = roster_with([Status::Blocked, Status::Ready { calls: 1 }]);
    roster.push("a", now);
    assert_eq!(roster.waiting(), 1);
    assert_eq!(roster.demand(now, RULE, Room::Full), Demand::None);

    let (mut roster, _, now) = roster_with([Status::Blocked, Status::Ready { calls: 1 }]);
    roster.push("a", now + INSTANCE_EXCLUSIVE_TIME);
    assert_eq!(roster.waiting(), 0);
}

#[test]
fn idle_instances_retire_except_the_last() {
    let (mut roster, [first, second], now) = roster_with([FREE, FREE]);
    let later = now + INSTANCE_IDLE_TIMEOUT;
    for (id, may_retire) in [(second, true), (first, false)] {
        assert_eq!(roster.begin(id, Waker::noop(), now), Order::Continue);
        assert_eq!(roster.begin(id, Waker::noop(), later), Order::Retire);
        assert_eq!(roster.retire(id), may_retire);
    }

    roster.close();
    assert!(roster.retire(first));
}

#[test]
fn a_request_outlives_an_instance_that_has_not_begun_it() {
    let (mut roster, [first, second], now) = roster_with([FREE, FREE]);
    roster.push("a", now);
    roster.leave(first, now);
    assert_eq!(roster.begin(second, Waker::noop(), now), Order::Handle("a"));
}

#[test]
fn a_request_whose_client_has_left_does_not_delay_the_end() {
    let (mut roster, [id], now) = roster_with([FREE]);
    roster.push("a", now);
    roster.close();
    assert_eq!(roster.begin(id, Waker::noop(), now), Order::Retire);
}
