//! The data of volumes on real nodes: snapshots, files, verification and the continuous backup.
mod backup;
mod bucket_faults;
mod files;
mod snapshots;
mod verify;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::run::copies::client::LineClient;
use crate::support::programs::output;
use crate::support::{Node, quote, wait_for, wait_until};

/// The size of a file between the two counters, which makes a copy take some time.
const LARGE_BYTES: u64 = 32 << 20;

/// The folder of a volume on the node that leads it.
fn folder(manager: &Node, node: &Node, volume: &str) -> PathBuf {
    let id = manager.ok(&format!("volume inspect --format json {volume}"));
    let id: serde_json::Value = serde_json::from_str(&id).unwrap();
    let id = id.get(0).unwrap_or(&id)["id"].as_str().unwrap();
    node.data_dir.join("volumes").join(id)
}

fn read(manager: &Node, path: &str) -> String {
    let copy = manager.data_dir.with_extension("copy");
    manager.ok(&format!("volume cp {path} {}", quote(&copy)));
    std::fs::read_to_string(copy).unwrap()
}

/// Runs a shell command line, in which `minicloud` uses this node. Returns its output.
pub(crate) fn shell(node: &Node, line: &str) -> String {
    let (program, data) = (quote(&node.program), quote(&node.data_dir));
    let folder = quote(node.data_dir.parent().unwrap());
    let script = format!(
        "set -eo pipefail; cd {folder}; minicloud() {{ {program} --data-dir {data} \"$@\"; }}; {line}"
    );
    output(&format!("bash -c {}", quote(script)))
}

/// Lets the guest `test-files` append to the file `a` and then to `z`, until the work is done.
fn while_counting<T>(node: &Node, work: impl FnOnce(&AtomicU64) -> T) -> T {
    let mut client = wait_for("the task answers", || {
        let mut client = LineClient::connect(node).ok()?;
        client
            .ask(&format!("write /data/m 0 {LARGE_BYTES} 1"))
            .ok()?;
        Some(client)
    });

    let (count, is_done) = (AtomicU64::new(0), AtomicBool::new(false));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let next = count.load(Ordering::Relaxed);
                for file in ["a", "z"] {
                    assert_eq!(
                        client
                            .ask(&format!("write /data/{file} {next} 1 1"))
                            .unwrap(),
                        "ok"
                    );
                }
                count.store(next + 1, Ordering::Relaxed);
            }
        });
        let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            wait_until("the task counts", || count.load(Ordering::Relaxed) > 0);
            work(&count)
        }));
        is_done.store(true, Ordering::Relaxed);
        result.unwrap()
    })
}

/// Checks the lengths of `a` and `z`, which belong to an instant after the count was `before`.
#[track_caller]
fn check_counters(lengths: &str, before: u64) {
    let lengths = Vec::from_iter(
        lengths
            .split_whitespace()
            .map(|text| text.parse::<u64>().unwrap()),
    );
    let is_instant = matches!(lengths[..], [a, z] if z >= before && (a == z || a == z + 1));
    assert!(is_instant, "{lengths:?} after {before}");
}

fn counters(manager: &Node, volume: &str) -> String {
    manager.ok(&format!(
        "volume files --format {{{{.Size}}}} -f name=a -f name=z {volume}"
    ))
}
