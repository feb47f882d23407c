//! How `up` waits for dependencies: it continues when they are healthy or complete, and fails with
//! the reason if that cannot happen.
use std::path::Path;
use std::time::{Duration, Instant};

use super::{compose, foreground, project, running, up, up_command, up_refused};
use crate::support::{Node, guest, wait_until};

/// Returns a compose file with the service `first`, which has these keys, and the service `second`,
/// which depends on it with this condition.
fn two_services(first: &str, condition: &str) -> String {
    let image = guest("test-cli2").display().to_string();
    format!(
        "services:
  first: {{image: '{image}', {first}}}
  second:
    image: '{image}'
    command: [args, two]
    depends_on: {{first: {{condition: {condition}}}}}
"
    )
}

/// Runs `up`, which must fail soon and without starting the second service, and returns the error.
#[track_caller]
fn up_gives_up(node: &Node, file: &Path) -> String {
    let started = Instant::now();
    let error = up_refused(node, file);
    let elapsed = started.elapsed();
    assert!(
        elapsed < Duration::from_secs(45),
        "up took {elapsed:?}: {error}"
    );
    assert!(
        !compose(node, "ps -a").contains("second-1"),
        "the service that waits is not started: {error}"
    );
    error
}

#[test]
fn up_waits_until_a_dependency_completes() {
    let (cluster, file) = project(&two_services(
        "command: [sleep, '7000']",
        "service_completed_successfully",
    ));
    let node = &cluster.nodes[0];

    let started = Instant::now();
    up(node, &file, "-d");
    // The task counts as stable earlier, but `up` must wait until it is complete.
    assert!(started.elapsed() > Duration::from_secs(6));
    assert!(compose(node, "logs second").contains("[\"two\"]"));
    compose(node, "down");

    let text = two_services("command: [exit, '1']", "service_completed_successfully");
    std::fs::write(&file, text).unwrap();
    let error = up_gives_up(node, &file);
    assert!(
        error.contains("error: service 'first' did not complete successfully: exit code 1"),
        "{error}"
    );
    compose(node, "down");
}

#[test]
fn up_gives_up_when_a_dependency_keeps_failing() {
    let check = "healthcheck: {test: [CMD, nc, -z, localhost, '1'], interval: 5s, retries: 20}";
    let (cluster, file) = project(&two_services(
        &format!("command: [exit, '1'], restart: always, {check}"),
        "service_healthy",
    ));
    let node = &cluster.nodes[0];
    let error = up_gives_up(node, &file);
    assert!(
        error.contains(
            "error: dependency failed to start: \
             service 'first': coins_first.1 failed 3 times: exit code 1"
        ),
        "{error}"
    );
    compose(node, "down");

    let check = "healthcheck: {test: [CMD, nc, -z, localhost, '1'], interval: 200ms, retries: 2}";
    let text = two_services(
        &format!("command: [sleep, '60000'], restart: always, {check}"),
        "service_healthy",
    );
    std::fs::write(&file, text).unwrap();
    let error = up_gives_up(node, &file);
    assert!(
        error.contains("service 'first': coins_first.1 is unhealthy: "),
        "{error}"
    );
    compose(node, "down");
}

#[test]
fn up_shows_logs_while_it_waits_for_a_dependency() {
    let image = guest("test-cli2").display().to_string();
    let text = two_services(
        "command: [await, /gate/open], volumes: ['./gate:/gate']",
        "service_completed_successfully",
    ) + &format!("  third: {{image: '{image}', command: [args, three]}}\n");
    let (cluster, file) = project(&text);
    let node = &cluster.nodes[0];
    let gate = cluster.folder().join("gate");
    std::fs::create_dir(&gate).unwrap();

    let mut up = foreground(node, &up_command(node, &file, ""));
    let line = up.next_line().expect("the third service writes a line");
    assert!(
        line.starts_with("third-1") && line.contains("three"),
        "{line}"
    );
    wait_until("only the first service runs", || {
        running(node) == ["first-1"]
    });

    std::fs::write(gate.join("open"), "").unwrap();
    let line = up.next_line().expect("the second service writes a line");
    assert!(
        line.starts_with("second-1") && line.contains("two"),
        "{line}"
    );
    assert_eq!(up.code(), Some(0));
    assert_eq!(up.next_line(), None, "each line is shown once");
    compose(node, "down");
}

#[test]
fn up_in_the_foreground_waits_for_a_service_whose_log_it_does_not_show() {
    let image = guest("test-cli2").display().to_string();
    let (cluster, file) = project(&format!(
        "services:\n  quiet: {{image: '{image}', command: [sleep, '3000'], attach: false}}\n"
    ));
    let node = &cluster.nodes[0];

    let started = Instant::now();
    assert_eq!(up(node, &file, ""), "");
    assert!(
        started.elapsed() > Duration::from_secs(3),
        "up ends with the last task"
    );
    compose(node, "down");
}

#[test]
fn ps_shows_the_health_of_a_task() {
    let (cluster, file) = project(
        "services:
  rng:
    image: rng
    healthcheck: {test: [CMD, curl, -f, 'http://localhost/'], interval: 200ms}
",
    );
    let node = &cluster.nodes[0];
    up(node, &file, "-d");
    let shown = compose(node, "ps rng");
    assert!(shown.contains("(healthy)"), "{shown}");
    compose(node, "down");
}

#[test]
fn the_last_lines_of_a_log_are_those_of_the_newest_task() {
    let image = guest("test-cli2").display().to_string();
    let (cluster, file) = project(&format!(
        "services:\n  again: {{image: '{image}', command: [lines, '3'], restart: always}}\n"
    ));
    let node = &cluster.nodes[0];
    up(node, &file, "-d");
    wait_until("two tasks have written their lines", || {
        let log = compose(node, "logs --no-log-prefix again");
        log.lines().count() >= 6
    });

    // The next task may be writing at this moment.
    wait_until("the last lines are those of one task", || {
        compose(node, "logs --tail 2 --no-log-prefix again") == "line 2\nline 3\n"
    });
    compose(node, "down");
}
