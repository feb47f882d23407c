//! `--schedule`, and the commands for runs.
use std::collections::BTreeSet;

use serde_json::Value;

use super::events;
use crate::support::laptop::Laptop;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};
use crate::watch::why::says;

fn create(node: &Node, name: &str, flags: &str, arguments: &str) -> String {
    node.ok(&format!(
        "service create --name {name} {flags} {} {arguments}",
        quote(guest("test-cli2"))
    ))
}

fn history(node: &Node, job: &str) -> Vec<Value> {
    let runs = node
        .json(&format!("service runs {job}"))
        .unwrap_or_default();
    runs["history"].as_array().cloned().unwrap_or_default()
}

#[test]
fn each_due_time_has_one_run_and_its_log_across_a_change_of_the_leader() {
    let cluster = Cluster::with_managers(3);
    let leader = wait_for("a leader", || cluster.leader(0));
    let (node, constraint) = (
        &cluster.nodes[(leader + 1) % 3],
        format!("node.hostname!=node{}", leader + 1),
    );
    let flags = format!("--schedule '* * * * * *' --overlap queue --constraint {constraint}");
    assert!(create(node, "tick", &flags, "args tock").contains("job scheduled: next run in"));
    assert!(node.ok("service ls").contains("(next run in"));

    wait_until("three runs", || history(node, "tick").len() >= 3);
    cluster.nodes[leader].kill();
    wait_until("twelve runs", || {
        history(node, "tick")
            .last()
            .is_some_and(|run| run["number"].as_u64() >= Some(12))
    });
    node.ok("service pause tick");
    wait_until("the last run has ended", || {
        history(node, "tick")
            .iter()
            .all(|run| run["state"] == "complete")
    });

    let runs = history(node, "tick");
    let times = BTreeSet::from_iter(
        runs.iter()
            .map(|run| run["trigger"]["due_at"].as_u64().unwrap()),
    );
    assert_eq!((runs.len(), times.len()), (10, 10));
    for run in &runs {
        let log = node.ok(&format!(
            "service logs --raw {}",
            run["task"].as_str().unwrap()
        ));
        assert_eq!(
            (log.as_str(), &run["exit_code"]),
            ("[\"tock\"]\n", &0.into())
        );
    }

    says(
        node,
        "tick",
        &[
            "Job tick has the schedule * * * * * * (UTC).",
            "It is paused",
        ],
    );
    assert!(node.ok("service run tick").ends_with("job complete\n"));
    assert!(
        node.ok("service runs tick")
            .lines()
            .nth(1)
            .unwrap()
            .contains("manual")
    );
}

#[test]
fn failures_and_time_limits_are_reported() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create(node, "shop_broken", "--schedule '0 0 29 2 *'", "exit 1");
    create(
        node,
        "slow",
        "--schedule '0 0 29 2 *' --time-limit 2s",
        "sleep 600000",
    );
    says(node, "", &["Nothing is wrong."]);
    assert!(node.refused("service runs ''").contains("is empty"));

    assert!(
        node.refused("service run shop_broken")
            .contains("run 1 failed with exit code 1; see 'minicloud service logs")
    );
    says(
        node,
        "",
        &[
            "Job shop_broken: run 1 failed with exit code 1",
            "minicloud service run shop_broken",
        ],
    );
    assert!(
        node.refused("service run slow")
            .contains("run 1 was stopped at its time limit")
    );
    assert_eq!(events(node, "slow", "run_failed").len(), 1);

    let laptop = Laptop::of_user(node, "--role deployer --stack shop dana");
    laptop.ok("minicloud service pause shop_broken");
    laptop.refused("minicloud service run slow", "slow");
    laptop.refused("minicloud rebalance", "administrator");
    assert!(node.ok("audit").contains("service pause"));

    create(node, "plain", "--mode replicated-job", "hello");
    node.ok("service run plain");
    assert_eq!(node.rows("service ps plain").len(), 2);
    assert!(
        node.refused("service runs plain")
            .contains("has no schedule")
    );
}

#[test]
fn a_job_that_completes_no_run_is_a_problem() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create(node, "hangs", "--schedule '* * * * * *'", "sleep 3600000");
    says(
        node,
        "",
        &[
            "Problem: Job hangs has completed no run for 10 due times",
            "Run 1 has been running for",
            "--time-limit DURATION hangs",
        ],
    );
    assert_eq!(node.rows("why")[0]["kind"], "job_failed");
}
