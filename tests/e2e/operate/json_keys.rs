//! The JSON keys that scripts depend on: every listing has them, with values of the right type.
use serde_json::Value;

use crate::support::{Cluster, Node, deploy_dockercoins};

/// Whether a value has the expected type.
type Type = fn(&Value) -> bool;

const TEXT: Type = |value| value.as_str().is_some_and(|text| !text.is_empty());
const TEXT_OR_EMPTY: Type = Value::is_string;
const LIST: Type = Value::is_array;
const FLAG: Type = Value::is_boolean;
const NUMBER: Type = Value::is_u64;
const OBJECT: Type = Value::is_object;
const ANY: Type = |_| true;

const NODE: &[(&str, Type)] = &[
    ("id", TEXT),
    ("hostname", TEXT),
    ("self", FLAG),
    ("status", TEXT),
    ("availability", TEXT),
    ("role", TEXT),
    ("manager_status", TEXT),
    ("address", TEXT),
];
const SERVICE: &[(&str, Type)] = &[
    ("id", TEXT),
    ("name", TEXT),
    ("mode", TEXT),
    ("replicas_running", NUMBER),
    ("replicas_desired", NUMBER),
    ("image", TEXT),
    ("ports", LIST),
];
const TASK: &[(&str, Type)] = &[
    ("id", TEXT),
    ("name", TEXT),
    ("slot", NUMBER),
    ("image", TEXT),
    ("node", TEXT),
    ("desired_state", TEXT),
    ("current_state", TEXT),
    ("error", TEXT_OR_EMPTY),
    ("addresses", LIST),
];
const NETWORK: &[(&str, Type)] = &[
    ("id", TEXT),
    ("name", TEXT),
    ("driver", TEXT),
    ("scope", TEXT),
    ("subnet", TEXT),
    ("internal", FLAG),
    ("attachable", FLAG),
];
const VOLUME: &[(&str, Type)] = &[
    ("id", TEXT),
    ("name", TEXT),
    ("driver", TEXT),
    ("node", ANY),
];
const INFO: &[(&str, Type)] = &[
    ("node_id", TEXT),
    ("cluster_id", TEXT),
    ("role", TEXT),
    ("nodes", NUMBER),
    ("pid", NUMBER),
];
const VERSION: &[(&str, Type)] = &[("client", TEXT), ("node", OBJECT)];

#[test]
fn every_listing_has_its_stable_keys() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    deploy_dockercoins(node);
    node.ok("volume create data");

    check_keys(node, "node ls", NODE);
    check_keys(node, "node inspect self", NODE);
    check_keys(node, "node ps", TASK);
    check_keys(node, "service ls", SERVICE);
    check_keys(node, "service inspect rng", SERVICE);
    check_keys(node, "service ps rng", TASK);
    check_keys(node, "network ls", NETWORK);
    check_keys(node, "network inspect dockercoins", NETWORK);
    check_keys(node, "volume ls", VOLUME);
    check_keys(node, "volume inspect data", VOLUME);
    check_keys(node, "info", INFO);
    check_keys(node, "version", VERSION);

    let row = &node.rows("node ls")[0];
    assert_eq!(row["self"], true);
    assert_eq!(row["status"], "ready");
    assert_eq!(row["manager_status"], "leader");
}

/// Checks the first row that a command prints as JSON, or its only object.
#[track_caller]
fn check_keys(node: &Node, command: &str, keys: &[(&str, Type)]) {
    let output = node
        .json(command)
        .unwrap_or_else(|| panic!("{command} prints no JSON"));
    let row = if output.is_array() {
        &output[0]
    } else {
        &output
    };

    for (key, has_type) in keys {
        let value = row
            .get(key)
            .unwrap_or_else(|| panic!("{command}: '{key}' is missing in {row}"));
        assert!(has_type(value), "{command}: '{key}' is {value}");
    }

    for key in row.as_object().unwrap().keys() {
        assert!(
            key.bytes()
                .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_')),
            "{command}: '{key}' is not in snake case"
        );
    }
}
