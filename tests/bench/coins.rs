//! DockerCoins: the time until it answers on a new cluster, the time that minicloud adds to its
//! loop, and how fast autoscaling removes its bottleneck.
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{JoinHandle, sleep};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use serde_json::Value;

use crate::cluster::{Cache, Cluster, Node, wait_for, wait_until};
use crate::figure::{Figure, Unit};

/// Measures the time from the first `init` until the page answers. No component is compiled
/// beforehand.
pub(crate) fn cold() -> anyhow::Result<Vec<Figure>> {
    const RUNS: usize = 5;
    let mut times = Vec::with_capacity(RUNS);
    for _ in 0..RUNS {
        let started = Instant::now();
        let cluster = Cluster::start(3, Cache::Cold, "warn")?;
        cluster.deploy_dockercoins()?;
        wait_until("the page answers", || {
            cluster.nodes[0]
                .http(8000, "/index.html")
                .is_some_and(|page| page.contains("DockerCoins"))
        })?;
        times.push(started.elapsed());
    }

    Ok(vec![
        Figure::of_durations(
            "cold",
            "cold init of 3 nodes until the page of DockerCoins answers",
            Unit::Seconds,
            &times,
        )
        .at_most(3.0),
    ])
}

/// Measures how much longer one loop of the worker takes on three nodes than a native loop, which
/// only sleeps as long as the services do. Both run at the same time. The measurement is divided
/// into windows, so that a short burst of other work on the machine affects only one of them.
pub(crate) fn loop_time() -> anyhow::Result<Vec<Figure>> {
    const WINDOW: Duration = Duration::from_secs(6);
    const WINDOWS: usize = 10;
    let cluster = Cluster::with_managers(3)?;
    cluster.deploy_dockercoins()?;
    let node = &cluster.nodes[0];
    wait_until("more than 10 hashes are counted", || {
        hashes(node) > Some(10)
    })?;

    let native = NativeLoop::start()?;
    let mut differences_ms = Vec::with_capacity(WINDOWS);
    let (mut first_count, mut start) = next_count(node)?;
    for _ in 0..WINDOWS {
        sleep(WINDOW);
        let (last_count, end) = next_count(node)?;

        let loops = (last_count - first_count) as f64;
        let loop_ms = (end - start).as_secs_f64() * 1e3 / loops;
        let native_ms = native
            .mean_time(start, end)
            .context("the native loop did not run")?
            .as_secs_f64()
            * 1e3;

        eprintln!("  one loop: {loop_ms:.2} ms, native {native_ms:.2} ms");
        differences_ms.push(loop_ms - native_ms);
        (first_count, start) = (last_count, end);
    }
    native.stop()?;

    Ok(vec![
        Figure::new(
            "loop",
            "a loop of DockerCoins, minus a native one",
            Unit::Millis,
            differences_ms,
        )
        .at_most(1.0),
    ])
}

/// Measures from `service scale worker=10` until rng grows, and until DockerCoins has been nine times as fast as with
/// one worker for a whole window.
pub(crate) fn autoscale() -> anyhow::Result<Vec<Figure>> {
    const WINDOW: Duration = Duration::from_secs(5);
    let cluster = Cluster::with_managers(3)?;
    cluster.deploy_dockercoins()?;
    let node = &cluster.nodes[0];
    for service in ["rng", "hasher"] {
        node.ok(&format!("service update -q --autoscale 1:20 {service}"))?;
    }

    let rate = |(first, start): (u64, Instant), (last, end): (u64, Instant)| {
        (last - first) as f64 / (end - start).as_secs_f64()
    };
    let first = next_count(node)?;
    sleep(2 * WINDOW);
    let rate_of_one = rate(first, next_count(node)?);

    let began = Instant::now();
    node.ok("service scale -d worker=10")?;
    wait_until("rng grows", || {
        sleep(Duration::from_millis(50));
        node.running("rng").is_ok_and(|tasks| tasks > 1)
    })?;
    let growth = began.elapsed();

    let mut counts = VecDeque::new();
    wait_until("it is nine times as fast", || {
        let Ok(last) = next_count(node) else {
            return false;
        };
        counts.push_back(last);
        while counts.get(1).is_some_and(|(_, at)| last.1 - *at >= WINDOW) {
            counts.pop_front();
        }
        last.1 - counts[0].1 >= WINDOW && rate(counts[0], last) >= 9.0 * rate_of_one
    })?;

    Ok(vec![
        Figure::of_durations(
            "autoscale-growth",
            "from ten workers until a second task of rng runs",
            Unit::Seconds,
            &[growth],
        )
        .at_most(2.0),
        Figure::of_durations(
            "autoscale-nine",
            "until DockerCoins has been nine times as fast for 5 s",
            Unit::Seconds,
            &[began.elapsed()],
        )
        .at_most(15.0),
    ])
}

/// The number of hashes that the page of DockerCoins reports.
fn hashes(node: &Node) -> Option<u64> {
    let data: Value = serde_json::from_str(&node.http(8000, "/json")?).ok()?;
    data["hashes"].as_str()?.parse().ok()
}

/// Waits until the number of hashes changes, which happens about once a second. Returns the new
/// number and the time of the change.
fn next_count(node: &Node) -> anyhow::Result<(u64, Instant)> {
    let before = wait_for("the page reports the number of hashes", || hashes(node))?;
    wait_for("the number of hashes rises", || {
        let count = hashes(node)?;
        (count > before).then(|| (count, Instant::now()))
    })
}

/// A thread that sleeps three times 0.1 s in each loop, like the services that a worker calls.
struct NativeLoop {
    stop: Arc<AtomicBool>,
    laps: Arc<Mutex<Vec<Lap>>>,
    thread: JoinHandle<()>,
}

#[derive(Clone, Copy)]
struct Lap {
    end: Instant,
    time: Duration,
}

impl NativeLoop {
    fn start() -> anyhow::Result<NativeLoop> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()?;
        let stop = Arc::new(AtomicBool::new(false));
        let laps = Arc::new(Mutex::new(Vec::new()));

        let (shared_stop, shared_laps) = (Arc::clone(&stop), Arc::clone(&laps));
        let thread = std::thread::spawn(move || {
            runtime.block_on(async {
                while !shared_stop.load(Ordering::Relaxed) {
                    let start = Instant::now();
                    for _ in 0..3 {
                        tokio::time::sleep(Duration::from_millis(100)).await;
                    }
                    let end = Instant::now();
                    let time = end - start;
                    shared_laps
                        .lock()
                        .unwrap_or_else(PoisonError::into_inner)
                        .push(Lap { end, time });
                }
            });
        });

        Ok(NativeLoop { stop, laps, thread })
    }

    /// The mean time of the laps that ended in this period.
    fn mean_time(&self, from: Instant, to: Instant) -> Option<Duration> {
        let laps = self.laps.lock().unwrap_or_else(PoisonError::into_inner);
        let mut sum = Duration::ZERO;
        let mut count = 0;
        for lap in laps.iter() {
            if (from..to).contains(&lap.end) {
                sum += lap.time;
                count += 1;
            }
        }
        sum.checked_div(count)
    }

    fn stop(self) -> anyhow::Result<()> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread
            .join()
            .map_err(|_| anyhow!("the native loop panicked"))
    }
}
