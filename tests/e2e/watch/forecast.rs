//! Kills each node in turn, and compares the result with the forecast.
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::create;
use crate::support::{Cluster, Node, wait_for, wait_until};

const IDLE: &str = "cli2 sleep 3600000";
const SERVICES: [&str; 6] = ["web", "queue", "db", "single", "pinned", "spread"];

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// Returns the node of each task that runs on a node that is up.
fn places(manager: &Node) -> BTreeMap<String, String> {
    let nodes = manager.json("node ls").unwrap_or_default();
    let is_up = |task: &Value| {
        nodes
            .as_array()
            .into_iter()
            .flatten()
            .any(|node| node["hostname"] == task["node"] && node["status"] == "ready")
    };
    let tasks = SERVICES
        .iter()
        .flat_map(|service| manager.running(service))
        .filter(is_up);
    tasks
        .map(|task| (text(&task["name"]), text(&task["node"])))
        .collect()
}

fn wait_until_whole(manager: &Node) {
    wait_until("the cluster is whole", || {
        let volume = manager.json("volume inspect data").unwrap_or_default();
        let copies = volume[0]["copy_details"].as_array().map_or(0, Vec::len);
        places(manager).len() == 15
            && volume[0]["copies_in_sync"] == 3
            && copies == 3
            && manager.ok("why").starts_with("Nothing")
    });
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn the_loss_of_each_node_has_the_predicted_result() {
    let mut cluster = Cluster::with_managers(3);
    cluster.join("worker");
    let first = &cluster.nodes[0];
    create(first, "web", "--replicas 5", IDLE);
    create(first, "queue", "--replicas 3", IDLE);
    create(
        first,
        "db",
        "--mount source=data,target=/data,copies=3",
        IDLE,
    );
    create(first, "everywhere", "--mode global", IDLE);
    wait_until("the volume has its copies", || {
        first.json("volume inspect data").unwrap()[0]["copies_in_sync"] == 3
    });
    assert!(first.ok("forecast").matches("everything recovers").count() == 4);

    let error = first.cli("forecast node2 node3");
    assert_eq!(error.status.code(), Some(1));
    assert!(
        String::from_utf8(error.stdout)
            .unwrap()
            .contains("1 of 3 managers would be left")
    );
    assert!(
        first
            .refused("forecast node9")
            .contains("no such node: node9")
    );

    create(first, "single", "--mount source=alone,target=/data", IDLE);
    create(first, "pinned", "--constraint node.role==worker", IDLE);
    create(
        first,
        "spread",
        "--replicas 4 --replicas-max-per-node 1",
        IDLE,
    );

    let mut seen = BTreeSet::new();
    for (index, node) in cluster.nodes.iter().enumerate() {
        let (witness, name) = (
            &cluster.nodes[usize::from(index == 0)],
            format!("node{}", index + 1),
        );
        wait_until_whole(witness);
        let output = witness.cli(&format!("forecast --format json {name}"));
        assert_eq!(
            output.status.code(),
            Some(1),
            "'spread' has no room on three nodes"
        );
        let forecast = serde_json::from_slice::<Value>(&output.stdout).unwrap()[0].take();
        let list = |key: &str| forecast[key].as_array().unwrap().iter();

        let mut expected = places(witness);
        for moved in list("moves") {
            assert_eq!(
                expected.insert(text(&moved["task"]), text(&moved["to"])),
                Some(name.clone())
            );
        }
        for outage in list("outages") {
            seen.insert(format!(
                "{} {}",
                text(&outage["subject"]),
                text(&outage["name"])
            ));
            for task in outage["tasks"].as_array().unwrap() {
                expected.remove(&text(task)).unwrap();
            }
        }

        node.kill();
        let what = format!("without {name}, the tasks are at {expected:?}");
        wait_until(&what, || {
            witness.sees(&name, "down") && places(witness) == expected
        });
        for moved in list("volume_moves") {
            seen.insert(format!("moved {}", text(&moved["volume"])));
            let volume = witness
                .json(&format!("volume inspect {}", text(&moved["volume"])))
                .unwrap();
            assert_eq!(volume[0]["node"], moved["to"]);
        }

        // What the forecast calls down is exactly what `why` reports afterwards.
        let down = BTreeSet::from_iter(
            list("outages")
                .map(|outage| text(&outage["name"]))
                .chain([name.clone()]),
        );
        wait_for(&format!("why reports {down:?}"), || {
            let problems = witness
                .rows("why")
                .into_iter()
                .filter(|problem| problem["severity"] == "problem");
            let names = problems.map(|problem| text(&problem["name"]));
            (BTreeSet::from_iter(names) == down).then_some(())
        });
        assert_eq!(places(witness), expected);
        assert!(
            witness
                .refused(&format!("forecast {name}"))
                .contains("down already")
        );
        node.ok("start");
    }
    let all = [
        "moved data",
        "service pinned",
        "service single",
        "service spread",
        "volume alone",
    ];

    // A further task stays down if it happens to lose two nodes in a row.
    assert!(all.iter().all(|kind| seen.contains(*kind)), "{seen:?}");
}

#[test]
fn a_drain_has_the_predicted_result() {
    let mut cluster = Cluster::new();
    create(&cluster.nodes[0], "web", "--replicas 3", IDLE);
    create(
        &cluster.nodes[0],
        "single",
        "--mount source=alone,target=/data",
        IDLE,
    );
    create(
        &cluster.nodes[0],
        "pinned",
        "--constraint node.role==manager",
        IDLE,
    );
    cluster.join("worker");
    let node = &cluster.nodes[0];
    wait_until("node2 is ready", || node.sees("node2", "ready"));

    assert_eq!(
        node.ok("forecast --drain node1").trim_end(),
        "With node1 drained, everything recovers.
  To node2: volume alone, single.1, web.1, web.2, web.3
  pinned.1 would stay, for lack of another suitable node."
    );
    node.ok("node update --detach --availability drain node1");
    wait_until("only pinned.1 stays", || {
        let places = places(node);
        places.len() == 5
            && places
                .iter()
                .all(|(task, node)| (node == "node1") == (task == "pinned.1"))
    });
}
