//! The steps of starts and stops, and all kinds of failures.
use std::collections::BTreeMap;

use minicloud_core::id::{Index, ServiceId, TaskId};
use minicloud_core::spec::{Digest, HealthCheck, HealthProbe, Image, TaskTemplate};
use minicloud_core::state::Slot;

use super::*;

const NOW: Timestamp = Timestamp(1_000);

fn assigned(desired: TaskState, version: u64) -> Arc<AssignedTask> {
    Arc::new(AssignedTask {
        id: TaskId(1),
        service: ServiceId(2),
        service_name: "web".into(),
        slot: Slot::Replica(1),
        hostname: "web-1".into(),
        template: Arc::new(TaskTemplate::new(Image {
            name: "web".into(),
            digest: Digest([0; 32]),
        })),
        desired,
        start_at_ms: None,
        start_in_ms: None,
        addresses: BTreeMap::new(),
        volumes: BTreeMap::new(),
        volume_sizes: Default::default(),
        host_ports: Vec::new(),
        version: Index(version),
    })
}

/// Passes an event to the machine, and returns the resulting actions as text.
fn feed(machine: &mut Machine, event: Event) -> String {
    feed_at(machine, event, NOW)
}

fn feed_at(machine: &mut Machine, event: Event, now: Timestamp) -> String {
    let show = |action: &Action| match action {
        Action::Report(status) => {
            let health = status
                .health
                .map(|health| format!(" {health}"))
                .unwrap_or_default();
            let message = Some(&status.message)
                .filter(|message| !message.is_empty())
                .map(|message| format!(" ({message})"));
            format!("{}{health}{}", status.state, message.unwrap_or_default())
        }
        Action::WaitUntil(due) => format!("WaitUntil {}", due.0),
        Action::AwaitRouteRemoval(index) => format!("AwaitRouteRemoval {index}"),
        Action::Stop(grace) => format!("Stop {}s", grace.as_secs()),
        Action::Probe(after) => format!("Probe in {}ms", after.as_millis()),
        other => format!("{other:?}"),
    };

    machine
        .handle(event, now)
        .iter()
        .map(show)
        .collect::<Vec<_>>()
        .join(", ")
}

fn wanted(desired: TaskState) -> Event {
    Event::Assigned(assigned(desired, 9))
}

fn failed<T>(message: &str) -> Result<T, TaskError> {
    Err(TaskError::new(message))
}

/// A machine whose task is being prepared. The following functions return later states.
fn prepared() -> Machine {
    let mut machine = Machine::new();
    assert_eq!(
        feed(&mut machine, wanted(TaskState::Running)),
        "accepted, preparing, Prepare"
    );
    machine
}

fn mounting() -> Machine {
    let mut machine = prepared();
    assert_eq!(feed(&mut machine, Event::Prepared(Ok(()))), "ready, Mount");
    machine
}

fn starting() -> Machine {
    let mut machine = mounting();
    assert_eq!(
        feed(&mut machine, Event::Mounted(Ok(()))),
        "starting, Start"
    );
    machine
}

fn running() -> Machine {
    let mut machine = starting();
    assert_eq!(feed(&mut machine, Event::Started(Ok(()))), "running");
    machine
}

fn draining() -> Machine {
    let mut machine = running();
    assert_eq!(
        feed(&mut machine, wanted(TaskState::Shutdown)),
        "AwaitRouteRemoval 9"
    );
    assert_eq!(feed(&mut machine, Event::RouteRemoved), "Stop 10s");
    machine
}

#[test]
fn a_start_takes_several_steps_and_a_finished_task_waits_until_it_is_withdrawn() {
    let mut machine = running();
    assert_eq!(
        feed(&mut machine, Event::Exited(Exit::Completed)),
        "Cancel, Release, complete"
    );
    assert_eq!(feed(&mut machine, wanted(TaskState::Shutdown)), "");
    assert_eq!(feed(&mut machine, Event::Withdrawn), "Forget");
}

#[test]
fn a_stop_leaves_the_routes_then_drains_then_releases() {
    let mut machine = draining();
    assert_eq!(feed(&mut machine, wanted(TaskState::Shutdown)), "");
    assert_eq!(
        feed(&mut machine, Event::Exited(Exit::Stopped)),
        "Cancel, Release, shutdown"
    );
    assert_eq!(feed(&mut machine, Event::Withdrawn), "Forget");
}

