//! Nodes whose machines get new addresses, have only IPv6, or have several interfaces.
use std::net::{SocketAddr, TcpStream};

use serde_json::Value;

use crate::support::machines::Machines;
use crate::support::namespace::Namespace;
use crate::support::{Cluster, Node, guest, http, quote, wait_for, wait_until};

const PORT: u16 = 8001;

/// Starts a manager, and a node with each of the `roles`. All get the same `flags`.
pub(crate) fn start_cluster(machines: &Machines, roles: &[&str], flags: &str) -> Cluster {
    let cluster = machines.prepare_nodes();
    let first = &cluster.nodes[0];
    first.ok(&format!("init --hostname node1 {flags}"));

    for (index, role) in (1..).zip(roles) {
        let token = first.ok(&format!("join-token -q {role}"));
        cluster.nodes[index].ok(&format!(
            "join --hostname node{} {flags} --token {} 10.77.0.1",
            index + 1,
            token.trim()
        ));
    }
    cluster
}

fn create_service(manager: &Node, hostname: &str) {
    manager.ok(&format!(
        "service create --name rng --constraint node.hostname=={hostname} -p {PORT}:80 rng"
    ));
}

#[track_caller]
fn wait_for_answer(client: &Namespace, ip: &str, port: u16) {
    let address = SocketAddr::new(ip.parse().unwrap(), port);
    wait_until(&format!("{address} answers"), || {
        let answer = client.enter(|| http(address, "/"));
        answer.is_some_and(|(status, _)| status == 200)
    });
}

/// Waits until the manager lists the node as ready at this address.
#[track_caller]
pub(crate) fn wait_for_address(manager: &Node, hostname: &str, address: &str) {
    wait_until(&format!("{hostname} is ready at {address}"), || {
        let Some(Value::Array(nodes)) = manager.json("node ls") else {
            return false;
        };
        nodes.iter().any(|node| {
            node["hostname"] == hostname
                && node["status"] == "ready"
                && node["address"] == address
                && node["manager_status"] != "unreachable"
        })
    });
}

/// Waits until the membership of the log has exactly these addresses.
#[track_caller]
fn wait_for_members(manager: &Node, expected: &[&str]) {
    wait_until(&format!("the members are at {expected:?}"), || {
        let info = manager.json("info").unwrap_or_default();
        let members = info["managers"].as_array().into_iter().flatten();
        members.map(|member| &member["address"]).eq(expected)
    });
}

#[test]
fn a_worker_follows_its_address_while_it_runs_and_after_a_crash() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let flags = "--listen-addr eth0 --dns-addr eth0:5353";
    let cluster = start_cluster(&machines, &["worker"], flags);
    let [manager, worker] = [0, 1].map(|index| &cluster.nodes[index]);
    create_service(manager, "node2");

    let check = |ip: &str| {
        wait_for_address(manager, "node2", &format!("{ip}:2377"));
        wait_for_answer(&machines.hub, "10.77.0.1", PORT);
        wait_for_answer(&machines.hub, ip, PORT);

        let dns = format!("{ip}:5353");
        assert_eq!(worker.json("info").unwrap()["dns_address"], dns);
        wait_for("the DNS server has moved", || {
            machines.hub.enter(|| TcpStream::connect(&dns).ok())
        });
    };

    machines.set_address(2, "10.77.0.12");
    check("10.77.0.12");

    worker.kill();
    machines.set_address(2, "10.77.0.22");
    worker.ok("start");
    check("10.77.0.22");
}

#[test]
fn workers_find_their_only_manager_at_its_new_address() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let cluster = start_cluster(&machines, &["worker"], "");
    let [manager, worker] = [0, 1].map(|index| &cluster.nodes[index]);
    create_service(manager, "node1");

    let check = |ip: &str| {
        let address = format!("{ip}:2377");
        wait_for_members(manager, &[&address]);
        wait_for_members(worker, &[&address]);
        wait_for_address(manager, "node2", "10.77.0.2:2377");
        wait_for_answer(&machines.hub, "10.77.0.2", PORT);
        assert!(manager.ok("join-token worker").contains(&address));
    };

    machines.set_address(1, "10.77.0.11");
    check("10.77.0.11");

    // The worker misses the next change, and the first start of the manager after it.
    worker.ok("stop");
    manager.ok("stop");
    machines.set_address(1, "10.77.0.21");
    for command in ["start", "stop", "start"] {
        manager.ok(command);
    }
    worker.ok("start");
    check("10.77.0.21");
}

/// Each of the two is needed for the quorum, so the cluster cannot record the address first.
#[test]
fn two_managers_keep_their_quorum_when_either_one_moves() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let cluster = start_cluster(&machines, &["manager"], "--listen-addr eth0");
    let [first, second] = [0, 1].map(|index| &cluster.nodes[index]);

    let check = |members: [&str; 2], network: &str| {
        wait_for_address(second, "node1", members[0]);
        wait_for_address(first, "node2", members[1]);
        wait_for_members(first, &members);
        second.ok(&format!("network create {network}"));
    };

    machines.set_address(1, "10.77.0.11");
    check(["10.77.0.11:2377", "10.77.0.2:2377"], "one");

    second.kill();
    machines.set_address(2, "10.77.0.12");
    second.ok("start");
    check(["10.77.0.11:2377", "10.77.0.12:2377"], "two");
}

