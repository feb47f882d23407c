//! A change confirms the read on which it is based, but only in the term of that read, and only with a majority.
use minicloud_core::state::Role;
use minicloud_node_consensus::cluster::Unconfirmed;

use crate::harness::{Folders, Node, create_volume, has_volume, wait_for};

async fn two_managers(folders: &Folders) -> (Node, Node) {
    let first = Node::create_cluster(folders.path("first")).await;
    let token = first.token(Role::Manager).await;
    let second = Node::join(folders.path("second"), token, &[first.address()]).await;
    (first, second)
}

async fn make_leader(node: &Node) {
    wait_for("the node leads", async || {
        if !node.leads() {
            let _ = node.cluster().transfer_leadership().await;
        }
        node.leads()
    })
    .await;
}

/// A busy machine can delay the heartbeats that such a read needs.
async fn read_as_leader(node: &Node) -> Unconfirmed {
    let mut read = None;
    wait_for("an unconfirmed read", async || {
        make_leader(node).await;
        read = node.cluster().read_unconfirmed().await;
        read.is_some()
    })
    .await;
    read.unwrap().1
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_outdated_read_changes_nothing_even_if_its_node_leads_again() {
    let folders = Folders::new();
    let (first, second) = two_managers(&folders).await;
    let outdated = read_as_leader(&first).await;

    make_leader(&second).await;
    second.cluster().propose(create_volume(1)).await.unwrap();
    make_leader(&first).await;

    let cluster = first.cluster();
    let applied = cluster.propose_confirming(outdated, create_volume(2)).await;
    assert!(matches!(applied, Ok(None)), "{applied:?}");

    wait_for("a current read is confirmed", async || {
        let current = read_as_leader(&first).await;
        let applied = cluster.propose_confirming(current, create_volume(3)).await;
        applied.unwrap().is_some()
    })
    .await;
    let state = cluster.read().await.unwrap();
    let exists = [1, 2, 3].map(|number| has_volume(&state, number));
    assert_eq!(exists, [true, false, true]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_without_a_majority_confirms_no_read() {
    let folders = Folders::new();
    let (first, second) = two_managers(&folders).await;
    let read = read_as_leader(&first).await;
    second.crash().await;

    let cluster = first.cluster();
    let applied = cluster.propose_confirming(read, create_volume(1)).await;
    assert!(!matches!(applied, Ok(Some(_))), "{applied:?}");
    assert!(!has_volume(&cluster.state(), 1));

    wait_for("the leader doubts its state", async || {
        cluster.read_unconfirmed().await.is_none()
    })
    .await;
}
