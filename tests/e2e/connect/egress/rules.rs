//! Each kind of rule, in each place where a user can write it, and the explanation of a refusal.
use super::echo::ECHO;
use super::probe::Probe;
use super::world::{PUBLIC, STALLED, World};
use crate::support::{guest, quote, wait_until};

const DATABASE: &str = "10.1.0.7";
/// A public address that no name has.
const UNNAMED: &str = "198.51.100.10";

/// An echo server listens at each of these.
const DESTINATIONS: [(&str, u16); 7] = [
    ("api.example.com", ECHO),
    ("api.example.com", 5432),
    ("a.b.example.com", ECHO),
    ("example.com", ECHO),
    (UNNAMED, ECHO),
    (DATABASE, 5432),
    (DATABASE, ECHO),
];

/// The rules, with the indexes of the destinations that they allow.
const RULES: [(&str, &[usize]); 6] = [
    ("none", &[]),
    ("public", &[0, 1, 2, 3, 4]),
    ("api.example.com", &[0, 1]),
    ("api.example.com:7", &[0]),
    ("*.example.com", &[0, 1, 2]),
    ("10.1.0.0/16:5432", &[5]),
];

#[test]
fn a_task_reaches_and_looks_up_only_what_its_rules_allow() {
    let Some(world) = World::new(1) else { return };
    world.add_server(UNNAMED);
    world.add_server(DATABASE);
    for ip in [PUBLIC, DATABASE] {
        world.listen(&world.machines.hub, ip, 5432);
    }
    assert!(!world.manager().ok("network ls").contains("egress"));

    // This is first, because the first network of a cluster would get the subnet of the database.
    rules_in_a_compose_file(&world);
    rules_in_create_and_update(&world);
    rules_in_run(&world);
    a_name_rule_covers_only_the_look_ups_of_the_same_task(&world);
    internal_networks_have_no_default(&world);
    a_refusal_is_explained_once(&world);
    the_default_of_the_cluster_applies_at_once(&world);
}

fn check_rule(world: &World, probe: &Probe, (rule, allowed): (&str, &[usize])) {
    for (index, (host, port)) in DESTINATIONS.into_iter().enumerate() {
        if allowed.contains(&index) {
            probe.check_allowed(host, port);
        } else {
            probe.check_denied(host, port);
        }
    }

    if rule != "public" {
        probe.check_denied("secret.example.org", ECHO);
    }
    probe.check("tcp secret-service 7 4", "NameUnresolvable");
    assert_eq!(world.dns.queries("secret"), 0, "{rule}");
}

fn rules_in_a_compose_file(world: &World) {
    let image = guest("test_egress2").display().to_string();
    let mut text = "services:\n".to_owned();
    for (port, (rule, _)) in (9000..).zip(RULES) {
        text += &format!(
            "  s{port}: {{image: '{image}', ports: ['{port}:80'], x-minicloud: {{egress: ['{rule}']}}}}\n"
        );
    }
    text += &format!(
        "  plain: {{image: '{image}', ports: ['9100:80'], x-minicloud: {{egress_ca: service-ca.pem}}}}\n"
    );
    text += &format!(
        "  alone: {{image: '{}', network_mode: none, command: udp-client {PUBLIC} {ECHO}}}\n",
        guest("test-cli2").display()
    );

    let file = world.nginx.file("compose.yml");
    std::fs::write(&file, text).unwrap();
    let manager = world.manager();
    manager.ok(&format!("stack deploy --detach -c {} shop", quote(&file)));

    for (port, rule) in (9000..).zip(RULES) {
        check_rule(world, &Probe::new(world, rule.0, port).started(), rule);
    }
    let plain = Probe::new(world, "shop_plain", 9100).started();
    plain.check("get https://service.example.com/", "200 hello");

    Probe::new(world, "shop_alone", 0).log_with(&format!("{PUBLIC}:{ECHO} denied"));
    let is_attached = |name| {
        manager
            .ok(&format!("service inspect --pretty {name}"))
            .contains("shop_default")
    };
    assert!(is_attached("shop_plain") && !is_attached("shop_alone"));
    manager.ok("service rm shop_alone");

    let network = manager.ok("network inspect shop_default");
    assert!(network.contains("10.2.0.0/"), "{network}");
    let error = manager.refused("service update --egress 10.0.0.0/8 shop_plain");
    assert!(error.contains("overlaps network 'shop_default'"), "{error}");
}

