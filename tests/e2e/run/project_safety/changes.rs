//! Changes to a deployed stack that must take effect, or be refused.
use serde_json::json;

use super::Desk;
use crate::connect::routes::site::assert_contains;
use crate::support::guest;

#[test]
fn a_change_to_a_network_is_refused_before_any_service_changes() {
    let desk = Desk::new();
    let write = |replicas: u32, network: &str| {
        let service =
            format!("{{image: hasher, networks: [back], deploy: {{replicas: {replicas}}}}}");
        desk.write(
            "compose.yml",
            format!("{{services: {{web: {service}}}, networks: {{back: {network}}}}}"),
        );
    };
    write(0, "{}");
    desk.ok("deploy");

    for (key, network) in [
        ("internal", "{internal: true}"),
        ("attachable", "{attachable: true}"),
        ("subnet", "{ipam: {config: [{subnet: 10.77.0.0/24}]}}"),
        ("labels", "{labels: {tier: back}}"),
    ] {
        write(1, network);
        for command in [
            "deploy",
            "deploy --dry-run",
            "stack deploy -c compose.yml shop",
        ] {
            let error = format!("'{key}' of the network shop_back cannot change");
            assert_contains(&desk.refused(command), &error);
        }
    }
    assert!(desk.node().running("shop_web").is_empty());

    write(1, "{internal: true, name: shop_inner}");
    desk.ok("deploy");
    assert_contains(&desk.ok("network inspect shop_inner"), "shop_web");

    write(1, "{}");
    desk.ok("deploy --preview pr-1");
    write(1, "{internal: true}");
    assert_contains(&desk.refused("deploy --preview pr-1"), "cannot change");
}

#[test]
fn a_volume_that_a_new_job_mounts_gets_a_snapshot() {
    let desk = Desk::new();
    desk.write("job.wasm", std::fs::read(guest("test-cli2")).unwrap());
    let write = |command: &str| {
        let job = json!({
            "image": "./job.wasm", "command": command, "restart": "no", "deploy": {"mode": "replicated-job"},
            "volumes": ["data:/data", "seed:/seed:ro"],
        });
        let file = json!({"services": {"migrate": job}, "volumes": {"data": {}, "seed": {}}});
        desk.write("compose.yml", file.to_string());
    };
    write("hello");
    desk.ok("deploy");

    write("panic");
    assert_contains(
        &desk.refused("deploy"),
        "volume restore --force shop_data@deploy-2",
    );
    assert_eq!(desk.names("volume snapshot"), ["shop_data@deploy-2"]);
}

#[test]
fn a_single_worker_stops_before_its_successor_starts() {
    let desk = Desk::new();
    desk.write("idle.wasm", std::fs::read(guest("test-cli2")).unwrap());
    let idle = json!({"image": "./idle.wasm", "command": "sleep 3600000"});
    let mut services = json!({"scheduler": idle, "api": idle, "web": idle});
    services["web"]["ports"] = json!(["8000:80"]);
    services["web"]["environment"] = json!({"API": "http://api:80"});
    desk.write("compose.yml", json!({"services": services}).to_string());
    desk.ok("deploy");

    for (service, order) in [
        ("scheduler", "stop-first"),
        ("api", "start-first"),
        ("web", "start-first"),
    ] {
        let shown = desk.ok(&format!("service inspect --pretty shop_{service}"));
        assert_contains(&shown, &format!("Rolling update:     1 at once, {order}"));
    }
}

#[test]
fn mistakes_and_flags_of_docker_are_handled_before_any_work() {
    let desk = Desk::new();
    desk.write("compose.yml", "services: {web: {build: missing}}");
    let error = desk.refused("deploy --preview feature/Add_cart");
    assert_contains(&error, "invalid name 'feature/Add_cart'");
    desk.ok("image prune -f");
}
