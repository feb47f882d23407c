//! Tasks that make their node keep data for them. Their memory limit is 64 MiB.
use super::{Target, peak_memory_kib};

/// The most that an attack may add to the memory of its node. Without limits, each adds 400 MiB or more.
const GROWTH_KIB_MAX: u64 = 200 << 10;

/// Runs an attack, checks the node, and returns the log or the error of the task.
fn outcome_of(attack: &str) -> String {
    let target = Target::new();
    let before_kib = peak_memory_kib(target.node());
    let outcome = target.attack("attack", attack);

    let growth_kib = peak_memory_kib(target.node()) - before_kib;
    assert!(growth_kib < GROWTH_KIB_MAX, "{growth_kib} KiB: {outcome}");
    target.assert_unharmed();
    outcome
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn http_headers_count_against_the_memory_limit() {
    let error = outcome_of("fields 8000");
    assert!(error.contains("its memory limit of 64 MiB"), "{error}");
}

#[test]
#[ignore = "keeps a core busy; cargo xtask test --full runs it"]
fn unread_datagrams_are_dropped_before_they_reach_the_memory_limit() {
    let log = outcome_of("datagrams 2000 3");
    assert!(log.contains("filled 2000 sockets"), "{log}");
}

#[test]
fn the_buffers_of_files_count_against_the_memory_limit() {
    let error = outcome_of("read-ahead 16000");
    assert!(error.contains("its memory limit of 64 MiB"), "{error}");
}
