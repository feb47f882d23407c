//! Tests of `apply`. For every command, each index and each request key is applied once, and only a
//! limited number of answers is kept. Other tests check when the row of a removed volume is
//! deleted.
use minicloud_core::check::check;
use minicloud_core::command::{
    Command, NewCluster, NodeChange, Outcome, Rejection, Request, RestoredCluster,
};
use minicloud_core::id::{ClusterId, Index, NetworkId, NodeId, RequestKey, VolumeId};
use minicloud_core::limits;
use minicloud_core::spec::{Labels, NetworkSpec, VolumeSpec};
use minicloud_core::state::{Availability, ClusterState, Role, Row, RowKey};
use minicloud_core::time::Timestamp;

fn create_network(key: Option<u64>, id: u64, name: &str) -> Request {
    let spec = NetworkSpec {
        name: name.to_owned(),
        labels: Labels::new(),
        subnet: None,
        internal: false,
        attachable: false,
    };
    Request {
        at: Timestamp(id),
        key: key.map(RequestKey),
        command: Command::CreateNetwork {
            id: NetworkId(id),
            spec,
        },
    }
}

#[test]
fn an_index_is_applied_once() {
    let mut state = ClusterState::default();
    let (outcome, touched) = state.apply(Index(5), &create_network(None, 1, "front"));
    assert_eq!(outcome.map(|applied| applied.index), Ok(Index(5)));
    assert_eq!(touched, [RowKey::Network(NetworkId(1))]);

    let before = state.clone();
    for index in [5, 4] {
        let (outcome, touched) = state.apply(Index(index), &create_network(None, 2, "back"));
        assert!(outcome.is_ok());
        assert_eq!(touched, []);
    }
    assert_eq!(state, before);
}

#[test]
fn a_repeated_request_gets_the_same_answer_and_changes_nothing() {
    let mut state = ClusterState::default();
    let (accepted, touched) = state.apply(Index(1), &create_network(Some(7), 1, "front"));
    assert_eq!(
        touched,
        [RowKey::Network(NetworkId(1)), RowKey::Answer(RequestKey(7))]
    );
    let (rejected, touched) = state.apply(Index(2), &create_network(Some(8), 2, "front"));
    assert!(matches!(rejected, Err(Rejection::Conflict(_))));
    assert_eq!(touched, [RowKey::Answer(RequestKey(8))]);

    for (key, answer) in [(7, accepted), (8, rejected)] {
        let index = Index(state.index.0 + 1);
        let repeated = state.apply(index, &create_network(Some(key), 3, "other"));
        assert_eq!(repeated, (answer, Vec::new()));
        assert_eq!(state.index, index);
    }
    assert_eq!(state.networks.len(), 1);
}

#[test]
fn only_the_latest_answers_are_kept() {
    let mut state = ClusterState::default();
    let mut stored = ClusterState::default();
    let answers_max = limits::REQUEST_ANSWERS_MAX as u64;
    for number in 1..=answers_max + 10 {
        // The keys decrease while the indexes increase, because the oldest answer must go, and not
        // the one with the lowest key.
        let request = create_network(Some(1_000_000 - number), 1, "front");
        let (_, touched) = state.apply(Index(number), &request);
        for key in touched {
            match state.row(key) {
                Some(row) => stored.put_row(row),
                None => stored.remove_row(key),
            }
        }
        stored.set_index(Index(number));
    }

    assert_eq!(state.answers.len(), limits::REQUEST_ANSWERS_MAX);
    assert!(!state.answers.contains_key(&RequestKey(1_000_000 - 10)));
    assert!(state.answers.contains_key(&RequestKey(1_000_000 - 11)));
    assert_eq!(stored, state);
}

#[test]
fn the_state_can_be_loaded_from_its_rows() {
    let mut state = ClusterState::default();
    let (outcome, _) = state.apply(Index(1), &create_network(Some(7), 1, "front"));
    outcome.expect("the network is new");

    let mut loaded = ClusterState::default();
    for (key, row) in state.rows() {
        assert_eq!(row.key(), key);
        assert_eq!(state.row(key), Some(row.clone()));
        let text = serde_json::to_string(&row).expect("a row can be encoded");
        loaded.put_row(serde_json::from_str::<Row>(&text).expect("a row can be decoded"));
    }
    loaded.set_index(state.index);
    assert_eq!(loaded, state);

    for (key, _) in state.rows() {
        loaded.remove_row(key);
    }
    assert_eq!(loaded.rows().count(), 0);
}

fn apply(state: &mut ClusterState, command: Command) -> Outcome {
    let index = Index(state.index.0 + 1);
    let request = Request {
        at: Timestamp(index.0),
        key: None,
        command,
    };
    state.apply(index, &request).0
}

fn add_node(state: &mut ClusterState, number: u8) -> NodeId {
    let command = Command::AddNode {
        hostname: format!("host{number}"),
        role: Role::Worker,
        availability: Availability::Active,
        address: ([127, 0, 0, number], 2377).into(),
    };
    let applied = apply(state, command).expect("the node is new");
    applied.node.expect("`AddNode` returns the id of the node")
}

