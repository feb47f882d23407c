//! How the requests of one connection are divided among services and tasks.
use super::site::{Site, VERSIONS, Visitor, assert_contains};
use crate::support::wait_until;

/// Sends 100 requests over one connection, and counts the answers of the tasks with this name. The test fails
/// if a request does.
#[track_caller]
fn share(visitor: &Visitor, version: &str, name: &str) -> usize {
    let answers = visitor.get(&format!("{version} --fail shop.localhost/[1-100]"));
    assert!(!answers.contains("curl:"), "{answers}");
    answers.matches(name).count()
}

#[test]
fn a_weight_sends_a_percentage_to_a_second_service() {
    let Some(site) = Site::start(1) else { return };
    site.create("stable", "test_streams", "--route shop.localhost");
    let printed = site.create(
        "canary",
        "test_streams",
        "--route shop.localhost --replicas 3",
    );
    let visitor = &site.serving(&["shop.localhost"])[0];
    let canary = || share(visitor, "--http2", "canary");
    assert_eq!(canary(), 0);
    assert!(!printed.contains("answers at"), "{printed}");

    site.ok("service update --weight 10 canary");
    assert_contains(&site.ok("service ls"), "shop.localhost, weight 10%");
    assert_contains(
        &site.ok("service rollback canary"),
        "'stable' gets the requests",
    );

    site.ok("service update --weight 10 canary");
    wait_until("the weight applies", || canary() > 0);
    for version in [VERSIONS[0], VERSIONS[1], "--http1.1 -H connection:close"] {
        let percent = share(visitor, version, "canary");
        assert!((8..=12).contains(&percent), "{version}: {percent}");
    }

    for (command, percent) in [
        ("service update --weight 100 canary", 100),
        ("service update --weight none canary", 0),
        ("service rm stable", 100),
    ] {
        site.ok(command);
        wait_until(command, || canary() == percent);
    }
}

#[test]
fn only_healthy_tasks_get_requests() {
    let Some(site) = Site::start(2) else { return };
    site.create(
        "web",
        "test_server",
        "--route shop.localhost --http-port 8000 --replicas 2 --restart-condition none \
         --health-http /health --health-interval 200ms",
    );
    let visitors = site.serving(&["shop.localhost"]);
    for visitor in &visitors {
        wait_until("both tasks get requests", || {
            (20..=80).contains(&share(visitor, "--http2", "web-1"))
        });
    }

    let answer = visitors[0].get("shop.localhost/sicken");
    let (sick, _) = answer.split_once(' ').unwrap();
    for visitor in &visitors {
        wait_until("the unhealthy task gets no requests", || {
            share(visitor, "--http2", sick) == 0
        });
    }

    // These tasks run and could answer, but never pass their checks.
    let options =
        "--detach --route shop.localhost --weight 25 --http-port 8000 --health-start-period 10m";
    for (name, guest, path) in [
        ("unready-socket", "test_server", "/garbage"),
        ("unready-component", "test_streams", "/late?ms=600000"),
    ] {
        site.create(name, guest, &format!("{options} --health-http {path}"));
        wait_until("the task runs", || {
            site.cluster.nodes[0]
                .rows(&format!("service ps {name}"))
                .iter()
                .any(|task| task["health"] == "starting")
        });
    }
    for visitor in &visitors {
        assert_eq!(share(visitor, "--http2", "unready"), 0);
    }
}
