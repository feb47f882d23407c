//! Kills a manager with SIGKILL in the middle of writes, several times. Neither the log nor the
//! state may lose an acknowledged write. The tests also cut and overwrite the files. Opening them
//! must then either return the complete content or an error that names the file.
use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use minicloud_core::state::ClusterState;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::raft::log::LogStore;
use minicloud_node_consensus::raft::machine::Machine;
use tokio::task::JoinSet;

use crate::harness::{Folders, Node, create_volume, has_volume};

/// Set for the process that writes until it is killed. The value is the number of its first write
/// and its folder, separated by a colon.
const HELPER: &str = "MINICLOUD_TEST_WRITER";
const WRITERS: u64 = 16;
const ROUNDS: u64 = 4;
/// The number of acknowledged writes after which each round kills the process. The numbers differ,
/// so that the process is also killed during checkpoints and snapshots.
const KILL_AFTER: [usize; ROUNDS as usize] = [1, 150, 700, 3_000];

/// This is not a test. The test binary runs it in the process that is killed.
#[test]
fn helper_writes_until_it_is_killed() {
    let Ok(order) = std::env::var(HELPER) else {
        return;
    };

    let (first, folder) = order.split_once(':').unwrap();
    let first: u64 = first.parse().unwrap();

    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let folder = Path::new(folder);
        let node = if folder.join("node.json").exists() {
            Node::open(folder.to_owned()).await
        } else {
            Node::create_cluster(folder.to_owned()).await
        };

        let mut writers = JoinSet::new();
        for writer in 0..WRITERS {
            let cluster = node.cluster().clone();
            writers.spawn(async move {
                for number in (first + writer..).step_by(WRITERS as usize) {
                    cluster.propose(create_volume(number)).await.unwrap();
                    let mut out = std::io::stdout().lock();
                    writeln!(out, "\nacknowledged {number}")
                        .and_then(|()| out.flush())
                        .unwrap();
                }
            });
        }
        writers.join_next().await.unwrap().unwrap();
    });
}

/// Starts a process that writes, and kills it after this many acknowledged writes. Returns the
/// numbers of all acknowledged writes.
fn write_and_kill(folder: &Path, first: u64, kill_after: usize) -> BTreeSet<u64> {
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args([
            "--exact",
            "crash::helper_writes_until_it_is_killed",
            "--nocapture",
        ])
        .env(HELPER, format!("{first}:{}", folder.display()))
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();

    let lines = BufReader::new(child.stdout.take().unwrap())
        .lines()
        .map_while(Result::ok);

    let mut acknowledged = BTreeSet::new();
    for line in lines {
        if let Some(number) = line.strip_prefix("acknowledged ") {
            acknowledged.insert(number.parse().unwrap());
        }
        if acknowledged.len() == kill_after {
            // This sends SIGKILL. The loop continues, to read what is already in the pipe.
            child.kill().unwrap();
        }
    }

    child.wait().unwrap();
    assert!(
        acknowledged.len() >= kill_after,
        "the writer stopped by itself"
    );
    acknowledged
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_writes_survive_kill_9() {
    let folders = Folders::new();
    let folder = folders.path("node");
    let mut acknowledged = BTreeSet::new();
    for (round, kill_after) in (0..ROUNDS).zip(KILL_AFTER) {
        let writer_folder = folder.clone();
        let first = round * 1_000_000 + 1;
        let written =
            tokio::task::spawn_blocking(move || write_and_kill(&writer_folder, first, kill_after))
                .await
                .unwrap();
        acknowledged.extend(written);
        assert_nothing_lost(&folder, &acknowledged).await;
    }
}

async fn assert_nothing_lost(folder: &Path, acknowledged: &BTreeSet<u64>) {
    let on_disk = Machine::open(&Env::real(), &folder.join("raft"))
        .unwrap()
        .state();
    let node = Node::open(folder.to_owned()).await;
    let state = node.cluster().read().await.unwrap();

    let lost: Vec<_> = acknowledged
        .iter()
        .filter(|number| !has_volume(&state, **number))
        .collect();
    assert_eq!(
        lost,
        Vec::<&u64>::new(),
        "lost writes; the last checkpoint was at index {}",
        on_disk.index
    );
    assert!(on_disk.index <= state.index);
    node.stop().await;
}

/// Returns the files of a node that was stopped, and its state.
async fn written() -> (Folders, ClusterState) {
    let folders = Folders::new();
    let node = Node::create_cluster(folders.path("node")).await;
    for number in 1..200 {
        node.cluster().propose(create_volume(number)).await.unwrap();
    }
    let state = node.cluster().state();
    node.stop().await;
    (folders, state)
}

/// Opens a copy of the log and the state, in which the file `name` has this content.
fn open_copy(source: &Path, name: &str, content: &[u8]) -> Result<ClusterState, String> {
    let copy = tempfile::tempdir().unwrap();
    for file in ["raft-log.redb", "raft-log.journal", "state.redb"] {
        fs::copy(source.join(file), copy.path().join(file)).unwrap();
    }
    fs::write(copy.path().join(name), content).unwrap();

    let env = Env::real();
    LogStore::open(&env, copy.path()).map_err(|error| error.to_string())?;
    Machine::open(&env, copy.path())
        .map(|machine| machine.state())
        .map_err(|error| error.to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_error_names_a_damaged_file() {
    let (folders, state) = written().await;
    let raft = folders.path("node").join("raft");
    for name in ["raft-log.redb", "state.redb"] {
        let whole = fs::read(raft.join(name)).unwrap();
        assert_eq!(
            open_copy(&raft, name, &whole).unwrap(),
            state,
            "an exact copy can be opened"
        );

        for cut in [1, 100, 4_096, whole.len() / 2, whole.len() - 1] {
            let error = open_copy(&raft, name, &whole[..cut]).expect_err("a cut file is detected");
            assert!(
                error.contains(name) && error.contains("join this node again"),
                "{name} cut to {cut} bytes: {error}"
            );
        }

        let error = open_copy(&raft, name, &vec![0x5a; whole.len()])
            .expect_err("an overwritten file is detected");
        assert!(error.contains(name), "{error}");
    }
}
