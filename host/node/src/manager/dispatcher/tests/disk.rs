//! What the state says about the disk of a node.
use minicloud_core::spec::DiskProblem;
use minicloud_core::version::ClusterVersion;

use super::*;
use crate::limits::DISK_PROBE_INTERVAL;

#[tokio::test(start_paused = true)]
async fn a_problem_is_recorded_once_all_managers_can_store_it() {
    let fixture = Fixture::new();
    let (node, problem) = (fixture.nodes[1], Some(DiskProblem::Failed));
    let dispatcher = fixture.dispatcher.clone();
    tokio::spawn(async move { dispatcher.record_disk(node, problem).await });
    assert_eq!(recorded_later(&fixture).await, None);

    upgrade(&fixture);
    assert_eq!(recorded_later(&fixture).await, problem);
}

#[tokio::test(start_paused = true)]
async fn a_late_proposal_of_an_earlier_session_is_corrected() {
    let fixture = Fixture::new();
    upgrade(&fixture);
    let mut session = fixture.connect(1).await;
    session.next_view().await;

    let late = Command::DescribeNode {
        node: fixture.nodes[1],
        hostname: "host-2".into(),
        address: address(2),
        description: NodeDescription {
            disk_problem: Some(DiskProblem::Hanging),
            ..NodeDescription::default()
        },
    };
    fixture.cluster.apply(late).unwrap();
    assert_eq!(recorded_later(&fixture).await, None);
}

fn upgrade(fixture: &Fixture) {
    let version = ClusterVersion::PREVIOUS;
    fixture
        .cluster
        .apply(Command::RaiseClusterVersion { version })
        .unwrap();
}

async fn recorded_later(fixture: &Fixture) -> Option<DiskProblem> {
    tokio::time::sleep(DISK_PROBE_INTERVAL * 2).await;
    fixture.cluster.state().nodes[&fixture.nodes[1]]
        .description
        .disk_problem
}
