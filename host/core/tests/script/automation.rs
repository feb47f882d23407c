//! Commands for schedules, autoscaling, watched updates and rebalancing.
use minicloud_core::automation::{AutomationCommand, Decision};
use minicloud_core::command::{Command, Rejection};
use minicloud_core::plan::moves;
use minicloud_core::spec::{AutomationChange, ServiceChange, ServiceMode, ServiceSpec};
use minicloud_core::time::Timestamp;

use super::arguments::{Arguments, duration_ms};
use super::render::task_name;
use super::{Answer, without_output};
use crate::world::World;

/// Applies the options of a service that concern automation. In a schedule, `_` stands for a space.
pub(super) fn apply_options(
    spec: &mut ServiceSpec,
    arguments: &Arguments,
) -> Result<(), Rejection> {
    let text = |key| arguments.option(key).map(str::to_owned);
    let mut automation = AutomationChange::default();
    (automation.autoscale, automation.timezone) = (text("autoscale"), text("timezone"));
    automation.schedule = text("schedule").map(|text| text.replace('_', " "));
    automation.overlap = text("overlap").map(|text| text.parse().expect("a policy"));
    automation.time_limit_ms = arguments.option("time-limit").map(duration_ms);
    automation.catches_up = text("catch-up").map(|text| text == "on");
    automation.update_max_error_rate = text("max-error-rate");

    let mut change = ServiceChange::default();
    change.settings.automation = automation;
    change.settings.idle_timeout_ms = arguments.option("idle-timeout").map(duration_ms);
    change
        .apply(spec)
        .map_err(|error| Rejection::Invalid(error.to_string()))
}

/// `run-job report`, `pause report`, `resize web 5`, `approve web`
pub(super) fn command(world: &mut World, name: &str, arguments: &Arguments) -> Answer {
    let row = world.state.find_service(arguments.word(0))?;
    let (service, template_version) = (row.id, row.template_version);

    let command = match (name, row.spec.mode) {
        ("run-job", _) => AutomationCommand::Run { service },
        ("pause" | "resume", _) => AutomationCommand::Pause {
            service,
            is_paused: name == "pause",
        },
        ("resize", ServiceMode::Replicated { replicas }) => {
            let (wanted, reason) = (
                arguments.word(1).parse().expect("a number"),
                "requests wait".to_owned(),
            );
            AutomationCommand::Size {
                service,
                replicas,
                decision: Decision::Resize {
                    replicas: wanted,
                    reason,
                },
            }
        }
        _ => {
            let failure = (name == "disapprove").then(|| "requests fail".to_owned());
            AutomationCommand::Judge {
                service,
                template_version,
                failure,
            }
        }
    };

    without_output(world.apply(Command::Automate(command)))
}

/// Lists the runs of a job. Times are seconds since 1970, and the world begins at 1000.
pub(super) fn runs(world: &World, arguments: &Arguments) -> Answer {
    let (runs, second) = (
        &world.state.find_service(arguments.word(0))?.runs,
        |time: Timestamp| time.0 / 1_000,
    );
    let mut lines = Vec::from_iter(runs.history.iter().map(|run| {
        let task = run
            .task
            .map(|task| format!(", {}", task_name(world, task)))
            .unwrap_or_default();
        format!(
            "{} ({} at {}{task})",
            run.summary(),
            run.trigger.cause,
            second(run.trigger.due_at)
        )
    }));

    lines.extend(
        runs.waiting
            .map(|trigger| format!("waiting: {}", second(trigger.due_at))),
    );
    lines.extend(
        (runs.skipped > 0).then(|| format!("skipped {}: {}", runs.skipped, runs.skip_reason)),
    );
    lines.push(runs.next_at.map_or("no next run".to_owned(), |at| {
        format!("next at {}", second(at))
    }));
    Ok(lines.join("\n"))
}

/// `rebalance`, or `rebalance auto`
pub(super) fn rebalance(world: &mut World, arguments: &Arguments) -> Answer {
    if arguments.has("auto") {
        let command = AutomationCommand::Rebalance {
            is_automatic: Some(true),
            delay_ms: None,
        };
        return without_output(world.apply(Command::Automate(command)));
    }

    let moves = moves(&world.state, world.now);
    let command = AutomationCommand::Move(moves.iter().map(|one| (one.task, one.to)).collect());
    world.apply(Command::Automate(command))?;

    let lines = Vec::from_iter(
        moves
            .iter()
            .map(|one| format!("{}: {} -> {}", task_name(world, one.task), one.from, one.to)),
    );
    Ok(if lines.is_empty() {
        "no move".to_owned()
    } else {
        lines.join("\n")
    })
}
