//! Tests that this version reads the files of earlier versions completely.
//!
//! Each folder contains the files that one version has written. The files of a released version
//! never change. If this version reads a record differently, the clusters of users lose it.
//!
//! If the version in development stores something new, it gets a module and a folder of its own.
//! `write_the_files` writes that folder, and refuses that of a release.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod killed;
mod v0_1;
mod v0_2;
mod v0_3;
mod v0_4;
mod v0_5;

use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};

use minicloud_backup::archive::Part;
use minicloud_core::command::{Change, Command};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{Availability, ClusterState, Role, Row};
use minicloud_core::version::ClusterVersion;
use minicloud_node::backup::{self, Contents};
use minicloud_node::node::data_dir::{DataDir, DataDirError};
use minicloud_node::node::member::{self, Member};
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap::ClusterOptions;
use minicloud_node_consensus::raft::log;
use minicloud_node_consensus::raft::log::LogStore;
use minicloud_node_consensus::raft::machine::{Machine, SnapshotState};
use minicloud_node_consensus::raft::{Entry, LogId, SnapshotMeta, StoredMembership, Vote, machine};
use minicloud_node_consensus::token::{Secret, Token};
use minicloud_node_transport::frame;
use openraft::EntryPayload;
use openraft::RaftLogReader;
use openraft::storage::{RaftLogStorage, RaftStateMachine};

/// The files of one version, and their content.
struct Version {
    folder: PathBuf,
    commands: Vec<Command>,
    rows: Vec<Row>,
    /// Backups exist since version 0.3.
    backup: Option<fn(ClusterState) -> Contents>,
}

/// Returns the versions. The oldest one comes first.
fn versions() -> [Version; 5] {
    let folder = |name: &str| {
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/golden")
            .join(name)
    };
    [
        Version {
            folder: folder("v0.1"),
            commands: v0_1::commands(),
            rows: v0_1::rows(),
            backup: None,
        },
        Version {
            folder: folder("v0.2"),
            commands: v0_2::commands(),
            rows: v0_2::rows(),
            backup: None,
        },
        Version {
            folder: folder("v0.3"),
            commands: v0_3::commands(),
            rows: v0_3::rows(),
            backup: Some(v0_3::backup),
        },
        Version {
            folder: folder("v0.4"),
            commands: v0_4::commands(),
            rows: v0_4::rows(),
            backup: Some(v0_4::backup),
        },
        Version {
            folder: folder("v0.5"),
            commands: v0_5::commands(),
            rows: v0_5::rows(),
            backup: Some(v0_5::backup),
        },
    ]
}

impl Version {
    /// Copies the files, because opening them can change them.
    fn copy_to(&self, folder: &Path) {
        for file in [log::FILE, machine::FILE] {
            std::fs::copy(self.folder.join(file), folder.join(file)).unwrap();
        }
    }

    fn entries(&self) -> Vec<Entry> {
        v0_1::entries(self.commands.clone())
    }

    /// Returns the position of the last entry that the state contains. The log has one more entry.
    fn applied(&self) -> LogId {
        v0_1::log_id(self.entries().len() as u64 - 2)
    }

    fn state(&self) -> ClusterState {
        let mut state = ClusterState::default();
        for row in &self.rows {
            state.put_row(row.clone());
        }
        state.set_index(Index(self.applied().index()));
        state
    }

    fn meta(&self) -> SnapshotMeta {
        let first = self.entries().remove(0);
        let EntryPayload::Membership(membership) = first.payload else {
            panic!("the first entry is the membership")
        };
        SnapshotMeta {
            last_log_id: Some(self.applied()),
            last_membership: StoredMembership::new(Some(v0_1::log_id(0)), membership),
        }
    }
}

fn vote() -> Vote {
    Vote::new_committed(2, v0_1::FIRST_NODE)
}

