//! Tests that a manager sends private keys only to nodes that answer for routes.
use minicloud_core::certificate::Source;
use minicloud_core::command::Command;
use minicloud_core::spec::HttpsChange;
use minicloud_core::state::Role;
use minicloud_node::manager::certificates::CertificateStore;
use minicloud_node::manager::certificates::delivery::{Answer, Request};
use minicloud_node_base::env::Env;
use minicloud_node_transport::{StreamKind, frame};

use crate::harness::{Folders, Node};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_selected_node_gets_keys_and_never_that_of_the_authority() {
    let folders = Folders::new();
    let manager = Node::create_cluster(folders.path("manager")).await;
    let token = manager.token(Role::Worker).await;
    let worker = Node::join(folders.path("worker"), token, &[manager.address()]).await;

    let store = CertificateStore {
        cluster: manager.cluster(),
        peers: manager.member.peers.clone(),
        keys: manager.member.seal_keys.clone(),
        clock: Env::real().clock,
        random: Env::real().random,
    };
    let mut own = store.new_row(Source::Own, "own");
    own.issued = store.authority().await.unwrap().issued;
    own.issued.as_mut().unwrap().key = store.seal(b"key").await.unwrap();
    store.save(&mut own).await.unwrap();

    let ask = async |index| -> Answer {
        let peers = &worker.member.peers;
        let mut stream = peers
            .open(manager.id(), StreamKind::Certificate)
            .await
            .unwrap();
        let request = Request {
            index,
            known: [].into(),
        };
        frame::ask(&mut stream, &request).await.unwrap()
    };
    let delivery = ask(own.version).await.unwrap();
    assert!(
        delivery
            .added
            .iter()
            .map(|entry| entry.source)
            .eq([Source::Own])
    );

    let change = HttpsChange {
        nodes: Some(vec!["node.role==manager".parse().unwrap()]),
        ..HttpsChange::default()
    };
    let applied = store
        .cluster
        .propose(Command::UpdateHttps(change))
        .await
        .unwrap();
    assert_eq!(
        ask(applied.index).await.err().unwrap(),
        "this node does not answer for routes"
    );
}