#[test]
fn a_data_directory_of_version_0_3_moves_to_another_machine() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let cluster = start_cluster(&machines, &[], "--listen-addr eth0:7777");
    let [old, new] = [0, 1].map(|index| &cluster.nodes[index]);
    old.ok("network create kept");
    old.ok("stop");

    std::fs::rename(&old.data_dir, &new.data_dir).unwrap();
    let path = new.data_dir.join("settings.json");
    let mut settings: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let fields = settings.as_object_mut().unwrap();
    fields.retain(|name, _| name == "addresses" || name == "hostname");
    std::fs::write(&path, settings.to_string()).unwrap();

    new.ok("start");
    wait_for_address(new, "node1", "10.77.0.2:7777");
    assert!(new.ok("network ls").contains("kept"));
    assert_eq!(new.json("info").unwrap()["ingress_address"], "10.77.0.2");
}

#[test]
fn the_user_sets_the_address_if_the_node_cannot_choose() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    // An address that has always been there is no replacement.
    for number in 1..=2 {
        let address = format!("addr add 10.78.0.{number}/24 dev eth0");
        machines.machine(number).ip(&address);
    }
    let cluster = machines.prepare_nodes();
    let [manager, worker] = [0, 1].map(|index| &cluster.nodes[index]);
    manager.ok("init --hostname node1 --listen-addr 10.77.0.1");
    let token = manager.ok("join-token -q worker");
    worker.ok(&format!(
        "join --hostname node2 --advertise-addr 10.77.0.2 --token {token} 10.77.0.1"
    ));

    for (number, node) in (1..).zip([manager, worker]) {
        node.ok("stop");
        let address = format!("addr del 10.77.0.{number}/24 dev eth0");
        machines.machine(number).ip(&address);
    }

    let error = manager.refused("start");
    assert!(
        error.contains("no longer has the address 10.77.0.1") && error.contains("--listen-addr"),
        "{error}"
    );
    manager.ok("start --advertise-addr eth0");
    worker.ok("start --advertise-addr 10.78.0.2 --manager 10.78.0.1");
    wait_for_address(manager, "node1", "10.78.0.1:2377");
    wait_for_address(manager, "node2", "10.78.0.2:2377");

    machines.machine(2).ip("addr del 10.78.0.2/24 dev eth0");
    wait_until("the node names the cause and the command", || {
        let warning = String::from_utf8(worker.cli("info").stderr).unwrap();
        warning.contains("address 10.78.0.2") && warning.contains("start --advertise-addr")
    });
}

#[test]
fn a_cluster_needs_no_ipv4() {
    let Some(machines) = Machines::new(3) else {
        return;
    };
    for number in 1..=2 {
        machines.machine(number).ip("-4 addr flush dev eth0");
    }
    let cluster = machines.prepare_nodes();
    let [manager, worker, dual_stack] = [0, 1, 2].map(|index| &cluster.nodes[index]);

    let printed = manager.ok("init --hostname node1");
    let (_, join) = printed.split_once(" join ").unwrap();
    let join = join.lines().next().unwrap();
    assert!(join.ends_with(" '[fd77::1]:2377'"), "{printed}");
    worker.ok(&format!(
        "join --hostname node2 --advertise-addr fd77::2 {join}"
    ));
    dual_stack.ok(&format!("join --hostname node3 {join}"));
    wait_for_address(manager, "node3", "[fd77::3]:2377");

    create_service(manager, "node2");
    wait_for_answer(&machines.hub, "fd77::1", PORT);
    wait_for_answer(machines.machine(1), "::1", PORT);

    machines.machine(2).ip("addr del fd77::2/64 dev eth0");
    machines.machine(2).ip("addr add fd77::12/64 dev eth0");
    wait_for_address(manager, "node2", "[fd77::12]:2377");
    wait_for_answer(&machines.hub, "fd77::3", PORT);
}

#[test]
fn a_registry_answers_on_loopback_if_the_node_listens_on_an_interface() {
    let Some(machines) = Machines::new(1) else {
        return;
    };
    let flags = "--advertise-addr eth0 --listen-addr eth0:7777";
    let cluster = start_cluster(&machines, &[], flags);
    let node = &cluster.nodes[0];
    node.ok("service create --name registry -p 5000:5000 registry");

    let address = "127.0.0.1:5000".parse().unwrap();
    let answer = machines.machine(1).enter(|| http(address, "/v2/"));
    assert_eq!(answer.map(|(status, _)| status), Some(200));

    let image = "127.0.0.1:5000/web:v1";
    node.ok(&format!("build -t {image} {}", quote(guest("test_http2"))));
    node.ok(&format!("push {image}"));
    node.ok(&format!("image rm {image}"));
    node.ok(&format!("pull {image}"));
}

#[test]
fn a_node_at_127_0_0_1_gets_its_ports_from_another_node_of_its_machine() {
    let Some(machines) = Machines::new(1) else {
        return;
    };
    let machine = machines.machine(1);
    let mut cluster = start_cluster(&machines, &[], "--listen-addr eth0");
    cluster.add_node();
    cluster.nodes[1].namespace = Some(machine.name().to_owned());
    let [outer, local] = [0, 1].map(|index| &cluster.nodes[index]);

    let body = || {
        let address = SocketAddr::from(([127, 0, 0, 1], PORT));
        let answer = machine.enter(|| http(address, "/"));
        answer.map(|(_, body)| body).unwrap_or_default()
    };
    create_service(outer, "node1");
    wait_until("the port is borrowed", || body().starts_with("RNG"));

    local.ok("init --listen-addr 127.0.0.1");
    local.ok(&format!("service create --name hasher -p {PORT}:80 hasher"));
    wait_until("the owner has the port", || body().starts_with("HASHER"));
    wait_for_answer(&machines.hub, "10.77.0.1", PORT);

    local.ok("stop");
    wait_until("the port is borrowed again", || body().starts_with("RNG"));
}
