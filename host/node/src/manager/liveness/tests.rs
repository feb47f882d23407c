use super::*;

const A: NodeId = NodeId(1);
const B: NodeId = NodeId(2);

fn at(start: Instant, ms: u64) -> Instant {
    start + Duration::from_millis(ms)
}

/// Assesses the nodes as often as the leader does, from `from` to `to` in milliseconds. Returns
/// the last assessment.
fn look(
    liveness: &mut Liveness,
    nodes: &[(NodeId, NodeStatus)],
    start: Instant,
    from: u64,
    to: u64,
) -> Assessment {
    (from..=to)
        .step_by(100)
        .map(|ms| liveness.assess(nodes.iter().copied(), at(start, ms)))
        .last()
        .unwrap()
}

#[test]
fn a_heartbeat_makes_a_node_ready_and_silence_makes_it_down() {
    let start = Instant::now();
    let mut liveness = Liveness::new(1, start);
    assert!(liveness.record_heartbeat(A, start));
    assert!(!liveness.record_heartbeat(A, at(start, 100)));

    let nodes = [(A, NodeStatus::Unknown)];
    let assessment = look(&mut liveness, &nodes, start, 0, 100);
    assert_eq!(assessment.changes, BTreeMap::from([(A, NodeStatus::Ready)]));

    let nodes = [(A, NodeStatus::Ready)];
    let assessment = look(&mut liveness, &nodes, start, 100, 2_000);
    assert!(assessment.changes.is_empty());
    let assessment = look(&mut liveness, &nodes, start, 2_000, 2_100);
    assert_eq!(assessment.changes, BTreeMap::from([(A, NodeStatus::Down)]));

    let is_new = liveness.record_heartbeat(A, at(start, 5_000));
    assert!(is_new, "the node was down before");
}

#[test]
fn a_new_leader_waits_longer_for_the_first_heartbeat() {
    let start = Instant::now();
    let mut liveness = Liveness::new(1, start);
    let nodes = [(A, NodeStatus::Ready), (B, NodeStatus::Down)];

    let assessment = look(&mut liveness, &nodes, start, 0, 5_900);
    assert!(assessment.changes.is_empty());
    let assessment = look(&mut liveness, &nodes, start, 5_900, 6_000);
    assert_eq!(assessment.changes, BTreeMap::from([(A, NodeStatus::Down)]));
}

#[test]
fn a_leader_that_was_stopped_marks_no_node_down() {
    let start = Instant::now();
    let mut liveness = Liveness::new(1, start);
    liveness.record_heartbeat(A, start);
    let nodes = [(A, NodeStatus::Ready)];
    let assessment = look(&mut liveness, &nodes, start, 0, 1_000);
    assert!(assessment.changes.is_empty());

    // The leader does nothing for almost a minute.
    let assessment = liveness.assess(nodes.iter().copied(), at(start, 60_000));
    assert!(assessment.changes.is_empty());
    let assessment = look(&mut liveness, &nodes, start, 60_000, 60_400);
    assert!(assessment.changes.is_empty());
    let assessment = look(&mut liveness, &nodes, start, 60_400, 62_000);
    assert_eq!(assessment.changes, BTreeMap::from([(A, NodeStatus::Down)]));
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_was_cut_off_gives_all_nodes_time_to_return() {
    let nodes = [(A, NodeStatus::Ready)];
    let liveness = LivenessHandle::new();
    liveness.begin(1);
    liveness.record_heartbeat(1, A);
    assert!(liveness.assess(nodes.into_iter()).changes.is_empty());

    liveness.end(1);
    tokio::time::advance(Duration::from_secs(10)).await;
    liveness.begin(1);
    liveness.begin(1);

    for _ in 0..50 {
        assert!(liveness.assess(nodes.into_iter()).changes.is_empty());
        tokio::time::advance(Duration::from_millis(100)).await;
    }
}

#[test]
fn a_removed_node_is_forgotten() {
    let start = Instant::now();
    let mut liveness = Liveness::new(1, start);
    liveness.record_heartbeat(A, start);
    look(&mut liveness, &[], start, 0, 100);
    assert!(!liveness.is_live(A, at(start, 100)));
}

/// Returns the second in which the leader first marks a node down, if `silent` of 30 nodes send nothing for `for_s`.
fn first_down_at(silent: u64, for_s: u64) -> Option<u64> {
    let start = Instant::now();
    let mut liveness = Liveness::new(1, start);
    let nodes = || (0..30).map(|number| (NodeId(number), NodeStatus::Ready));

    let ms = (0..60_000).step_by(250).find(|ms| {
        for (node, _) in nodes() {
            // The nodes return one after the other.
            if *ms == 0 || node.0 >= silent || *ms >= for_s * 1_000 + node.0 * 200 {
                liveness.record_heartbeat(node, at(start, *ms));
            }
        }
        !liveness.assess(nodes(), at(start, *ms)).changes.is_empty()
    });
    ms.map(|ms| ms / 1_000)
}

#[test]
fn the_silence_of_most_nodes_is_doubted_for_a_while() {
    assert_eq!(first_down_at(15, 60), Some(2));
    assert_eq!(first_down_at(28, 10), None);
    assert_eq!(first_down_at(28, 60), Some(31));
}

#[test]
fn a_new_leader_of_many_nodes_outwaits_their_patience_with_the_old_one() {
    let start = Instant::now();
    let mut liveness = Liveness::new(1, start);
    let nodes = Vec::from_iter((0..200).map(|number| (NodeId(number), NodeStatus::Ready)));

    assert!(
        look(&mut liveness, &nodes, start, 0, 12_900)
            .changes
            .is_empty()
    );
    assert_eq!(
        look(&mut liveness, &nodes, start, 12_900, 13_000)
            .changes
            .len(),
        200
    );
}
