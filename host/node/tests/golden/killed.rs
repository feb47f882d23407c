//! The files of a manager of version 0.5.0 that was killed, so that its latest entries are only in the journal.
//!
//! It had deployed the stack `shop` twice, and then its preview `pr-1`. Their service `web` has the variable `EDITION`,
//! with the values 1 to 3.
use std::fs;
use std::path::Path;

use minicloud_core::state::ClusterState;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::raft::log::LogStore;
use minicloud_node_consensus::raft::machine::Machine;
use openraft::RaftLogReader;
use openraft::storage::RaftStateMachine;

async fn replay(folder: &Path) -> ClusterState {
    let mut log = LogStore::open(&Env::real(), folder).unwrap();
    let mut machine = Machine::open(&Env::real(), folder).unwrap();
    let (applied, _) = machine.applied_state().await.unwrap();
    let first = applied.map_or(0, |id| id.index() + 1);

    let entries = log.try_get_log_entries(first..).await.unwrap();
    let entries = entries.into_iter().map(|entry| Ok((entry, None)));
    machine.apply(futures::stream::iter(entries)).await.unwrap();
    machine.state()
}

#[tokio::test]
async fn the_journal_has_the_deployments_and_the_preview() {
    let folder = tempfile::tempdir().unwrap();
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/v0.5-killed");
    for file in ["raft-log.journal", "raft-log.redb", "state.redb"] {
        fs::copy(stored.join(file), folder.path().join(file)).unwrap();
    }
    let state = replay(folder.path()).await;

    let of_shop = state.deployments().filter(|it| it.stack == "shop");
    let mut numbers = Vec::from_iter(of_shop.map(|it| it.number));
    numbers.sort_unstable();
    assert_eq!(numbers, [1, 2]);
    let previews = Vec::from_iter(state.previews().map(|it| (&*it.origin, &*it.name)));
    assert_eq!(previews, [("shop", "pr-1")]);

    for (service, edition) in [("shop_web", "2"), ("shop-pr-1_web", "3")] {
        let spec = &state.find_service(service).unwrap().spec;
        assert_eq!(spec.task.env["EDITION"], edition);
    }
}
