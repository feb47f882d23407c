//! Programs that were written against a release, and that must work with every later version.
//!
//! The folder of a release is never edited. If one of its programs fails, fix minicloud. The
//! end-to-end test `released` runs the scripts, and `frozen` in `host/xtask` detects edits.
mod v0_2;
mod v0_3;
mod v0_4;

/// The way to start a node has changed after 0.2, so this client gets a node of the newer program.
#[tokio::test]
async fn the_client_of_version_0_2_runs_a_service() {
    let node = v0_3::node::Embedded::start().await;
    v0_2::client::run_a_service(node.data_dir()).await;
    node.stop().await;
}
