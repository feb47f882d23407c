//! A node joins only if it can work, and users reach the managers of a private network.
use crate::support::laptop::Laptop;
use crate::support::machines::Machines;
use crate::support::namespace::Namespace;
use crate::support::programs::{installed, output};
use crate::support::{Node, quote, wait_until};

fn join(manager: &Node, role: &str, flags: &str) -> String {
    let token = manager.ok(&format!("join-token -q {role}"));
    format!("join {flags} --token {} {}", token.trim(), manager.ip)
}

#[track_caller]
fn assert_refused(manager: &Node, node: &Node, command: &str, reason: &str) {
    let before = manager.ok("node ls -q");
    let error = node.refused(command);
    assert!(error.contains(reason), "{error}");
    assert_eq!(manager.ok("node ls -q"), before);
    assert!(!node.data_dir.exists());
}

#[test]
fn a_firewall_that_blocks_one_direction_or_one_manager_is_named() {
    let Some(machines) = Machines::new(3).filter(|_| installed(&["iptables"])) else {
        return;
    };
    let cluster = machines.prepare_nodes();
    let [first, second, third] = [0, 1, 2].map(|index| &cluster.nodes[index]);
    first.ok("init --hostname node1");

    machines.filter(2, "-A INPUT -p udp --dport 2377 -j DROP");
    let reason = "cannot reach this node at 10.77.0.2:2377; let UDP port 2377 in";
    assert_refused(first, second, &join(first, "worker", ""), reason);
    machines.heal();

    let ipv6 = join(first, "worker", "--listen-addr fd77::2");
    assert_refused(first, second, &ipv6, "that manager has only IPv4");
    second.ok(&join(first, "manager", "--hostname node2"));

    machines.filter(3, "-A INPUT -p udp -s 10.77.0.2 --dport 2377 -j DROP");
    let reason = "the manager at 10.77.0.2:2377 cannot reach this node";
    assert_refused(first, third, &join(first, "manager", ""), reason);
}

#[test]
fn a_node_behind_nat_learns_its_address_and_votes_through_a_forwarded_port() {
    let Some(machines) = Machines::new(2).filter(|_| installed(&["iptables"])) else {
        return;
    };
    let (router, inside) = (machines.machine(2), Namespace::create("inside").unwrap());
    router.ip(&format!(
        "link add lan type veth peer name eth0 netns {}",
        inside.name()
    ));
    router.ip("addr add 172.31.0.1/24 dev lan");
    router.ip("link set lan up");
    inside.ip("addr add 172.31.0.2/24 dev eth0");
    inside.ip("link set eth0 up");
    inside.ip("route add default via 172.31.0.1");
    output(&format!(
        "ip netns exec {} sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'",
        router.name()
    ));
    machines.filter(2, "-t nat -A POSTROUTING -o eth0 -j SNAT --to 10.77.0.2");
    let forward = |port: u16| {
        let rule = format!("-i eth0 -p udp --dport {port} -j DNAT --to 172.31.0.2:2377");
        machines.filter(2, &format!("-t nat -A PREROUTING {rule}"));
    };

    let mut cluster = machines.prepare_nodes();
    cluster.nodes[1].namespace = Some(inside.name().to_owned());
    let (first, hidden) = (&cluster.nodes[0], &cluster.nodes[1]);
    first.ok("init --hostname node1");

    forward(2377);
    let reason =
        "at 172.31.0.2:2377; it reaches it at 10.77.0.2, so use --advertise-addr 10.77.0.2";
    assert_refused(first, hidden, &join(first, "manager", ""), reason);

    machines.filter(2, "-t nat -F PREROUTING");
    forward(7777);
    let flags = "--hostname node2 --advertise-addr 10.77.0.2:7777";
    hidden.ok(&join(first, "manager", flags));
    let row = first.rows("node ls --filter name=node2").remove(0);
    assert_eq!(row["address"], "10.77.0.2:7777");
    assert_eq!(row["manager_status"], "reachable");
}

#[test]
fn the_laptop_and_ci_fail_over_to_managers_on_a_private_network() {
    let Some(machines) = Machines::new(3) else {
        return;
    };
    // The nodes use IPv6, which the users do not have. The second one has a public address on an interface.
    machines.hub.ip("addr del fd77::100/64 dev switch");
    machines.hub.ip("addr add 11.77.0.100/24 dev switch");
    machines.machine(2).ip("addr add 11.77.0.2/24 dev eth0");
    let cluster = machines.prepare_nodes();
    let first = &cluster.nodes[0];
    first.ok("init --hostname node1 --advertise-addr fd77::1");
    let laptop = Laptop::new(Some(&machines.hub));
    laptop.log_in(first, "--role administrator admin");

    let token = first.ok("join-token -q manager");
    for number in [2, 3] {
        cluster.nodes[number - 1].ok(&format!(
            "join --hostname node{number} --advertise-addr fd77::{number} --token {token} fd77::1"
        ));
    }
    laptop
        .ok("minicloud node update --label-add 'minicloud.public-address=10.77.0.3,no good' node3");
    wait_until("the context has both addresses", || {
        let context = laptop.ok("minicloud node ls; minicloud context export cloud");
        context.contains(r#""public_addresses":["11.77.0.2:2377","10.77.0.3:2377"]"#)
    });
    let exported = quote(laptop.ok("minicloud context export cloud"));
    let advice = cluster.nodes[2].ok("user create reader");
    assert!(advice.trim().ends_with(" 10.77.0.3"), "{advice}");
    let token = first.ok("user create -q ci");

    first.kill();
    let ci = Laptop::new(Some(&machines.hub));
    laptop.ok("minicloud network create one");
    ci.ok(&format!(
        "echo {exported} | minicloud context import production -; minicloud --context production network create two"
    ));
    ci.ok(&format!(
        "minicloud login {} 10.77.0.1,10.77.0.3; minicloud node ls",
        token.trim()
    ));
}

#[test]
fn a_manager_that_was_installed_again_is_told_how_to_remove_its_old_entry() {
    let cluster = crate::support::Cluster::with_managers(3);
    let (first, third) = (&cluster.nodes[0], &cluster.nodes[2]);
    let old = first.ok("node ls -q --filter name=node3");
    let old = old.trim();
    third.kill();
    std::fs::remove_dir_all(&third.data_dir).unwrap();
    wait_until("the node is down", || first.sees("node3", "down"));

    let flags = format!("--hostname node3 --dns-addr off --listen-addr {}", third.ip);
    let joined = third.cli(&join(first, "manager", &flags));
    let (demote, remove) = (format!("node demote {old}"), format!("node rm {old}"));
    let warning = String::from_utf8_lossy(&joined.stderr);
    assert!(
        joined.status.success() && warning.contains(&demote) && warning.contains(&remove),
        "{joined:?}"
    );

    assert!(first.refused(&remove).contains(&demote));
    first.ok(&demote);
    first.ok(&remove);
}
