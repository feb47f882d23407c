//! The state that the leader asks for stays on all managers, so that each can continue the transfer of its view.
use minicloud_core::state::Role;
use minicloud_node_consensus::replicated::ReplicatedState;

use crate::harness::{Folders, Node, create_volume, has_volume, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_kept_state_outlasts_later_ones_on_every_manager() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let token = first.token(Role::Manager).await;
    let second = Node::join(folders.path("second"), token, &[first.address()]).await;

    let leader = first.cluster();
    let kept = leader.propose(create_volume(1)).await.unwrap().index;
    ReplicatedState::keep_state(&leader, kept);
    let later = leader.propose(create_volume(2)).await.unwrap().index;
    for number in 3..=200 {
        leader.propose(create_volume(number)).await.unwrap();
    }

    for manager in [leader, second.cluster()] {
        wait_for("all entries", async || has_volume(&manager.state(), 200)).await;
        let nearest = |index| {
            ReplicatedState::recent_state(&manager, index)
                .unwrap()
                .index
        };
        assert_eq!(nearest(kept), kept);
        assert!(nearest(later) > later);
    }
    second.stop().await;
    first.stop().await;
}
