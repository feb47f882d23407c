//! Runs the simulation with random faults for many seeds, each in a process of its own. `entropy`
//! explains why.
use std::collections::BTreeSet;
use std::num::NonZero;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use tokio::time::timeout;

use crate::sim::log::Log;
use crate::{entropy, simulate, simulate_with};

/// `cargo xtask sim` sets other seeds.
const SEEDS: u64 = 6;
/// The number of seeds in `cargo xtask test --full`.
const SEEDS_FULL: u64 = 200;
/// No more seeds start after this number of failures.
const FAILURES_MAX: usize = 10;
/// The number of seeds between two reports of the progress.
const REPORT_INTERVAL: u64 = 500;
/// The most CPU time of a simulation. Most take a few seconds without optimisation.
const CPU_TIME_MAX: Duration = Duration::from_secs(5 * 60);
/// A simulation is blocked if it computes for less than [`PROGRESS_MIN`] in this time. It has no deadline in real time,
/// because its low priority can slow it down a hundred times.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10 * 60);
const PROGRESS_MIN: Duration = Duration::from_millis(200);
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The longest virtual time of a simulation. Afterwards, something waits forever.
const VIRTUAL_TIME_MAX: Duration = Duration::from_secs(30 * 60);

/// With these variables, the test below runs one seed in its own process, and writes the log.
const SEED_VARIABLE: &str = "MINICLOUD_SIM_SEED";
const LOG_VARIABLE: &str = "MINICLOUD_SIM_LOG";

#[test]
fn no_seed_loses_anything() {
    if let Some((seed, log)) = number(SEED_VARIABLE).zip(std::env::var_os(LOG_VARIABLE)) {
        return run_in_this_process(seed, Path::new(&log));
    }

    let first = number("MINICLOUD_SIM_FROM").unwrap_or(0);
    let seeds = number("MINICLOUD_SIM_SEEDS").unwrap_or(SEEDS);
    check_seeds(first, seeds);
}

#[test]
#[ignore = "takes minutes; cargo xtask test --full runs it"]
fn no_further_seed_loses_anything() {
    check_seeds(SEEDS, SEEDS_FULL - SEEDS);
}

fn check_seeds(first: u64, seeds: u64) {
    let started = Instant::now();
    let next = AtomicU64::new(0);
    let failed = Mutex::new(BTreeSet::new());

    let run_seeds = || {
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= seeds || failed.lock().unwrap().len() >= FAILURES_MAX {
                break;
            }
            if let Err(error) = history_of(first + number) {
                eprintln!("{error}");
                failed.lock().unwrap().insert(first + number);
            }

            if (number + 1).is_multiple_of(REPORT_INTERVAL) {
                let minutes = started.elapsed().as_secs_f64() / 60.0;
                eprintln!("{} of {seeds} seeds after {minutes:.1} minutes", number + 1);
            }
        }
    };

    // Each simulation needs one core.
    std::thread::scope(|scope| {
        for _ in 0..available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(run_seeds);
        }
    });

    let failed = failed.into_inner().unwrap();
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
}

#[test]
fn one_seed_gives_one_history() {
    // The second of these seeds has five managers.
    let first = number("MINICLOUD_SIM_FROM").unwrap_or(1_002);
    let mut previous = String::new();

    for seed in first..first + 2 {
        let [one, other] = [seed; 2].map(|seed| history_of(seed).unwrap());
        assert!(one.lines().count() > 100 && one != previous, "{one}");
        for (line, again) in one.lines().zip(other.lines()) {
            assert_eq!(line, again, "seed {seed}");
        }
        assert_eq!(one.len(), other.len(), "seed {seed}");
        previous = one;
    }
}

/// Runs the calling test again for each seed, in a process of its own. A result then repeats exactly.
pub(crate) fn in_own_processes(seeds: Range<u64>, check: fn(u64)) {
    if let Some(seed) = number(SEED_VARIABLE) {
        entropy::seed(seed);
        return std::thread::spawn(move || check(seed)).join().unwrap();
    }

    let test = std::thread::current().name().unwrap().to_owned();
    for seed in seeds {
        let mut process = Command::new(std::env::current_exe().unwrap());
        process
            .args(["--exact", &test])
            .env(SEED_VARIABLE, seed.to_string());
        let output = String::from_utf8(process.output().unwrap().stdout).unwrap();
        assert!(output.contains("1 passed"), "{output}");
    }
}

/// Runs a seed in a new process, and returns the log of all nodes.
fn history_of(seed: u64) -> Result<String, String> {
    let log = tempfile::NamedTempFile::new().unwrap();
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "seeds::no_seed_loses_anything"])
        .env(SEED_VARIABLE, seed.to_string())
        .env(LOG_VARIABLE, log.path())
        .output()
        .unwrap();
    if output.status.success() {
        return Ok(std::fs::read_to_string(log).unwrap());
    }

    let kept: PathBuf = std::env::temp_dir().join(format!("minicloud-sim-{seed}.log"));
    log.persist(&kept).unwrap();
    let output = [output.stdout, output.stderr].concat();
    Err(format!(
        "{}seed {seed} failed; see {}",
        String::from_utf8_lossy(&output),
        kept.display()
    ))
}

fn run_in_this_process(seed: u64, log_file: &Path) {
    entropy::seed(seed);
    let log = Log::default();
    let (sender, finished) = channel();

    let recorder = log.clone();
    std::thread::spawn(move || {
        let simulation = async || timeout(VIRTUAL_TIME_MAX, simulate(seed)).await;
        let simulated = recorder.record(|| simulate_with(simulation));
        sender.send(simulated.is_ok())
    });

    let (mut progressed_at, mut computed) = (Instant::now(), cpu_time());
    let outcome = loop {
        if cpu_time() >= computed + PROGRESS_MIN {
            (progressed_at, computed) = (Instant::now(), cpu_time());
        }
        let may_go_on = computed < CPU_TIME_MAX && progressed_at.elapsed() < PROGRESS_INTERVAL;
        match finished.recv_timeout(CHECK_INTERVAL) {
            Err(RecvTimeoutError::Timeout) if may_go_on => {}
            outcome => break outcome,
        }
    };
    log.save(log_file);
    match outcome {
        Ok(has_ended) => assert!(has_ended, "something waits forever"),
        Err(RecvTimeoutError::Timeout) => panic!("something runs forever"),
        Err(RecvTimeoutError::Disconnected) => panic!("the simulation has failed"),
    }
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap()
}

/// The number in an environment variable.
fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}
