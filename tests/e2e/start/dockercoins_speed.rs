//! The speed of DockerCoins with different numbers of workers and rng tasks.
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::{Cluster, Node, deploy_dockercoins, wait_for};

/// How long each speed is measured. The workers report about once a second, so a short measurement
/// would not be precise.
const MEASUREMENT: Duration = Duration::from_secs(40);
/// Pause between two requests to the page.
const INTERVAL: Duration = Duration::from_millis(100);
/// Pause after a change, until the counters no longer contain work from before it.
const SETTLE: Duration = Duration::from_secs(4);
/// The precision of a measurement.
const TOLERANCE: f64 = 0.03;

/// The delays of DockerCoins set an upper limit for each speed. How close the workers get depends on
/// the machine, so the speeds are otherwise compared only with each other.
#[test]
#[ignore = "takes several minutes; cargo xtask test --full runs it"]
fn dockercoins_has_its_known_speeds() {
    let cluster = Cluster::with_workers(2);
    let node = &cluster.nodes[0];
    deploy_dockercoins(node);

    let measure = |setup: &str, limit: f64| {
        let speed = hashes_per_second(node);
        eprintln!("{setup}: {speed:.2} hashes/second, at most {limit:.2}");
        assert!(speed < limit * (1.0 + TOLERANCE), "too fast");
        speed
    };

    let one_worker = measure("1 worker", 10.0 / 3.0);
    node.ok("service scale worker=2");
    let two_workers = measure("2 workers", 20.0 / 3.0);
    assert!((1.7..2.3).contains(&(two_workers / one_worker)));

    // The workers now wait for rng, which hides the time of their other requests.
    node.ok("service scale worker=10");
    let one_rng = measure("10 workers", 10.0);
    assert!(one_rng > 10.0 * (1.0 - TOLERANCE));

    node.ok("service update --mode global rng");
    let three_rng = measure("10 workers, rng on each of 3 nodes", 30.0);
    node.ok("service update --mode replicated --replicas 4 rng");
    let four_rng = measure("10 workers, 4 rng", 100.0 / 3.0);

    let unhindered = 10.0 * one_worker;
    assert!(three_rng > 0.8 * unhindered.min(3.0 * one_rng));
    assert!(four_rng > 0.8 * unhindered);
}

/// Measures the speed by linear regression over many samples of the page's counter. The counter
/// rises in steps, so the difference between only two samples would be inaccurate.
pub(crate) fn hashes_per_second(node: &Node) -> f64 {
    wait_for("the page answers", || sample(node));
    std::thread::sleep(SETTLE);

    let end = Instant::now() + MEASUREMENT;
    let mut samples = Vec::new();
    while Instant::now() < end {
        samples.extend(sample(node));
        std::thread::sleep(INTERVAL);
    }

    let count = samples.len() as f64;
    let mean_time = samples.iter().map(|(time, _)| time).sum::<f64>() / count;
    let mean_hashes = samples.iter().map(|(_, hashes)| hashes).sum::<f64>() / count;
    let mut covariance = 0.0;
    let mut variance = 0.0;
    for (time, hashes) in samples {
        covariance += (time - mean_time) * (hashes - mean_hashes);
        variance += (time - mean_time).powi(2);
    }
    covariance / variance
}

/// The clock of the page in seconds, and its number of hashes.
fn sample(node: &Node) -> Option<(f64, f64)> {
    let (_, body) = node.http(8000, "/json")?;
    let data: Value = serde_json::from_str(&body).ok()?;
    let time = data["now"].as_f64()?;
    let hashes = data["hashes"].as_str()?.parse().ok()?;
    Some((time, hashes))
}
