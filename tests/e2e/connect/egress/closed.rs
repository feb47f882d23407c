//! Addresses that only an address rule opens. A server listens at each of them.
use super::echo::ECHO;
use super::probe::{Probe, attempts, authority};
use super::world::{PUBLIC, World};

/// The last two lead to 192.168.7.7 on networks with NAT64 or 6to4.
const NOT_PUBLIC: [&str; 8] = [
    "169.254.169.254",
    "10.200.0.7",
    "172.16.0.7",
    "192.168.7.7",
    "100.100.100.200",
    "fd00:ec2::254",
    "64:ff9b::c0a8:707",
    "2002:c0a8:707::1",
];
const LOOPBACK: [&str; 2] = ["127.0.0.1", "::1"];
/// Public addresses of the two nodes. They advertise other ones.
const OF_NODES: [[&str; 2]; 2] = [
    ["192.0.2.1", "2001:db8:1::1"],
    ["192.0.2.2", "2001:db8:1::2"],
];

#[test]
fn only_an_address_rule_opens_private_addresses_and_those_of_nodes() {
    let Some(world) = World::new(2) else { return };
    start_servers(&world);
    let closed = [&NOT_PUBLIC, OF_NODES.as_flattened()].concat();

    // The first node learns of the new addresses of the second after a few seconds.
    let public = world.probes("public", "");
    public[0].wait_for(&format!("tcp {} 1 4", OF_NODES[1][1]), "AccessDenied");

    for probe in &public {
        for ip in &closed {
            probe.check_denied(ip, ECHO);
        }
        probe.log_with("192.0.2.2:7 denied: the address is that of a node");
        other_forms_lead_nowhere(probe);
    }
    for probe in public
        .iter()
        .chain(&world.probes("named", "--egress *.example.com"))
    {
        a_name_cannot_lead_there_later(&world, probe);
    }
    assert_eq!(world.echo.take_reached(), [PUBLIC]);

    let opened = [&closed[..], &LOOPBACK].concat();
    let mut flags = "--egress db.example.com".to_owned();
    for ip in &opened {
        flags += &format!(" --egress {}", authority(ip, ECHO));
    }
    world
        .dns
        .change_at_second_look_up("db.example.com", "192.168.7.7");

    for probe in &world.probes("opened", &flags) {
        for ip in &opened {
            probe.check_allowed(ip, ECHO);
            assert_eq!(world.echo.take_reached(), [*ip]);
        }
        probe.check_denied("169.254.169.254", 80);

        probe.check_allowed("db.example.com", ECHO);
        assert_eq!(world.echo.take_reached()[0], "192.168.7.7");
    }
}

fn start_servers(world: &World) {
    for ip in NOT_PUBLIC {
        world.add_server(ip);
    }
    for ip in LOOPBACK {
        world.listen(world.machines.machine(1), ip, ECHO);
    }

    world
        .machines
        .hub
        .ip("route add 2001:db8:1::/64 dev switch");
    for (number, [v4, v6]) in (1..).zip(OF_NODES) {
        let machine = world.machines.machine(number);
        machine.ip(&format!("addr add {v4}/24 dev eth0"));
        machine.ip(&format!("addr add {v6}/64 dev eth0 nodad"));
        world.listen(machine, v4, ECHO);
        world.listen(machine, v6, ECHO);
    }
}

fn other_forms_lead_nowhere(probe: &Probe) {
    let check = |host: &str, http: &str, sockets: &str| {
        let [get, tcp, udp, _] = attempts(host, ECHO);
        probe.check(&get.command, http);
        probe.check(&tcp.command, sockets);
        probe.check(&udp.command, sockets);
    };

    // These mean the task itself.
    for host in ["127.0.0.1", "::1", "localhost"] {
        check(host, "ConnectionRefused", "ConnectionRefused");
    }

    // WASI forbids these addresses for sockets.
    check("::ffff:127.0.0.1", "ConnectionRefused", "InvalidArgument");
    for host in [
        "::ffff:169.254.169.254",
        "::ffff:192.0.2.1",
        "0.0.0.0",
        "::",
    ] {
        check(host, "HttpRequestDenied", "InvalidArgument");
    }

    // The resolver of the system would read these as addresses.
    for host in ["127.1", "2130706433", "0x7f.0.0.0x1", "0251.0376.0251.0376"] {
        for attempt in attempts(host, ECHO) {
            assert_ne!(probe.ask(&attempt.command), attempt.if_allowed, "{host}");
        }
    }
    probe.check_denied("fe80::1", ECHO);
    probe.check_denied("64:ff9b::192.0.2.2", ECHO);
}

fn a_name_cannot_lead_there_later(world: &World, probe: &Probe) {
    let addresses = [
        "127.0.0.1",
        "169.254.169.254",
        "192.168.7.7",
        "0.0.0.0",
        "::ffff:127.0.0.1",
        "fd00:ec2::254",
        "192.0.2.2",
    ];

    for (number, ip) in addresses.into_iter().enumerate() {
        for (way, attempt) in attempts("NAME", ECHO).into_iter().enumerate() {
            let name = format!("{}-{number}-{way}.example.com", probe.name);
            world.dns.change_at_second_look_up(&name, ip);

            let command = attempt.command.replace("NAME", &name);
            probe.check(&command, attempt.if_allowed);
            probe.check(&command, attempt.if_denied);
        }
    }
}
