//! If a service will not use the data that its owner means, the command says so.
use super::Desk;
use crate::connect::routes::site::assert_contains;
use crate::support::Cluster;

fn file(service: &str, volume: &str, target: &str) -> String {
    format!(
        "services: {{{service}: {{image: redis, deploy: {{replicas: 0}}, volumes: ['{volume}:{target}']}}}}
volumes: {{{volume}: {{}}}}"
    )
}

#[track_caller]
fn assert_quiet(output: &str) {
    assert!(!output.contains("warning"), "{output}");
}

#[test]
fn a_volume_at_the_wrong_target_is_reported() {
    const WARNING: &str = "this image keeps its data in /data";
    let desk = Desk::new();
    desk.write("compose.yml", file("db", "v", "/var/lib/redis"));
    assert_contains(&desk.ok("compose up -d"), WARNING);

    let create = |rest: &str| {
        desk.ok(&format!(
            "service create -d --replicas 0 --network shop_default {rest}"
        ))
    };
    for wrong in [
        "--mount source=a,target=/var/lib/redis redis",
        "--mount source=b,target=/db sqlite",
        "redis --appendonly yes",
    ] {
        assert_contains(&create(wrong), WARNING);
    }
    for right in [
        "--name right --mount source=c,target=/data --mount source=d,target=/dumps redis",
        "--mount source=e,target=/files rng",
        "redis",
    ] {
        assert_quiet(&create(right));
    }
    let updated = desk.ok("service update -d --mount-rm /data right");
    assert_contains(&updated, WARNING);
}

#[test]
fn a_volume_that_is_left_behind_is_named() {
    let desk = Desk::new();
    desk.write("compose.yml", file("db", "data", "/data"));
    assert_quiet(&desk.ok("deploy"));
    assert_quiet(&desk.ok("deploy"));

    desk.write("compose.yml", file("db", "data", "/other"));
    let moved = desk.ok("deploy --dry-run");
    assert_contains(&moved, "shop_data moves from /data to /other");

    let renamed = file("db", "db", "/data");
    let following_the_advice = renamed.replace("{db: {}}", "{db: {name: shop_data}}");
    desk.write("compose.yml", following_the_advice);
    assert_quiet(&desk.ok("deploy"));
    desk.write("compose.yml", &renamed);
    let deployed = desk.ok("deploy");
    assert_contains(&deployed, "shop_db will run without the volume shop_data");
    assert_contains(&deployed, "'name: shop_data'");
    assert_quiet(&desk.ok("deploy"));

    let other_name = desk.ok("deploy -p store --dry-run");
    assert_contains(&other_name, "store_db starts empty, and shop_db has");

    desk.write("compose.yml", file("db", "data", "/data"));
    desk.ok("compose -p mall up -d");
    desk.ok("compose -p mall down");
    desk.write("compose.yml", &renamed);
    let after_down = desk.ok("compose -p mall up -d");
    assert_contains(&after_down, "mall_db starts empty, and mall_data has");
    assert_contains(&desk.ok("compose -p mall down -v"), "mall_data  kept");
    assert_eq!(desk.names("volume"), ["mall_data", "shop_data", "shop_db"]);
}

#[test]
fn a_renamed_service_leaves_its_unnamed_volume_behind() {
    let desk = Desk::new();
    let file = |key| format!("services: {{{key}: {{image: sqlite, deploy: {{replicas: 0}}}}}}");
    desk.write("compose.yml", file("db"));
    desk.ok("volume create shop_db-data");
    desk.ok("deploy");
    assert_quiet(&desk.ok("deploy"));

    desk.write("compose.yml", file("database"));
    let deployed = desk.ok("deploy --prune");
    assert_contains(&deployed, "shop_db-data has the data of shop_db");
}

#[test]
fn a_renamed_directory_leaves_the_node_of_its_project_behind() {
    let mut cluster = Cluster::empty();
    cluster.add_node();
    cluster.add_node();
    let folder = cluster.folder().join("shop");
    let mut desk = Desk { cluster, folder };
    desk.write("compose.yml", file("db", "data", "/data"));
    assert_quiet(&desk.ok(&format!("compose up -d --address {}", desk.node().ip)));
    desk.ok("compose down");

    std::fs::rename(&desk.folder, desk.folder.with_file_name("store")).unwrap();
    desk.enter("store", &[]);
    desk.cluster.nodes.swap(0, 1);
    let started = desk.ok(&format!("compose up -d --address {}", desk.node().ip));
    assert_contains(&started, "has earlier data of this file");
    desk.ok("compose down -v");
}

#[test]
fn a_rollback_to_another_volume_names_both() {
    const WARNING: &str = "shop_db will have shop_old at /data, instead of shop_new";
    let desk = Desk::new();
    let new = file("db", "new", "/data");
    let labelled = new.replace("image:", "labels: [a=b], image:");
    for version in [file("db", "old", "/data"), new, labelled] {
        desk.write("compose.yml", version);
        desk.ok("deploy");
    }

    assert_quiet(&desk.ok("stack rollback shop"));
    assert_contains(&desk.ok("stack rollback shop 1"), WARNING);
    desk.ok("stack rollback shop");
    assert_contains(&desk.ok("service rollback -d shop_db"), WARNING);
}