#[test]
fn a_later_assignment_does_not_restart_the_wait_for_the_routes() {
    let mut machine = running();
    assert_eq!(
        feed(
            &mut machine,
            Event::Assigned(assigned(TaskState::Shutdown, 9))
        ),
        "AwaitRouteRemoval 9"
    );
    assert_eq!(
        feed(
            &mut machine,
            Event::Assigned(assigned(TaskState::Remove, 12))
        ),
        ""
    );
    assert_eq!(feed(&mut machine, Event::RouteRemoved), "Stop 10s");
}

#[test]
fn an_older_view_never_restarts_a_stopping_task() {
    let mut machine = running();
    assert_eq!(
        feed(&mut machine, wanted(TaskState::Remove)),
        "AwaitRouteRemoval 9"
    );
    assert_eq!(feed(&mut machine, wanted(TaskState::Running)), "");
    assert_eq!(feed(&mut machine, Event::RouteRemoved), "Stop 10s");
}

#[test]
fn a_stop_before_the_start_only_cancels_it() {
    for mut machine in [prepared(), mounting()] {
        assert_eq!(
            feed(&mut machine, wanted(TaskState::Shutdown)),
            "Cancel, Release, shutdown"
        );
        assert_eq!(feed(&mut machine, Event::Withdrawn), "Forget");
    }

    assert_eq!(
        feed(&mut Machine::new(), wanted(TaskState::Shutdown)),
        "Cancel, Release, shutdown"
    );
    assert_eq!(
        feed(&mut prepared(), Event::Withdrawn),
        "Cancel, Release, shutdown, Forget"
    );
}

#[test]
fn a_stop_during_the_start_waits_for_it_and_skips_the_routes() {
    let mut machine = starting();
    assert_eq!(feed(&mut machine, wanted(TaskState::Shutdown)), "");
    assert_eq!(feed(&mut machine, Event::Started(Ok(()))), "Stop 10s");
    assert_eq!(
        feed(&mut machine, Event::Exited(Exit::Stopped)),
        "Cancel, Release, shutdown"
    );
}

#[test]
fn a_withdrawn_task_drains_without_waiting_for_routes() {
    let mut machine = running();
    assert_eq!(feed(&mut machine, Event::Withdrawn), "Cancel, Stop 10s");
    assert_eq!(
        feed(&mut machine, Event::Exited(Exit::Stopped)),
        "Cancel, Release, shutdown, Forget"
    );

    let mut machine = running();
    feed(&mut machine, wanted(TaskState::Shutdown));
    assert_eq!(feed(&mut machine, Event::Withdrawn), "Cancel, Stop 10s");
    assert_eq!(feed(&mut machine, Event::RouteRemoved), "");
}

#[test]
fn a_failure_before_the_start_is_a_rejection() {
    assert_eq!(
        feed(&mut prepared(), Event::Prepared(failed("no such image"))),
        "Release, rejected (no such image)"
    );
    assert_eq!(
        feed(&mut mounting(), Event::Mounted(failed("disk full"))),
        "Release, rejected (disk full)"
    );
    assert_eq!(
        feed(&mut starting(), Event::Started(failed("unknown import"))),
        "Release, failed (unknown import)"
    );
}

#[test]
fn the_status_shows_how_a_task_ended() {
    assert_eq!(
        feed(&mut running(), Event::Exited(Exit::Failed { code: 3 })),
        "Cancel, Release, failed (exit code 3)"
    );

    let trapped = || Exit::Trapped {
        message: "unreachable".into(),
        backtrace: "at main".into(),
    };
    let actions = running().handle(Event::Exited(trapped()), NOW);
    let Some(Action::Report(status)) = actions.last() else {
        panic!("{actions:?}")
    };
    assert_eq!(
        (status.state, &*status.message, &*status.backtrace),
        (TaskState::Failed, "unreachable", "at main")
    );

    let mut leaving = running();
    feed(&mut leaving, wanted(TaskState::Shutdown));
    assert_eq!(
        feed(&mut leaving, Event::Exited(Exit::Failed { code: 1 })),
        "Cancel, Release, failed (exit code 1)"
    );
    assert_eq!(
        feed(&mut draining(), Event::Exited(trapped())),
        "Cancel, Release, shutdown (unreachable)"
    );
}

#[test]
fn a_start_does_not_wait_for_a_clock_that_was_set_back() {
    const DAY_MS: u64 = 24 * 3600 * 1000;
    let mut task = AssignedTask::clone(&assigned(TaskState::Running, 9));
    task.start_at_ms = Some(NOW.0 + DAY_MS + 500);

    let mut machine = Machine::new();
    machine.handle(Event::Assigned(Arc::new(task)), Timestamp(NOW.0 + DAY_MS));
    assert_eq!(feed(&mut machine, Event::StartDue), "preparing, Prepare");
}