#[tokio::test]
async fn every_entry_of_the_log_is_read() {
    for version in versions() {
        let folder = tempfile::tempdir().unwrap();
        version.copy_to(folder.path());
        let mut log = LogStore::open(&Env::real(), folder.path()).unwrap();
        let read = log.try_get_log_entries(..).await.unwrap();

        let written = version.entries().split_off(v0_1::PURGED as usize + 1);
        for (read, written) in read.iter().zip(&written) {
            assert_eq!(read, written);
        }
        assert_eq!(read.len(), written.len());

        let state = log.get_log_state().await.unwrap();
        assert_eq!(state.last_purged_log_id, Some(v0_1::log_id(v0_1::PURGED)));
        assert_eq!(log.read_vote().await.unwrap(), Some(vote()));
        assert_eq!(log.read_committed().await.unwrap(), Some(version.applied()));
    }
}

#[tokio::test]
async fn every_row_of_the_state_is_read() {
    for version in versions() {
        let folder = tempfile::tempdir().unwrap();
        version.copy_to(folder.path());
        let mut machine = Machine::open(&Env::real(), folder.path()).unwrap();
        let read = machine.state();
        for written in &version.rows {
            assert_eq!(read.row(written.key()).as_ref(), Some(written));
        }
        assert_eq!(read.rows().count(), version.rows.len());
        assert_eq!(read, version.state());

        let meta = version.meta();
        assert_eq!(
            machine.applied_state().await.unwrap(),
            (meta.last_log_id, meta.last_membership)
        );
    }
}

/// The identity of the node is new, because certificates expire.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_starts_from_the_files() {
    for version in versions() {
        a_node_starts_from(&version).await;
    }
}

async fn a_node_starts_from(version: &Version) {
    let folder = tempfile::tempdir().unwrap();
    let env = Env::real();
    let dir = DataDir::lock(folder.path()).unwrap();
    let socket = member::listen("127.0.0.1:0".parse().unwrap()).unwrap();
    let options = ClusterOptions {
        hostname: "first".into(),
        availability: Availability::Active,
        address: "127.0.0.1:0".parse().unwrap(),
        address_pool: "10.0.0.0/8".parse().unwrap(),
    };
    member::create_cluster(&env, &dir, socket.local_addr().unwrap(), options).unwrap();
    version.copy_to(&dir.raft().unwrap());

    let member = Member::open(&env, dir, socket).await.unwrap();
    let cluster = member.cluster.get().unwrap();

    // A cluster that awaits its upgrade accepts this command.
    let nodes = Default::default();
    let applied = cluster
        .propose(Command::SetNodeStatus { nodes })
        .await
        .unwrap();
    assert!(
        applied.index.0 > version.entries().len() as u64,
        "{applied:?}"
    );

    let state = cluster.read().await.unwrap();
    assert!(
        state.volumes.contains_key(&v0_1::LAST_VOLUME),
        "the last entry of the log was applied"
    );
    for written in &version.rows {
        assert_eq!(state.row(written.key()).as_ref(), Some(written));
    }
    member.shutdown().await;
}

#[test]
fn the_small_files_and_tokens_are_read() {
    for version in versions() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::copy(
            version.folder.join("node.json"),
            folder.path().join("node.json"),
        )
        .unwrap();
        let dir = DataDir::lock(folder.path()).unwrap();
        assert_eq!(dir.node().unwrap(), v0_1::node_file());
        assert!(matches!(
            dir.must_be_empty(),
            Err(DataDirError::Occupied {
                node: NodeId(1),
                ..
            })
        ));

        // The secrets of join tokens are derived from the key of the cluster. If this changed, all
        // tokens that were printed before would be invalid.
        let secret = Secret::derive("the authority's key", Role::Worker, 2);
        assert_eq!(
            *secret.to_hex(),
            std::fs::read_to_string(version.folder.join("worker-secret.txt"))
                .unwrap()
                .trim()
        );
    }

    let token: Token = v0_1::TOKEN.parse().unwrap();
    assert_eq!(
        (token.to_string().as_str(), token.authority),
        (v0_1::TOKEN, [0xab; 32])
    );
}

#[test]
fn every_row_of_a_backup_is_read() {
    for version in versions() {
        if let Some(backup) = version.backup {
            read_backup(&version, backup(version.state()));
        }
    }
}

