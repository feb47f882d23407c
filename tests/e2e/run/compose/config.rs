//! `compose config` and `stack config`: the files that they read, and the mistakes that they find.
use serde_json::json;

use super::{compose, project, up, up_refused, write_file};
use crate::support::{guest, quote, wait_for};

/// Keys of the service `web`, which end at line 4 or later, and the error for them.
const MISTAKES: &[(&str, &str)] = &[
    (
        "hostname: two words",
        "4:15: services.web.hostname: invalid hostname 'two words'",
    ),
    (
        "mem_limit: 1k",
        "4:16: services.web.mem_limit: a memory limit of 1024 bytes is too low",
    ),
    (
        "deploy: {replicas: 1000000}",
        "4:24: services.web.deploy.replicas: 1000000 replicas are too many",
    ),
    (
        "healthcheck: {test: curl localhost, interval: 1ms}",
        "4:51: services.web.healthcheck.interval: the value must be between 100 ms and 24 hours",
    ),
    (
        "deploy: {placement: {preferences: [spread: zone]}}",
        "services.web.deploy.placement.preferences: cannot spread over 'zone'",
    ),
    (
        "deploy: {rollback_config: {failure_action: rollback}}",
        "services.web.deploy.rollback_config.failure_action: a rollback cannot be rolled back; use pause or continue",
    ),
    (
        "environment: {A: '{{.Task.No}}'}",
        "services.web.environment: invalid placeholder",
    ),
    (
        "x-minicloud: {egress_ca: compose.yml}",
        "services.web.x-minicloud.egress_ca: invalid file",
    ),
    (
        "volumes: [{type: bind, source: no, target: /a, bind: {create_host_path: false}}]",
        "4:15: no such file",
    ),
    (
        "volumes: ['./new:/a', './new:/../b']",
        "4:27: services.web.volumes: invalid mount target",
    ),
    (
        "configs: [{source: a, target: /b/}]\nconfigs: {a: {content: a}}",
        "services.web.configs: invalid target '/b/'",
    ),
    (
        "secrets: [a]\nsecrets: {a: {file: large}}",
        "5:21: secrets.a.file: secret 'coins_a' is too large",
    ),
    (
        "\n  other: {image: Not An Image}",
        "5:18: services.other.image: invalid image name",
    ),
    (
        "\n  other: {image: ./no.wasm}",
        "5:18: services.other.image: no such component file",
    ),
    (
        "ports: ['81:80', '127.0.0.1:8080:80']\n  other: {image: rng, ports: ['8080:80']}",
        "4:22: services.web.ports: port 8080/tcp is also published by service 'other'",
    ),
    (
        "\nnetworks: {default: {ipam: {config: [subnet: 10.0.0.0/33]}}}",
        "5:46: networks.default.ipam.config.subnet: invalid subnet '10.0.0.0/33'",
    ),
    (
        "networks: [a, b]\nnetworks:\n  a: {ipam: {config: [subnet: 10.7.5.0/24]}}\n  b: {ipam: {config: [subnet: 10.7.0.0/16]}}",
        "6:31: networks.a.ipam.config.subnet: subnet 10.7.5.0/24 overlaps network 'b'",
    ),
    (
        "x-minicloud: {egress: 10.7.0.0/24}\nnetworks: {default: {ipam: {config: [subnet: 10.7.0.0/16]}}}",
        "services.web.x-minicloud.egress: egress rule 10.7.0.0/24 overlaps",
    ),
];

#[test]
fn config_and_up_report_the_same_mistakes_and_create_nothing() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    write_file(&cluster, "large", &"a".repeat(600_000));

    for (keys, expected) in MISTAKES {
        let text = format!("services:\n  web:\n    image: rng\n    {keys}\n");
        std::fs::write(&file, text).unwrap();

        let error = node.refused(&format!("compose -p coins -f {} config -q", quote(&file)));
        assert!(
            error.contains("compose.yml:") && error.contains(expected),
            "{error}"
        );
        assert!(!error.contains(" --"), "the error names a flag: {error}");
        assert_eq!(up_refused(node, &file), error);
    }
    assert!(!node.data_dir.exists() && !cluster.folder().join("new").exists());
}

