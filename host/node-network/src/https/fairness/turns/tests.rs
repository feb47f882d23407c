//! These tests count steps instead of time. On a busy machine, the steps look longer and turns have fewer.
use std::future::poll_fn;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use futures::FutureExt;
use tokio::task::{JoinHandle, spawn};

use super::*;

const STEP: Duration = Duration::from_micros(100);
const CONNECTIONS: usize = 1_000;

fn start() -> Arc<Turns> {
    let turns = Arc::new(Turns::new(1));
    spawn(turns.clone().run());
    turns
}

fn spawn_as<T: Send + 'static>(
    lane: Arc<Lane>,
    work: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    let (mut work, mut ticket) = (work.boxed(), Ticket::default());
    spawn(poll_fn(move |cx| {
        lane.step(&mut ticket, cx, |cx| work.poll_unpin(cx))
    }))
}

async fn compute(steps: usize, done: Arc<AtomicUsize>) {
    for _ in 0..steps {
        let started = Instant::now();
        while started.elapsed() < STEP {}
        done.fetch_add(1, Relaxed);
        yield_now().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_client_does_not_wait_for_all_connections_of_a_flood() {
    let (turns, flood) = (start(), Arc::new(AtomicUsize::default()));
    let mut flooding = Vec::new();
    for number in 0..CONNECTIONS as u16 {
        let address = IpAddr::from([0x2001, 0xdb8, 0, 0, 0, 0, 0, number]);
        flooding.push(spawn_as(turns.lane(address), compute(3, flood.clone())));
    }

    // In the order of Tokio, each of these steps would wait for hundreds of others.
    let (before, seen) = (flood.load(Relaxed), flood.clone());
    let visiting = spawn_as(turns.lane([192, 0, 2, 1].into()), async move {
        compute(10, Arc::default()).await;
        seen.load(Relaxed)
    });
    let overtaken_by = visiting.await.unwrap() - before;
    assert!(overtaken_by < CONNECTIONS, "{overtaken_by}");

    // The flood is delayed, but loses nothing.
    for connection in flooding {
        connection.await.unwrap();
    }
    assert_eq!(flood.load(Relaxed), 3 * CONNECTIONS);
}

#[test]
fn a_lane_closes_only_after_a_burst_and_serves_in_order() {
    let turns = Turns::new(1);
    let (lane, other) = (
        turns.lane([192, 0, 2, 1].into()),
        turns.lane([192, 0, 2, 2].into()),
    );
    let cx = Context::from_waker(Waker::noop());
    let [mut first, mut second, mut moved] = [(); 3].map(|()| Ticket::default());

    lane.count(HTTPS_BURST_MAX / 2);
    lane.clone().begin_turn();
    lane.count(HTTPS_BURST_MAX / 2);
    assert!(lane.poll_turn(&mut first, &cx).is_ready());

    lane.count(HTTPS_BURST_MAX / 2);
    for ticket in [&mut first, &mut second, &mut moved] {
        assert!(lane.poll_turn(ticket, &cx).is_pending());
    }
    assert!(other.poll_turn(&mut moved, &cx).is_ready());

    // The steps were longer than a turn, so each round releases one.
    lane.clone().begin_turn();
    assert!(lane.poll_turn(&mut second, &cx).is_pending());
    assert!(lane.poll_turn(&mut first, &cx).is_ready());

    lane.clone().begin_turn();
    lane.clone().begin_turn();
    assert!(lane.poll_turn(&mut first, &cx).is_ready());

    drop(other);
    turns.forget_unused();
    assert_eq!(turns.lanes.lock().len(), 1);
}