fn read_backup(version: &Version, written: Contents) {
    let file = std::fs::File::open(version.folder.join(v0_3::BACKUP)).unwrap();

    let (mut rows, mut key) = (Vec::new(), Vec::new());
    let summary = minicloud_backup::archive::read(Box::new(file), |_, part, content| {
        match part {
            Part::State => content.read_to_end(&mut rows)?,
            Part::SealKey => content.read_to_end(&mut key)?,
            Part::Images | Part::Volume(_) => 0,
        };
        Ok(())
    });
    assert_eq!(summary.unwrap(), written.summary);
    assert_eq!(key, written.seal_key.unwrap().bytes());

    let mut read = ClusterState::default();
    let mut rows = &rows[..];
    while let Some(row) = frame::take::<Row>(&mut rows).unwrap() {
        read.put_row(row);
    }
    read.set_index(version.state().index);
    assert_eq!(read, version.state());
}

/// Checks that the files of each version contain every command, change and row that the version
/// has. The numbers in the test are the numbers of commands, changes and rows of each version.
#[test]
fn every_command_change_and_row_is_tested() {
    for (version, [commands, changes, rows]) in versions().iter().zip([
        [18, 13, 7],
        [23, 14, 8],
        [30, 15, 10],
        [36, 18, 13],
        [36, 18, 18],
    ]) {
        let has: BTreeSet<usize> = version.commands.iter().map(number_of_command).collect();
        assert!(has.into_iter().eq(0..commands), "commands");

        let plans = version.commands.iter().filter_map(|command| match command {
            Command::ApplyPlan { changes } => Some(changes),
            _ => None,
        });
        let has: BTreeSet<usize> = plans.flatten().map(number_of_change).collect();
        assert!(has.into_iter().eq(0..changes), "changes");

        let has: BTreeSet<usize> = version.rows.iter().map(number_of_row).collect();
        assert!(has.into_iter().eq(0..rows), "rows");
    }

    let states = v0_1::task_states();
    assert!(states.is_sorted() && states.len() == 14, "{states:?}");
}

/// Returns the number of a command. Commands are numbered in the order of the versions that added
/// them, so a new command gets the next free number.
fn number_of_command(command: &Command) -> usize {
    match command {
        Command::CreateCluster(_) => 0,
        Command::RotateJoinSecret { .. } => 1,
        Command::AddNode { .. } => 2,
        Command::UpdateNode { .. } => 3,
        Command::DescribeNode { .. } => 4,
        Command::SetNodeStatus { .. } => 5,
        Command::RemoveNode { .. } => 6,
        Command::CreateNetwork { .. } => 7,
        Command::RemoveNetwork { .. } => 8,
        Command::CreateVolume { .. } => 9,
        Command::RemoveVolume { .. } => 10,
        Command::CreateService { .. } => 11,
        Command::UpdateService { .. } => 12,
        Command::ScaleServices { .. } => 13,
        Command::RemoveService { .. } => 14,
        Command::ReportStatus { .. } => 15,
        Command::ApplyPlan { .. } => 16,
        Command::ForgetVolumes { .. } => 17,
        Command::RollbackService { .. } => 18,
        Command::SetSealKey { .. } => 19,
        Command::CreateFile { .. } => 20,
        Command::LabelFile { .. } => 21,
        Command::RemoveFile { .. } => 22,
        Command::RaiseClusterVersion { .. } => 23,
        Command::ForceNewCluster { .. } => 24,
        Command::RestoreCluster(_) => 25,
        Command::UpdateEgress(_) => 26,
        Command::SetPublicAddresses { .. } => 27,
        Command::UpdateHttps(_) => 28,
        Command::ChangeCertificate(_) => 29,
        Command::UpdateRouteClients(_) => 30,
        Command::ChangeCopies(_) => 31,
        Command::ChangeAccess(_) => 32,
        Command::SetUpgrade(_) => 33,
        Command::ChangeMonitoring(_) => 34,
        Command::Automate(_) => 35,
    }
}