fn create_volume(state: &mut ClusterState, id: VolumeId, node: Option<NodeId>) {
    let spec = VolumeSpec {
        name: "data".into(),
        labels: Labels::new(),
        node,
    };
    apply(state, Command::CreateVolume { id, spec }).expect("the volume is new");
}

#[test]
fn a_volume_is_forgotten_when_its_node_has_deleted_the_data() {
    let mut state = ClusterState::default();
    let holder = add_node(&mut state, 1);
    let other = add_node(&mut state, 2);
    let [first, second] = [VolumeId(1), VolumeId(2)];

    create_volume(&mut state, first, Some(holder));
    apply(&mut state, Command::RemoveVolume { id: first }).unwrap();
    assert!(state.find_volume("data").is_err());
    assert!(state.find_volume(&first.to_string()).is_err());
    assert_eq!(state.volumes_to_delete(holder), [first]);
    assert_eq!(state.volumes_to_delete(other), []);
    assert!(matches!(
        apply(&mut state, Command::RemoveVolume { id: first }),
        Err(Rejection::NotFound(_))
    ));

    // The name is free at once. Only the holder can report that the data is deleted, and only for
    // removed volumes.
    create_volume(&mut state, second, Some(holder));
    let volumes = vec![first];
    let by_other = Command::ForgetVolumes {
        node: other,
        volumes,
    };
    apply(&mut state, by_other).unwrap();
    assert_eq!(state.volumes.len(), 2);
    let volumes = vec![first, second];
    let by_holder = Command::ForgetVolumes {
        node: holder,
        volumes,
    };
    apply(&mut state, by_holder).unwrap();
    assert!(state.volumes.keys().eq([&second]));
    assert_eq!(check(&state), []);
}

#[test]
fn a_volume_without_a_node_is_forgotten_at_once() {
    let mut state = ClusterState::default();
    let node = add_node(&mut state, 1);
    let id = VolumeId(1);

    // A removed node cannot delete the data any more.
    create_volume(&mut state, id, Some(node));
    apply(&mut state, Command::RemoveVolume { id }).unwrap();
    apply(&mut state, Command::RemoveNode { node, force: true }).unwrap();
    assert!(state.volumes.is_empty());

    // No node has data of an unbound volume.
    create_volume(&mut state, id, None);
    apply(&mut state, Command::RemoveVolume { id }).unwrap();
    assert!(state.volumes.is_empty());
}

#[test]
fn a_restored_cluster_has_one_manager_and_the_volumes_of_the_lost_nodes() {
    for keep_workers in [true, false] {
        let mut state = ClusterState::default();
        let worker = add_node(&mut state, 1);
        let manager = add_node(&mut state, 2);
        let role = Some(Role::Manager);
        let change = NodeChange {
            role,
            ..NodeChange::default()
        };
        let promote = Command::UpdateNode {
            node: manager,
            change,
        };
        apply(&mut state, promote).unwrap();
        apply(&mut state, Command::CreateCluster(new_cluster())).unwrap();
        let volumes = [worker, manager, manager].map(Some);
        for (number, node) in volumes.into_iter().enumerate() {
            let id = VolumeId(number as u64);
            let spec = VolumeSpec {
                name: format!("data{number}"),
                labels: Labels::new(),
                node,
            };
            apply(&mut state, Command::CreateVolume { id, spec }).unwrap();
        }

        let restored = apply(
            &mut state,
            Command::RestoreCluster(RestoredCluster {
                hostname: "new".to_owned(),
                availability: Availability::Active,
                address: ([127, 0, 0, 2], 2377).into(),
                epoch: 7,
                volumes: vec![VolumeId(0), VolumeId(1)],
                keep_workers,
            }),
        );
        let new = restored.unwrap().node;

        let node_of = |id: u64| state.volumes[&VolumeId(id)].node;
        let on_worker = if keep_workers { Some(worker) } else { new };
        assert_eq!([0, 1, 2].map(node_of), [on_worker, new, None]);

        let mut expected: Vec<NodeId> = new.into_iter().collect();
        expected.extend(keep_workers.then_some(worker));
        expected.sort();
        assert!(state.nodes.keys().eq(&expected));
        assert_eq!(state.managers(), 1);
        assert_eq!(state.cluster.as_ref().unwrap().epoch, 7);
        assert_eq!(check(&state), []);
    }
}

fn new_cluster() -> NewCluster {
    NewCluster {
        id: ClusterId(1),
        ca_certificate: String::new(),
        ca_key: String::new(),
        worker_secret_hash: [0; 32],
        manager_secret_hash: [0; 32],
        address_pool: "10.0.0.0/8".parse().expect("this is a network"),
        ingress_network: NetworkId(1),
        egress_network: None,
    }
}

#[test]
fn a_hostname_is_shared_only_while_another_node_has_it() {
    let mut state = ClusterState::default();
    let [first, second] = [1, 11].map(|number| add_node(&mut state, number));

    for (hostname, is_shared) in [("host11", false), ("HOST1", true), ("host", false)] {
        let describe = Command::DescribeNode {
            node: second,
            hostname: hostname.to_owned(),
            address: state.nodes[&second].address,
            description: Default::default(),
        };
        apply(&mut state, describe).unwrap();
        assert_eq!(state.shares_hostname(&state.nodes[&first]), is_shared);
    }
}
