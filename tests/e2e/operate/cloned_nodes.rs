//! Two machines that run copies of one data directory, as after cloning a virtual machine.
use crate::operate::addresses::{start_cluster, wait_for_address};
use crate::support::machines::Machines;
use crate::support::programs::output;
use crate::support::{Node, quote, wait_until};

/// Gives `copy` the data directory of `original`, which is stopped afterwards.
fn clone(original: &Node, copy: &Node) {
    original.ok("stop");
    let (from, to) = (quote(&original.data_dir), quote(&copy.data_dir));
    output(&format!("cp -a {from} {to}"));
}

#[track_caller]
fn assert_explains(error: &str, original: &str) {
    let cause = format!("a copy of a node that already runs at {original}");
    assert!(
        error.contains(&cause) && error.contains(" leave'") && error.contains(" start --force'"),
        "{error}"
    );
}

#[track_caller]
fn wait_for_event(manager: &Node, hostname: &str, copy: &str) {
    wait_until("the events name the copy", || {
        let events = manager.ok("events --since 1h --until 0s --filter event=copy_refused");
        events.contains(hostname) && events.contains(copy)
    });
}

#[test]
fn a_copy_of_a_worker_is_refused_and_runs_no_task() {
    let Some(machines) = Machines::new(4) else {
        return;
    };
    let cluster = start_cluster(&machines, &["manager", "worker"], "");
    let [first, second, original, copy] = [0, 1, 2, 3].map(|index| &cluster.nodes[index]);
    clone(original, copy);
    original.ok("start");
    first.ok("service create --name rng --constraint node.hostname==node3 rng");

    assert_explains(&copy.refused("start"), "10.77.0.3:2377");
    assert_explains(&copy.refused("info"), "10.77.0.3:2377");
    let outputs = std::fs::read_dir(copy.data_dir.join("logs")).unwrap();
    assert_eq!(outputs.count(), 0, "the copy has started a task");
    for manager in [first, second] {
        wait_for_event(manager, "node3", "10.77.0.4:2377");
    }
    wait_for_address(first, "node3", "10.77.0.3:2377");

    // The copy does not take over while the original restarts, unless the user says so.
    original.ok("stop");
    assert_explains(&copy.refused("start"), "10.77.0.3:2377");
    copy.ok("start --force");
    wait_for_address(first, "node3", "10.77.0.4:2377");

    assert_explains(&original.refused("start"), "10.77.0.4:2377");
    original.ok("leave");
    let token = first.ok("join-token -q worker");
    original.ok(&format!("join --hostname node4 --token {token} 10.77.0.1"));
    wait_for_address(first, "node4", "10.77.0.3:2377");
    wait_for_address(first, "node3", "10.77.0.4:2377");
}

/// Starts the copy, and returns why it does not run. It can notice that after its start.
fn refusal(copy: &Node) -> String {
    copy.cli("start");
    wait_until("the copy has stopped", || !copy.is_running());
    copy.refused("start")
}

#[test]
fn a_copy_of_a_single_node_is_refused() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let cluster = start_cluster(&machines, &[], "--listen-addr eth0");
    let [original, copy] = [0, 1].map(|index| &cluster.nodes[index]);
    clone(original, copy);
    original.ok("start");

    assert_explains(&refusal(copy), "10.77.0.1:2377");
    wait_for_event(original, "node1", "10.77.0.2:2377");
}

#[test]
fn a_copy_of_one_of_three_managers_is_refused_and_leaves_without_demoting_it() {
    let Some(machines) = Machines::new(4) else {
        return;
    };
    let cluster = start_cluster(&machines, &["manager", "manager"], "");
    let [other, original, copy] = [0, 2, 3].map(|index| &cluster.nodes[index]);
    clone(original, copy);
    original.ok("start");

    assert_explains(&refusal(copy), "10.77.0.3:2377");
    wait_for_event(other, "node3", "10.77.0.4:2377");

    copy.ok("leave --force");
    wait_for_address(other, "node3", "10.77.0.3:2377");
    let managers = other.json("info").unwrap()["managers"].clone();
    assert_eq!(managers.as_array().unwrap().len(), 3);
}

/// The copy starts first, so this is a move. The old machine is the second one.
#[test]
fn a_manager_that_has_moved_cannot_start_at_its_old_place_too() {
    let Some(machines) = Machines::new(3) else {
        return;
    };
    let cluster = start_cluster(&machines, &["worker"], "");
    let [old, worker, new] = [0, 1, 2].map(|index| &cluster.nodes[index]);
    clone(old, new);
    new.ok("start");
    wait_until("the worker follows the manager", || {
        worker.json("info").unwrap()["managers"][0]["address"] == "10.77.0.3:2377"
    });

    assert_explains(&refusal(old), "10.77.0.3:2377");
    wait_for_event(new, "node1", "10.77.0.1:2377");
    wait_for_address(new, "node2", "10.77.0.2:2377");
}