#[test]
fn a_start_waits_until_it_is_due_and_desired() {
    let due = |start_at_ms, desired| {
        let mut task = AssignedTask::clone(&assigned(desired, 9));
        task.start_at_ms = Some(start_at_ms);
        Event::Assigned(Arc::new(task))
    };
    let mut machine = Machine::new();
    assert_eq!(
        feed(&mut machine, due(NOW.0 + 500, TaskState::Running)),
        "accepted, WaitUntil 1500"
    );
    assert_eq!(
        feed(&mut machine, Event::StartDue),
        "WaitUntil 1500",
        "a timer can fire early"
    );
    assert_eq!(
        feed(&mut machine, due(NOW.0, TaskState::Running)),
        "preparing, Prepare"
    );

    let mut machine = Machine::new();
    feed(&mut machine, due(NOW.0, TaskState::Ready));
    assert_eq!(feed(&mut machine, Event::Prepared(Ok(()))), "ready");
    assert_eq!(feed(&mut machine, due(NOW.0, TaskState::Running)), "Mount");
}

#[test]
fn a_waiting_task_reports_the_volume_that_is_in_use() {
    let mut machine = mounting();
    assert_eq!(
        feed(
            &mut machine,
            Event::MountWaits("waiting for volume 'data'".into())
        ),
        "ready (waiting for volume 'data')"
    );
    assert_eq!(
        feed(&mut machine, Event::Mounted(Ok(()))),
        "starting, Start"
    );
}

#[test]
fn long_messages_are_truncated_between_characters() {
    let message = "ä".repeat(STATUS_MESSAGE_BYTES_MAX);
    let actions = running().handle(
        Event::Exited(Exit::Trapped {
            message,
            backtrace: String::new(),
        }),
        NOW,
    );

    let Some(Action::Report(status)) = actions.last() else {
        panic!("{actions:?}")
    };
    assert!(
        status.message.len() <= STATUS_MESSAGE_BYTES_MAX + " …".len()
            && status.message.ends_with('…')
    );
}

/// Assigns a task with a health check every second, and three retries.
fn checked(desired: TaskState, version: u64, start_period_ms: u64) -> Event {
    let mut assigned = AssignedTask::clone(&assigned(desired, version));
    let mut template = TaskTemplate::clone(&assigned.template);
    let probe = HealthProbe::Http {
        path: "/".into(),
        port: None,
        headers: Default::default(),
    };

    template.health = Some(HealthCheck {
        interval_ms: 1_000,
        start_period_ms,
        ..HealthCheck::new(probe)
    });
    assigned.template = Arc::new(template);
    Event::Assigned(Arc::new(assigned))
}

/// A machine whose task has started, but is not healthy yet.
fn not_healthy_yet(start_period_ms: u64) -> Machine {
    let mut machine = Machine::new();
    feed(
        &mut machine,
        checked(TaskState::Running, 9, start_period_ms),
    );
    feed(&mut machine, Event::Prepared(Ok(())));
    feed(&mut machine, Event::Mounted(Ok(())));
    assert_eq!(
        feed(&mut machine, Event::Started(Ok(()))),
        "starting starting, Probe in 0ms"
    );
    machine
}

fn healthy() -> Machine {
    let mut machine = not_healthy_yet(0);
    assert_eq!(
        feed(&mut machine, Event::Probed(Ok(()))),
        "running healthy, Probe in 1000ms"
    );
    machine
}

fn failed_check() -> Event {
    Event::Probed(Err("status 500".into()))
}

#[test]
fn a_task_runs_after_its_first_successful_health_check() {
    let mut machine = not_healthy_yet(0);
    assert_eq!(
        feed(&mut machine, failed_check()),
        "starting starting (health check: status 500), Probe in 250ms"
    );

    assert_eq!(
        feed(&mut machine, failed_check()),
        "Probe in 250ms",
        "the same problem is not reported again"
    );
    assert_eq!(
        feed(&mut machine, Event::Probed(Ok(()))),
        "running healthy, Probe in 1000ms"
    );
    assert_eq!(feed(&mut machine, Event::Probed(Ok(()))), "Probe in 1000ms");
}

#[test]
fn a_task_that_never_becomes_healthy_fails_after_the_time_of_all_retries() {
    for (start_period_ms, startup_timeout_ms) in [(0, 3_000), (10_000, 13_000)] {
        let mut machine = not_healthy_yet(start_period_ms);
        assert!(
            feed_at(
                &mut machine,
                failed_check(),
                Timestamp(NOW.0 + startup_timeout_ms - 1)
            )
            .ends_with("Probe in 250ms")
        );
        assert_eq!(
            feed_at(
                &mut machine,
                failed_check(),
                Timestamp(NOW.0 + startup_timeout_ms)
            ),
            "Stop 2s"
        );

        let end = "Cancel, Release, failed unhealthy (health check never succeeded: status 500)";
        assert_eq!(feed(&mut machine, Event::Exited(Exit::Stopped)), end);
    }
}