fn rules_in_create_and_update(world: &World) {
    let [_, updated] = world.probes("updated", "");
    for (number, rule) in RULES.into_iter().enumerate() {
        let flag = format!("--egress {}", rule.0);
        for probe in &world.probes(&format!("rule{number}-"), &flag) {
            check_rule(world, probe, rule);
        }

        updated.update(&flag);
        check_rule(world, &updated, rule);
    }
}

fn rules_in_run(world: &World) {
    let image = quote(guest("test-cli2"));
    let command = |flags: &str, index: usize| {
        let (host, port) = DESTINATIONS[index];
        format!("run --rm {flags} {image} udp-client {host} {port}")
    };
    world.manager().ok(&command("", 0));

    for (rule, allowed) in RULES {
        let flag = format!("--egress {rule}");
        if let Some(last) = allowed.last() {
            world.manager().ok(&command(&flag, *last));
        }

        let denied = allowed.last().map_or(0, |last| last + 1);
        let error = world.manager().refused(&command(&flag, denied));
        assert!(error.contains("allow it with --egress"), "{rule}: {error}");
    }
}

fn a_name_rule_covers_only_the_look_ups_of_the_same_task(world: &World) {
    for probe in &world.probes("named", "--egress own.example.com") {
        probe.check_denied(PUBLIC, ECHO);

        let queries = world.dns.queries("own.example.com");
        probe.check_allowed("own.example.com", ECHO);
        assert!(world.dns.queries("own.example.com") > queries);

        probe.check(&format!("tcp {PUBLIC} {ECHO} 4"), "4 bytes");
        probe.check(&format!("get http://{PUBLIC}/"), "HttpRequestDenied");
    }
}

fn internal_networks_have_no_default(world: &World) {
    world.manager().ok("network create --internal back");
    world.manager().ok("network create front");

    for (name, flags, rule) in [
        ("inner", "", RULES[0]),
        ("both", "--network front", RULES[1]),
        ("excepted", "--egress api.example.com", RULES[2]),
    ] {
        for probe in &world.probes(name, &format!("--network back {flags}")) {
            check_rule(world, probe, rule);
            probe.check("get http://inner2/", "200 unknown command");
        }
    }
}

fn a_refusal_is_explained_once(world: &World) {
    let flags = "--egress 10.1.0.7:5432 --egress default";
    let line = format!(
        "connection to 10.1.0.7:5432 denied: the address is private; allow it with {flags}"
    );

    for probe in &world.probes("refused", "") {
        probe.check_denied(DATABASE, 5432);
        wait_until("the status of the task explains the refusal", || {
            world
                .manager()
                .ok(&format!("service ps {}", probe.name))
                .contains(&line)
        });

        // When the log has this later line, it has all earlier ones.
        probe.check_denied(DATABASE, ECHO);
        let log = probe.log_with("connection to 10.1.0.7:7 denied");
        assert_eq!(log.matches(&line).count(), 1, "{log}");

        probe.update(flags);
        probe.check_allowed(DATABASE, 5432);
        probe.check_allowed(PUBLIC, ECHO);
    }
}

fn the_default_of_the_cluster_applies_at_once(world: &World) {
    let probes = world.probes("default", "");
    let [own, _] = world.probes("own", "--egress public");
    let stall = format!("tcp {PUBLIC} {STALLED} 4");
    let stalled = || world.sockets_to(&format!("{PUBLIC}:{STALLED}"));

    let _kept = own.begin(&stall);
    let open = probes.each_ref().map(|probe| probe.begin(&stall));
    for probe in &probes {
        probe.check("get https://api.example.com/", "200 hello");
    }
    wait_until("the connections are open", || stalled() == 3);

    world.manager().ok("update --egress none");
    for (probe, open) in probes.iter().zip(open) {
        let result = open.result();
        assert!(result.starts_with("read failed"), "{result}");
        probe.check("get https://api.example.com/", "HttpRequestDenied");
        check_rule(world, probe, RULES[0]);
    }
    assert_eq!(stalled(), 1);
    own.check_allowed(PUBLIC, ECHO);

    world.manager().ok("update --egress *.example.com");
    for probe in &probes {
        probe.wait_for("get https://api.example.com/", "200 hello");
        check_rule(world, probe, RULES[4]);
    }
}