#[test]
fn services_can_share_a_port_on_other_addresses_or_in_host_mode() {
    let (cluster, file) = project(
        "services:
  a: {image: rng, ports: ['127.0.0.1:80:80', '81:80', {target: 80, published: 82, mode: host}, '83']}
  b: {image: rng, ports: ['127.0.0.2:80:80', '81:80/udp', {target: 80, published: 82, mode: host}, '83']}
",
    );
    compose(&cluster.nodes[0], &format!("-f {} config -q", quote(file)));
}

#[test]
fn files_in_utf_16_are_read_and_a_large_one_is_not_cut() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let write = |name: &str, text: &str| {
        let text = format!("\u{feff}{}", text.trim_start_matches('\u{feff}'));
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        std::fs::write(cluster.folder().join(name), bytes).unwrap();
    };
    write(
        "compose.yml",
        "\u{feff}services:\r\n  web:\r\n    image: $IMAGE\r\n    env_file: web.env",
    );
    write(".env", "\u{feff}IMAGE=rng\r\n");
    write("web.env", "A=1\rB=2");

    let command = format!("compose -p coins -f {} config --format json", quote(file));
    let printed: serde_json::Value = serde_json::from_str(&node.ok(&command)).unwrap();
    assert_eq!(printed["services"]["web"]["image"], "rng");
    assert_eq!(
        printed["services"]["web"]["environment"],
        json!({"A": "1", "B": "2"})
    );

    write_file(
        &cluster,
        ".env",
        &format!("{}\nIMAGE=rng", "#".repeat(16 << 20)),
    );
    let error = node.refused(&command);
    assert!(
        error.contains(".env: the file is larger than the limit of 16 MiB"),
        "{error}"
    );
}

#[test]
fn a_file_on_standard_input_is_read_once() {
    let (cluster, file) = project("name: shop\nservices: {web: {image: rng}}\n");
    let mut command = cluster.nodes[0].command("compose -f - config --services");
    let output = command
        .stdin(std::fs::File::open(file).unwrap())
        .output()
        .unwrap();
    assert_eq!(output.stdout, b"web\n", "{output:?}");
}

#[test]
fn stack_config_prints_a_service_that_has_only_a_build() {
    let (cluster, file) = project("services: {web: {build: .}}\n");
    let (node, file) = (&cluster.nodes[0], quote(file));

    let printed = node.ok(&format!("stack config -c {file}"));
    assert!(
        printed.contains("build:") && !printed.contains("image"),
        "{printed}"
    );
    let error = node.refused(&format!("stack deploy -c {file} shop"));
    assert!(error.contains("service 'web' has no image"), "{error}");
}

#[test]
fn names_with_dots_run_and_resolve() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let text = format!(
        "services:
  redis7.2:
    image: redis
    networks: {{back.end: {{aliases: [db.example.test]}}}}
    volumes: ['db.data:/data']
  by-name: &client
    image: '{}'
    command: resolve redis7.2
    networks: [back.end]
    x-minicloud: {{egress: none}}
    depends_on: [redis7.2]
  by-alias: {{<<: *client, command: resolve db.example.test.coins_back.end.minicloud}}
networks: {{back.end: }}
volumes: {{db.data: }}
",
        guest("test-cli2").display()
    );
    std::fs::write(&file, text).unwrap();
    up(node, &file, "-d");

    for client in ["by-name", "by-alias"] {
        let log = wait_for("the client prints its result", || {
            Some(compose(node, &format!("logs {client}"))).filter(|log| !log.is_empty())
        });
        assert!(log.contains("10.") && !log.contains("cannot"), "{log}");
    }
    assert!(node.ok("volume ls -q").contains("coins_db.data"));
    compose(node, "down -v --purge");
}
