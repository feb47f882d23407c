//! Jobs: services whose tasks run to completion once, a few at a time or once on every node.
use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::support::{Cluster, Node, guest, quote, wait_until};

/// A service as `service ls` shows it.
fn listed(node: &Node, service: &str) -> Value {
    node.rows("service ls")
        .into_iter()
        .find(|row| row["name"] == service)
        .unwrap_or_default()
}

/// The tasks of a service in this state, including past ones.
fn tasks_in_state(node: &Node, service: &str, state: &str) -> Vec<Value> {
    let mut tasks = node.rows(&format!("service ps {service}"));
    tasks.retain(|task| task["current_state"] == state);
    tasks
}

#[test]
fn a_job_runs_a_few_tasks_at_a_time_until_all_are_complete() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create -d --name batch --mode replicated-job --replicas 10 \
         --max-concurrent 2 {} sleep 200",
        quote(guest("test_cli3"))
    ));

    wait_until("all ten tasks are complete", || {
        let row = listed(node, "batch");
        assert_eq!(row["mode"], "replicated-job");
        assert_eq!(row["replicas_desired"], 2);
        assert_eq!(row["job"]["total"], 10);
        assert!(row["replicas_running"].as_u64() <= Some(2), "{row}");
        row["job"]["completed"] == 10
    });
    let services = node.ok("service ls");
    assert!(
        services.contains("replicated job   0/2 (10/10 completed)"),
        "{services}"
    );

    let complete = tasks_in_state(node, "batch", "complete");
    assert_eq!(complete.len(), 10);
    assert!(
        complete
            .iter()
            .all(|task| task["desired_state"] == "complete"),
        "{complete:?}"
    );
    let hosts: BTreeSet<&str> = complete
        .iter()
        .filter_map(|task| task["node"].as_str())
        .collect();
    assert_eq!(hosts.len(), 2, "both nodes have run tasks");

    let report = node.ok("service scale batch=12");
    assert!(
        report.contains("job progress: 12 out of 12 complete")
            && report.ends_with("job complete\n"),
        "{report}"
    );
    assert_eq!(
        tasks_in_state(node, "batch", "complete").len(),
        12,
        "completed tasks do not run again"
    );

    node.ok("service update --force batch");
    assert_eq!(
        tasks_in_state(node, "batch", "complete").len(),
        24,
        "all tasks run again, and those of the first run are still listed"
    );
    assert_eq!(
        listed(node, "batch")["job"],
        json!({"completed": 12, "total": 12})
    );
}

#[test]
fn a_task_of_a_job_is_restarted_as_often_as_allowed() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let error = node.refused(&format!(
        "service create --name flaky --mode replicated-job --restart-max-attempts 1 \
         --restart-delay 50ms {} exit 3",
        quote(guest("test_cli3"))
    ));
    assert!(
        error.contains("flaky.1 ended and is not restarted: exit code 3"),
        "{error}"
    );
    assert_eq!(tasks_in_state(node, "flaky", "failed").len(), 2);
    assert_eq!(
        listed(node, "flaky")["job"],
        json!({"completed": 0, "total": 1})
    );

    // A change of the service starts the job again.
    node.ok("service update --args hello flaky");
    assert_eq!(
        listed(node, "flaky")["job"],
        json!({"completed": 1, "total": 1})
    );
}

#[test]
fn flags_that_do_not_fit_the_mode_are_refused() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let image = quote(guest("test_cli3"));
    for (flags, expected) in [
        (
            "--mode replicated-job --update-parallelism 2",
            "remove the --update and --rollback flags",
        ),
        ("--mode global-job --replicas 2", "one task on each node"),
        (
            "--mode replicated --max-concurrent 2",
            "--mode replicated-job",
        ),
    ] {
        let error = node.refused(&format!("service create {flags} {image}"));
        assert!(error.contains(expected), "{flags}: {error}");
    }
}

#[test]
fn a_global_job_runs_once_on_every_node_including_one_that_joins_later() {
    let mut cluster = Cluster::with_workers(1);
    cluster.nodes[0].ok(&format!(
        "service create --name clean --mode global-job {} hello",
        quote(guest("test_cli3"))
    ));
    assert_eq!(
        listed(&cluster.nodes[0], "clean")["job"],
        json!({"completed": 2, "total": 2})
    );

    cluster.join("worker");
    let node = &cluster.nodes[0];
    wait_until("the task on the new node is complete", || {
        listed(node, "clean")["job"]["completed"] == 3
    });
    let tasks = tasks_in_state(node, "clean", "complete");
    let mut hosts: Vec<&str> = tasks
        .iter()
        .map(|task| task["node"].as_str().unwrap())
        .collect();
    hosts.sort();
    assert_eq!(hosts, ["node1", "node2", "node3"]);

    let error = node.refused("service scale clean=2");
    assert!(error.contains("one task per node"), "{error}");
}

#[test]
fn a_task_of_a_job_runs_again_elsewhere_when_its_node_dies() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create -d --name long --mode replicated-job --replicas 2 {} sleep 600000",
        quote(guest("test_cli3"))
    ));
    let running_on = |hostname: &str| {
        let mut tasks = tasks_in_state(node, "long", "running");
        tasks.retain(|task| task["node"] == hostname && task["desired_state"] == "complete");
        tasks.len()
    };
    wait_until("each node runs a task", || {
        running_on("node1") == 1 && running_on("node2") == 1
    });

    cluster.nodes[1].kill();
    wait_until("both tasks run on the first node", || {
        running_on("node1") == 2
    });
}

#[test]
fn a_job_that_runs_once_does_not_start_again_when_its_node_restarts() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create -d --name once --mode replicated-job --restart-condition none {} \
         sleep 60000",
        quote(guest("test_cli3"))
    ));
    wait_until("the task runs", || {
        tasks_in_state(node, "once", "running").len() == 1
    });

    node.kill();
    node.ok("start");
    wait_until("the task has failed", || {
        tasks_in_state(node, "once", "failed").len() == 1
    });
    assert_eq!(node.rows("service ps once").len(), 1);
}
