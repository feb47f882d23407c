//! Routes with the option `sticky`.
use std::collections::BTreeSet;

use super::site::{Site, VERSIONS, Visitor, assert_contains};
use crate::support::wait_until;

const URL: &str = "chat.localhost";
const SERVER: &str = "--http-port 8000 --route chat.localhost,sticky=cookie";

/// Returns the cookies that a response sets, without their attributes.
fn cookies(response: &str) -> Vec<String> {
    let lines = response.lines();
    let values = lines.filter_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    values.map(str::to_owned).collect()
}

/// Returns the task of `test_server` that has answered, and the cookie that the response sets.
#[track_caller]
fn visit(visitor: &Visitor, arguments: &str) -> (String, Option<String>) {
    let response = visitor.get(&format!("-i --fail {arguments}"));
    let (head, body) = response.split_once("\r\n\r\n").expect(&response);
    let (task, _) = body.split_once(' ').expect(&response);
    assert!(!response.contains("curl:"), "{response}");
    (task.to_owned(), cookies(head).pop())
}

#[test]
fn a_visitor_keeps_its_task_through_all_nodes_until_the_task_is_unhealthy() {
    let Some(site) = Site::start(2) else { return };
    let health = "--health-http /health --health-interval 200ms --restart-condition none";
    site.create(
        "chat",
        "test_server",
        &format!("{SERVER} --replicas 3 {health}"),
    );
    let routes = "--http-port 8000 --route other.localhost,sticky=cookie";
    site.create("other", "test_server", routes);
    let visitors = site.serving(&[URL, "other.localhost"]);
    assert_contains(&site.ok("service inspect chat"), "sticky=cookie");
    for visitor in &visitors {
        let mut tasks = BTreeSet::new();
        wait_until("new visitors reach all tasks", || {
            tasks.insert(visit(visitor, URL).0);
            tasks.len() == 3
        });
    }

    let first = visitors[0].get(&format!("-i {URL}"));
    assert_contains(&first, "; Path=/; Secure; HttpOnly\r\n");
    assert_contains(&first, "cache-control: private");

    let (task, cookie) = visit(&visitors[0], URL);
    let cookie = cookie.unwrap();
    let upgrade = "--http1.1 -H connection:upgrade -H upgrade:websocket";
    for visitor in &visitors {
        for options in [VERSIONS[0], VERSIONS[1], "-d body", upgrade].repeat(3) {
            let request = format!("{options} -H cookie:a=1 -H cookie:{cookie} {URL}");
            assert_eq!(visit(visitor, &request), (task.clone(), None), "{request}");
        }
    }

    let (name, _) = cookie.split_once('=').unwrap();
    let foreign = visit(&visitors[0], "other.localhost").1.unwrap();
    let (_, foreign_task) = foreign.split_once('=').unwrap();
    for value in [foreign_task, "", "10.0.0.1", "zzzzzzzzzzzz"] {
        let (task, new) = visit(&visitors[1], &format!("-H cookie:{name}={value} {URL}"));
        assert!(task.starts_with("chat-") && new.is_some(), "{value}");
    }

    visit(&visitors[0], &format!("-b {cookie} {URL}/sicken"));
    for visitor in &visitors {
        let request = format!("-b {cookie} {URL}");
        wait_until("another task answers", || {
            visit(visitor, &request).0 != task
        });

        let (next, new) = visit(visitor, &request);
        let request = format!("-b {} {URL}", new.unwrap());
        assert_eq!(visit(visitor, &request), (next, None));
    }
}

#[test]
fn a_visitor_keeps_its_release_and_wakes_its_task() {
    let Some(site) = Site::start(1) else { return };
    site.create(
        "stable",
        "test_server",
        &format!("{SERVER} --replicas 2 --idle-timeout 1s"),
    );
    let routes = "--http-port 8000 --route chat.localhost --weight 50";
    site.create("canary", "test_server", routes);
    let visitor = &site.serving(&[URL])[0];

    let mut sessions = BTreeSet::new();
    wait_until("new visitors reach both services", || {
        sessions.insert(visit(visitor, URL));
        sessions.len() == 3
    });
    wait_until("the tasks sleep", || {
        site.ok("service ps stable").matches("Sleeping").count() == 2
    });
    for (task, cookie) in sessions {
        let request = format!("-b {} {URL}", cookie.unwrap());
        for _ in 0..4 {
            assert_eq!(visit(visitor, &request), (task.clone(), None));
        }
    }

    let upgrade = "--http1.1 -H connection:upgrade -H upgrade:websocket -H sec-websocket-key:a";
    let switched = visitor.get(&format!("-i --max-time 2 {upgrade} {URL}/websocket"));
    assert_contains(&switched, "101 Switching Protocols");
    assert_eq!(cookies(&switched).len(), 1, "{switched}");
}

#[test]
fn the_cookie_joins_those_of_the_task_and_is_never_repeated_from_the_cache() {
    let Some(site) = Site::start(1) else { return };
    site.create("web", "test_http3", "--route chat.localhost,sticky-name=io");
    let visitor = &site.serving(&[URL])[0];

    let both = cookies(&visitor.get(&format!("-i {URL}/constant?is=cookie")));
    assert!(both.len() == 2 && both[1].starts_with("io="), "{both:?}");

    let [first, repeated] = [(); 2].map(|()| visitor.get(&format!("-i {URL}/constant")));
    assert_eq!(first.lines().last(), repeated.lines().last());
    assert_eq!(cookies(&first), both[1..]);
    assert!(cookies(&repeated).is_empty() && !repeated.contains("private"));
}
