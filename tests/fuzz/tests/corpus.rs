//! Runs each fuzz target with the files of its corpus.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::path::Path;
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_fuzz::targets;

/// A panic in a task of a node does not reach the test, so a hook records it.
static HAS_PANICKED: AtomicBool = AtomicBool::new(false);

fn replay(name: &str, target: fn(&[u8])) {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let report = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            HAS_PANICKED.store(true, Ordering::Relaxed);
            report(panic);
        }));
    });

    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus");
    let entries = std::fs::read_dir(corpus.join(name)).unwrap();
    let mut files: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert!(!files.is_empty(), "the corpus of {name} is empty");

    for file in files {
        eprintln!("{}", file.display());
        target(&std::fs::read(&file).unwrap());
        assert!(!HAS_PANICKED.load(Ordering::Relaxed), "a thread panicked");
    }
}

#[test]
fn the_corpus_of_components_has_no_finding() {
    replay("components", targets::components::run);
}

#[test]
fn the_corpus_of_compose_has_no_finding() {
    replay("compose", targets::compose::run);
}

#[test]
fn the_corpus_of_frames_has_no_finding() {
    replay("frames", targets::frames::run);
}

#[test]
fn the_corpus_of_http_has_no_finding() {
    replay("http", targets::http::run);
}

#[test]
fn the_corpus_of_join_has_no_finding() {
    replay("join", targets::join::run);
}

#[test]
fn the_corpus_of_manifests_has_no_finding() {
    replay("manifests", targets::manifests::run);
}

#[test]
fn the_corpus_of_resp_has_no_finding() {
    replay("resp", targets::resp::run);
}
