//! `minicloud upgrade` on nodes in the background, under load.
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::process::Signal;

use super::{VERSION, newer_program};
use crate::run::copies::{ask, wait_for_copies};
use crate::support::laptop::Laptop;
use crate::support::programs::{Background, DEVELOPMENT_BUILD, output};
use crate::support::requests::Requests;
use crate::support::{Cluster, Node, guest, quote, wait_until};

/// Lets the node run a binary of its own, because an upgrade replaces it.
fn install(node: &mut Node, program: &std::path::Path) {
    let folder = node.data_dir.with_extension("bin");
    std::fs::create_dir(&folder).unwrap();
    node.ok("stop");
    node.program = folder.join("minicloud");
    std::fs::hard_link(program, &node.program).unwrap();
    node.ok("start");
}

fn versions(laptop: &Laptop) -> Vec<String> {
    let lines = laptop.ok("minicloud node ls --format '{{.EngineVersion}} {{.Availability}}'");
    lines.lines().map(str::to_owned).collect()
}

/// Acts as a load balancer: it sends requests to the node that the upgrade has not drained.
fn under_load(cluster: &Cluster, upgrade: impl FnOnce()) {
    let has_ended = AtomicBool::new(false);
    let is_drained = |index: usize| {
        let nodes = cluster.nodes[index].json("node ls");
        nodes.is_none_or(|nodes| {
            let mut nodes = nodes.as_array().unwrap().iter();
            !nodes.any(|node| {
                node["hostname"] == format!("node{}", index + 1) && node["availability"] == "active"
            })
        })
    };

    let (answered, failed) = std::thread::scope(|scope| {
        let balancer = scope.spawn(|| {
            let (mut answered, mut failed) = (0, 0);
            for index in (0..3)
                .cycle()
                .take_while(|_| !has_ended.load(Ordering::Relaxed))
            {
                if is_drained(index) {
                    continue;
                }
                let mut requests = Requests::start(SocketAddr::new(cluster.nodes[index].ip, 8000));
                while !has_ended.load(Ordering::Relaxed) && !is_drained(index) {
                    std::thread::sleep(std::time::Duration::from_millis(300));
                }
                requests.stop();
                (answered, failed) = (answered + requests.answered(), failed + requests.failed());
            }
            (answered, failed)
        });
        let upgraded = std::panic::catch_unwind(std::panic::AssertUnwindSafe(upgrade));
        has_ended.store(true, Ordering::Relaxed);
        upgraded.unwrap();
        balancer.join().unwrap()
    });
    assert!(
        failed == 0 && answered > 100,
        "{failed} requests failed, and {answered} did not"
    );
}

#[test]
#[ignore = "restarts nodes for minutes; cargo xtask test --full runs it"]
fn three_nodes_go_back_from_a_crash_and_then_upgrade_without_a_lost_request() {
    let mut cluster = Cluster::with_managers(3);
    let program = cluster.folder().join("minicloud");
    output(&format!(
        "strip -o {} {}",
        quote(&program),
        quote(DEVELOPMENT_BUILD)
    ));
    for node in &mut cluster.nodes {
        install(node, &program);
    }
    let (manager, (newer, version)) =
        (&cluster.nodes[0], newer_program(&program, cluster.folder()));
    let laptop = Laptop::of_user(manager, "--role administrator admin");
    manager.ok("service create -q --name web --replicas 2 -p 8000:80 hasher");
    let files = quote(guest("test-files"));
    manager.ok(&format!("service create -q --name files -p 7000:7000 --mount source=data,target=/data,copies=3 {files}"));
    wait_for_copies(manager, 3);
    assert_eq!(ask(manager, "put /data/kept text"), "ok");

    laptop.refused("echo text > text; minicloud upgrade text", "no executable");
    laptop.refused("minicloud upgrade /bin/true", "another program");
    laptop.refused(
        &format!("minicloud upgrade {}", quote(&program)),
        "use a newer version",
    );

    // It works on the first node, and crashes on the second one.
    let script = format!(
        "#!/bin/bash\n[ $1 = --version ] || mkdir {} 2>/dev/null || kill -SEGV $$\nexec -a \"$0\" {} \"$@\"\n",
        quote(cluster.folder().join("first")),
        quote(cluster.folder().join("minicloud-newer")),
    );
    std::fs::hard_link(&newer, cluster.folder().join("minicloud-newer")).unwrap();
    std::fs::write(laptop.home().join("crashes"), script).unwrap();
    under_load(&cluster, || {
        let outcome = laptop.run("minicloud upgrade crashes");
        assert!(
            outcome.out.contains(&format!(" runs {version}")),
            "{outcome:?}"
        );
        assert!(
            outcome.err.contains("has gone back") && outcome.err.contains("SIGSEGV"),
            "{outcome:?}"
        );
    });
    assert_eq!(versions(&laptop), vec![format!("{VERSION} Active"); 3]);

    // Somebody has installed the new binary on two machines, and has restarted only one of their nodes.
    for node in &cluster.nodes[1..] {
        std::fs::remove_file(&node.program).unwrap();
        std::fs::hard_link(&newer, &node.program).unwrap();
    }
    cluster.nodes[2].ok("stop");
    cluster.nodes[2].ok("start");
    wait_for_copies(manager, 3);

    let leader = wait_for_leader(&cluster);
    under_load(&cluster, || {
        let first =
            Background::start(laptop.command(&format!("exec minicloud upgrade {}", quote(&newer))));
        assert!(
            !first
                .line_with(" runs ")
                .contains(&format!("node{}", leader + 1))
        );
        first.signal(Signal::KILL);
        assert!(
            laptop
                .ok("minicloud upgrade")
                .ends_with(&format!("All nodes run {version}.\n"))
        );
    });
    assert_eq!(versions(&laptop), vec![format!("{version} Active"); 3]);
    wait_until("the task has its file", || {
        ask(manager, "exists /data/kept") == "true"
    });
    for node in &cluster.nodes {
        assert_eq!(node.ok("--version"), format!("minicloud {version}\n"));
    }

    // An older binary starts the kept one, but only for its owner.
    manager.ok("stop");
    std::fs::remove_file(&manager.program).unwrap();
    std::fs::hard_link(&program, &manager.program).unwrap();
    let programs = quote(manager.data_dir.join("programs"));
    output(&format!("chmod o+w {programs}"));
    assert!(
        manager
            .refused("start")
            .contains("which other users can change")
    );
    output(&format!("chmod o-w {programs}"));
    manager.ok("start");
    assert!(
        manager
            .ok("version")
            .contains(&format!("Node:    {version}"))
    );
}

fn wait_for_leader(cluster: &Cluster) -> usize {
    crate::support::wait_for("there is a leader", || cluster.leader(0))
}
