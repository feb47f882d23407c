//! Images across an upgrade, which changes the bundled components and what an image can contain.
use super::{TOO_OLD, V0_4, V0_5, old_node, old_program};
use crate::support::programs::minicloud;
use crate::support::{Cluster, DNS_PORT, quote, wait_for, wait_until};

#[test]
#[ignore = "needs the old versions; cargo xtask test --part upgrade builds them and runs this"]
fn a_service_that_never_ran_starts_after_the_upgrade() {
    for version in TOO_OLD {
        let Some(old) = old_program(version) else {
            continue;
        };
        let mut cluster = old_node(&old);
        let node = &mut cluster.nodes[0];
        node.ok("service create --name rng --replicas 0 -p 8001:80 rng");
        node.ok("stop");

        node.program = minicloud().into();
        node.ok("start");
        node.ok("service scale -d rng=1");
        let (status, _) = wait_for("the service answers", || node.http(8001, "/"));
        assert_eq!(status, 200, "{version}");
    }
}

#[test]
#[ignore = "needs version 0.5.0; cargo xtask test --part upgrade builds it and runs this"]
fn what_an_old_worker_would_ignore_is_refused() {
    let Some(old) = old_program(V0_5) else { return };
    let mut cluster = Cluster::with_workers(0);
    cluster.add_node();
    cluster.nodes[1].program = old;

    let [manager, worker] = &cluster.nodes[..] else {
        panic!("the cluster has two nodes");
    };
    let (token, ip) = (manager.ok("join-token -q worker"), worker.ip);
    worker.ok(&format!(
        "join --hostname old --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT} --token {} {}:2377",
        token.trim(),
        manager.ip
    ));
    wait_until("the worker is ready", || manager.sees("old", "ready"));

    let file = cluster.folder().join("compose.yml");
    std::fs::write(
        &file,
        "services: {web: {image: rng, logging: {driver: none}}}",
    )
    .unwrap();
    let error = manager.refused(&format!("stack deploy -c {} shop", quote(&file)));
    assert!(error.contains("node old runs 0.5.0"), "{error}");
    manager.ok("service create --constraint node.hostname==old rng");
}

#[test]
#[ignore = "needs version 0.4.0; cargo xtask test --part upgrade builds it and runs this"]
fn images_that_version_0_4_has_built_keep_running() {
    let Some(old) = old_program(V0_4) else { return };
    let mut cluster = old_node(&old);
    for (image, file, text) in [
        ("site", "index.html", "hello"),
        (
            "schema",
            "1_notes.sql",
            "CREATE TABLE notes (text); INSERT INTO notes VALUES ('kept');",
        ),
    ] {
        let folder = cluster.folder().join(image);
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(folder.join(file), text).unwrap();
        cluster.nodes[0].ok(&format!("build -t {image} {}", quote(&folder)));
    }

    let node = &mut cluster.nodes[0];
    node.ok("service create --name site -p 8001:80 site");
    node.ok("stop");
    node.program = minicloud().into();
    node.ok("start");
    let page = wait_for("the site answers", || node.http(8001, "/"));
    assert_eq!(page, (200, "hello".to_owned()));

    node.ok("network create --attachable back");
    node.ok("service create --name db --network back --mount source=db,target=/data sqlite");
    node.ok("run --rm --network back --env DATABASE_URL=http://db schema");
    assert!(node.ok("sql db 'SELECT text FROM notes'").contains("kept"));
}