#[test]
fn several_failed_checks_in_a_row_remove_a_task_from_the_routes_and_stop_it() {
    let mut machine = healthy();
    assert_eq!(feed(&mut machine, failed_check()), "Probe in 1000ms");
    assert_eq!(feed(&mut machine, failed_check()), "Probe in 1000ms");
    assert_eq!(feed(&mut machine, Event::Probed(Ok(()))), "Probe in 1000ms");
    feed(&mut machine, failed_check());
    feed(&mut machine, failed_check());

    let why = "health check failed 3 times: status 500";
    assert_eq!(
        feed(&mut machine, failed_check()),
        format!("running unhealthy ({why}), AwaitUnhealthyRouteRemoval")
    );
    assert_eq!(
        feed(&mut machine, Event::Probed(Ok(()))),
        "",
        "the task is already stopping"
    );

    assert_eq!(feed(&mut machine, Event::RouteRemoved), "Stop 2s");
    assert_eq!(
        feed(&mut machine, Event::Exited(Exit::Stopped)),
        format!("Cancel, Release, failed unhealthy ({why})")
    );
}

#[test]
fn an_unhealthy_task_that_nothing_would_replace_can_recover() {
    let mut machine = healthy();
    let mut assigned = AssignedTask::clone(machine.assigned().unwrap());
    let restart = &mut Arc::make_mut(&mut assigned.template).restart;
    restart.condition = minicloud_core::spec::RestartCondition::None;
    feed(&mut machine, Event::Assigned(Arc::new(assigned)));

    feed(&mut machine, failed_check());
    feed(&mut machine, failed_check());
    assert_eq!(
        feed(&mut machine, failed_check()),
        "running unhealthy (health check failed 3 times: status 500), Probe in 1000ms"
    );
    assert_eq!(feed(&mut machine, failed_check()), "Probe in 1000ms");
    assert_eq!(
        feed(&mut machine, Event::Probed(Ok(()))),
        "running healthy, Probe in 1000ms"
    );
}

#[test]
fn failed_checks_do_not_count_during_the_start_period() {
    let mut machine = not_healthy_yet(5_000);
    feed(&mut machine, Event::Probed(Ok(())));

    for _ in 0..5 {
        assert_eq!(
            feed_at(&mut machine, failed_check(), Timestamp(NOW.0 + 4_999)),
            "Probe in 1000ms"
        );
    }

    let later = Timestamp(NOW.0 + 5_000);
    assert_eq!(
        feed_at(&mut machine, failed_check(), later),
        "Probe in 1000ms"
    );
    assert_eq!(
        feed_at(&mut machine, failed_check(), later),
        "Probe in 1000ms"
    );
    assert!(feed_at(&mut machine, failed_check(), later).starts_with("running unhealthy"));
}

#[test]
fn a_task_that_is_not_healthy_yet_can_be_stopped_and_can_end() {
    let mut machine = not_healthy_yet(0);
    assert_eq!(
        feed(&mut machine, checked(TaskState::Shutdown, 10, 0)),
        "Stop 10s"
    );

    assert_eq!(
        feed(&mut machine, Event::Probed(Ok(()))),
        "",
        "the task is already stopping"
    );
    assert_eq!(
        feed(&mut machine, Event::Exited(Exit::Stopped)),
        "Cancel, Release, shutdown"
    );

    let mut machine = not_healthy_yet(0);
    assert_eq!(
        feed(&mut machine, Event::Exited(Exit::Failed { code: 4 })),
        "Cancel, Release, failed (exit code 4)"
    );
}

#[test]
fn a_refused_connection_stays_in_the_status_until_the_rules_change() {
    let mut machine = running();
    machine.set_refusal("denied".to_owned());
    assert_eq!(feed(&mut machine, Event::Refused), "running (denied)");
    machine.set_refusal(String::new());
    assert_eq!(feed(&mut machine, Event::Refused), "running");

    machine.set_refusal("denied".to_owned());
    let actions = feed(&mut machine, Event::Exited(Exit::Failed { code: 1 }));
    assert_eq!(actions, "Cancel, Release, failed (exit code 1; denied)");
    assert_eq!(feed(&mut machine, Event::Refused), "");
}