fn number_of_change(change: &Change) -> usize {
    match change {
        Change::SetSubnet { .. } => 0,
        Change::SetEndpoint { .. } => 1,
        Change::CreateTask(_) => 2,
        Change::SetAddresses { .. } => 3,
        Change::AssignTask { .. } => 4,
        Change::SetDesired { .. } => 5,
        Change::SetObserved { .. } => 6,
        Change::SetWaiting { .. } => 7,
        Change::RemoveTask { .. } => 8,
        Change::RemoveService { .. } => 9,
        Change::BindVolume { .. } => 10,
        Change::CreateVolume { .. } => 11,
        Change::SetUpdate { .. } => 12,
        Change::UndoUpdate { .. } => 13,
        Change::RemoveEgressNetwork => 14,
        Change::ChangeCopySet(_) => 15,
        Change::ChangeRuns(_) => 16,
        Change::SetDestination { .. } => 17,
    }
}

fn number_of_row(row: &Row) -> usize {
    match row {
        Row::Cluster(_) => 0,
        Row::Node(_) => 1,
        Row::Service(_) => 2,
        Row::Task(_) => 3,
        Row::Network(_) => 4,
        Row::Volume(_) => 5,
        Row::Answer(_) => 6,
        Row::File(_) => 7,
        Row::Template(_) => 8,
        Row::Certificate(_) => 9,
        Row::User(_) => 10,
        Row::Audit(_) => 11,
        Row::Session(_) => 12,
        Row::Deployment(_) => 13,
        Row::Ownership(_) => 14,
        Row::Preview(_) => 15,
        Row::PreviewSettings(_) => 16,
        Row::Sso(_) => 17,
    }
}

/// Writes the files of the version in development: `cargo test --test golden -- --ignored write`.
#[tokio::test]
#[ignore = "writes the golden files of a new version into the source tree"]
async fn write_the_files() {
    let env = Env::real();
    let [.., version] = versions();
    let folder = &version.folder;
    let program = env!("CARGO_PKG_VERSION");
    assert!(
        program.ends_with(".0-dev") && folder.ends_with(format!("v{}", ClusterVersion::CURRENT)),
        "{program} must not write {}; the files of a released version are never written again",
        folder.display()
    );
    if folder.exists() {
        std::fs::remove_dir_all(folder).unwrap();
    }
    std::fs::create_dir_all(folder).unwrap();

    log::create(&env, folder, &version.entries()).unwrap();
    let mut log = LogStore::open(&env, folder).unwrap();
    log.save_vote(&vote()).await.unwrap();
    log.save_committed(Some(version.applied())).await.unwrap();

    // A purge is written to disk at once, together with all operations that were queued before.
    log.purge(v0_1::log_id(v0_1::PURGED)).await.unwrap();

    let mut machine = Machine::open(&env, folder).unwrap();
    machine
        .install_snapshot(&version.meta(), SnapshotState(version.state()))
        .await
        .unwrap();
    drop((log, machine));
    // The reserve only keeps space on the disk of a real manager.
    std::fs::remove_file(folder.join("reserve")).unwrap();

    std::fs::write(
        folder.join("node.json"),
        serde_json::to_vec_pretty(&v0_1::node_file()).unwrap(),
    )
    .unwrap();
    let secret = Secret::derive("the authority's key", Role::Worker, 2);
    std::fs::write(
        folder.join("worker-secret.txt"),
        format!("{}\n", *secret.to_hex()),
    )
    .unwrap();

    for file in [log::FILE, machine::FILE] {
        compact(&folder.join(file));
    }

    let backup = std::fs::File::create(folder.join(v0_3::BACKUP)).unwrap();
    backup::write(version.backup.unwrap()(version.state()), backup).unwrap();
}

/// Shrinks a database to the size that it needs, as soon as its writer has closed it.
fn compact(path: &Path) {
    let end = std::time::Instant::now() + std::time::Duration::from_secs(30);
    let mut database = loop {
        match redb::Database::open(path) {
            Ok(database) => break database,
            Err(error) => assert!(std::time::Instant::now() < end, "{error}"),
        }
        std::thread::yield_now();
    };
    while database.compact().unwrap() {}
}
