//! Rolling updates under the load of h2load.
use std::sync::Arc;

use super::site::Site;
use crate::support::quote;

const REQUESTS_PER_RUN: usize = 100;
const BODY_BYTES: usize = 3000;

#[test]
fn a_rolling_update_of_a_component_loses_no_request() {
    update_under_load(
        "test_http3",
        "--replicas 2 --update-order stop-first --route shop.localhost",
    );
}

#[test]
fn an_update_of_a_single_task_with_h2c_loses_no_request() {
    update_under_load("test_http2", "--route shop.localhost,protocol=h2c");
}

#[test]
fn a_rolling_update_of_a_server_on_a_socket_loses_no_request() {
    update_under_load(
        "test_server",
        "--replicas 2 --route shop.localhost,port=8000 --health-tcp 8000",
    );
}

/// Sends `GET` and `POST` to both nodes while all tasks are replaced.
fn update_under_load(component: &str, flags: &str) {
    let Some(site) = Site::start(2) else { return };
    site.create("web", component, flags);
    let visitors = site.serving(&["shop.localhost"]);
    let manager = &site.cluster.nodes[0];
    let old_tasks = manager.running("web");

    std::fs::write(site.file("body"), [b'x'; BODY_BYTES]).unwrap();
    let post = format!(
        "--data {} https://shop.localhost/body",
        quote(site.file("body"))
    );
    let get = "https://shop.localhost/slow?ms=20";

    std::thread::scope(|scope| {
        let updates = Arc::new(scope.spawn(|| {
            // The other clients start in the meantime.
            visitors[0].h2load(REQUESTS_PER_RUN, get);
            site.ok("service update --force web");
        }));

        for visitor in &visitors {
            for request in [get, &post] {
                let updates = updates.clone();
                scope.spawn(move || {
                    while !updates.is_finished() {
                        visitor.h2load(REQUESTS_PER_RUN, request);
                    }
                });
            }
        }
    });

    let tasks = manager.running("web");
    assert_eq!(tasks.len(), old_tasks.len());
    for task in tasks {
        assert!(old_tasks.iter().all(|old| old["id"] != task["id"]));
    }
}

#[test]
fn old_tasks_get_requests_while_an_update_changes_the_http_port() {
    let Some(site) = Site::start(1) else { return };
    site.create("web", "test_streams", "--route web.localhost");

    // No node accepts the new task. The new route shows that the node has seen the update.
    site.ok("service update --detach --http-port 81 --route-add new.localhost --update-order start-first \
         --constraint-add node.hostname==none web");
    site.serving(&["new.localhost", "web.localhost"]);
}
