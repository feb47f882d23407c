//! The flags that `service create` and `service update` share.
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use minicloud_client::types::{HealthChange, Mode, RestartChange, UpdateConfigChange};
use minicloud_core::spec::{
    EndpointMode, FailureAction, HealthProbe, Instances, RestartCondition, ServiceChange,
    UpdateOrder,
};

use super::automation::{ScalingFlags, ScheduleFlags};
use super::parse;

/// Whether a command waits for the service to converge, and whether it shows the progress.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct WaitFlags {
    /// Exit immediately instead of waiting for the service to converge
    #[arg(short, long)]
    pub detach: bool,
    /// Suppress progress output
    #[arg(short, long)]
    pub quiet: bool,
}

impl WaitFlags {
    /// Wait without progress output.
    pub(crate) const QUIET: WaitFlags = WaitFlags {
        detach: false,
        quiet: true,
    };
}

/// The groups of flags that have a heading in the help.
#[derive(Args, Debug)]
pub(crate) struct ServiceFlags {
    #[command(flatten)]
    resources: ResourceFlags,
    #[command(flatten)]
    scaling: ScalingFlags,
    #[command(flatten)]
    schedule: ScheduleFlags,
    #[command(flatten)]
    health: HealthFlags,
    #[command(flatten)]
    restart: RestartFlags,
    #[command(flatten)]
    update: UpdateFlags,
    #[command(flatten)]
    rollback: RollbackFlags,
}

impl ServiceFlags {
    pub(crate) fn change(self) -> ServiceChange {
        let mut change = self.resources.change();
        change.health = self.health.change();
        change.stop_grace_ms = self.restart.stop_grace_period;
        change.restart = self.restart.change();
        change.update = self.update.change();
        change.rollback = self.rollback.change();

        self.scaling.set(&mut change.settings);
        self.schedule.set(&mut change.settings);
        change.settings.automation.update_max_error_rate = self.update.update_max_error_rate;
        change.settings.automation.update_max_latency_ms = self.update.update_max_latency;
        change
    }
}

#[derive(Args, Clone, Copy, Debug, Default)]
#[command(next_help_heading = "Resources")]
pub(crate) struct ResourceFlags {
    /// Limit the memory of a task, for example to 64m [default: 256m]
    #[arg(long, value_name = "BYTES", value_parser = parse::size)]
    limit_memory: Option<u64>,
    /// Limit the CPU of a task in cores, for example to 0.5
    #[arg(long, value_name = "CORES", value_parser = parse::cpu)]
    limit_cpu: Option<u32>,
    /// Reserve memory for a task
    #[arg(long, value_name = "BYTES", value_parser = parse::size)]
    reserve_memory: Option<u64>,
    /// Reserve CPU for a task, in cores
    #[arg(long, value_name = "CORES", value_parser = parse::cpu)]
    reserve_cpu: Option<u32>,
    /// Maximum number of HTTP requests that a task handles at the same time
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    concurrency: Option<u32>,
    /// Maximum number of instances of the component in an HTTP task, or 'auto' [default: 1 for WASI 0.3, auto for 0.2]
    #[arg(long, value_name = "N")]
    instances: Option<Instances>,
    /// Time in which a task must begin its response to an HTTP request; 0 is unlimited [default: 1m]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    request_timeout: Option<u64>,
    /// Port on which a task serves HTTP [default: 80]
    #[arg(long, value_name = "PORT", value_parser = parse::port_number)]
    http_port: Option<u16>,
}

impl ResourceFlags {
    pub(crate) fn change(self) -> ServiceChange {
        let mut change = ServiceChange {
            limit_memory_bytes: self.limit_memory,
            limit_cpu_millis: self.limit_cpu,
            reserve_memory_bytes: self.reserve_memory,
            reserve_cpu_millis: self.reserve_cpu,
            concurrency: self.concurrency,
            ..ServiceChange::default()
        };
        change.settings.instances = self.instances;
        change.request_timeout_ms = self.request_timeout;
        change.http_port = self.http_port;
        change
    }
}

#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Health check")]
struct HealthFlags {
    /// Check that the task answers an HTTP request with a status below 400: /PATH on its HTTP port,
    /// or :PORT/PATH
    #[arg(long, value_name = "PATH", value_parser = parse::health_http)]
    health_http: Option<HealthProbe>,
    /// Check that the task accepts connections on this port
    #[arg(long, value_name = "PORT", value_parser = parse::port_number, conflicts_with = "health_http")]
    health_tcp: Option<u16>,
    /// Time between two checks; until the first success, checks are more frequent [default: 10s]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    health_interval: Option<u64>,
    /// Maximum time for one check [default: 5s]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    health_timeout: Option<u64>,
    /// Consecutive failures that make a task unhealthy [default: 3]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    health_retries: Option<u32>,
    /// Time after the start of a task in which failures do not count [default: 0]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    health_start_period: Option<u64>,
    /// Disable the health check
    #[arg(long)]
    no_healthcheck: bool,
}

impl HealthFlags {
    fn change(self) -> HealthChange {
        HealthChange {
            probe: self
                .health_http
                .or(self.health_tcp.map(|port| HealthProbe::Tcp { port })),
            interval_ms: self.health_interval,
            timeout_ms: self.health_timeout,
            retries: self.health_retries,
            start_period_ms: self.health_start_period,
            off: self.no_healthcheck,
        }
    }
}

#[derive(Args, Clone, Copy, Debug, Default)]
#[command(next_help_heading = "Restart")]
struct RestartFlags {
    /// When to restart a task that has ended [default: any]
    #[arg(long, value_name = "WHEN", value_parser = restart_condition())]
    restart_condition: Option<RestartCondition>,
    /// Delay before a restart, for example 5s [default: 100ms, doubled after each failure up to
    /// 30s]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    restart_delay: Option<u64>,
    /// Maximum number of restarts before giving up; 0 is unlimited [default: 0]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    restart_max_attempts: Option<u32>,
    /// Time window in which restarts count; 0 is unlimited [default: 0]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    restart_window: Option<u64>,
    /// Time that a task has to stop before it is killed [default: 10s]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    stop_grace_period: Option<u64>,
}

impl RestartFlags {
    fn change(&self) -> RestartChange {
        RestartChange {
            condition: self.restart_condition,
            delay_ms: self.restart_delay,
            max_attempts: self.restart_max_attempts,
            window_ms: self.restart_window,
        }
    }
}

#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Rolling update")]
struct UpdateFlags {
    /// Maximum number of tasks updated at the same time; 0 updates all [default: 1]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    update_parallelism: Option<u32>,
    /// Delay between updates, for example 10s [default: 0]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    update_delay: Option<u64>,
    /// Whether the new task starts before the old one stops; with a volume, start-first needs
    /// --share-volumes [default: start-first, or stop-first with a volume, with ports in host mode,
    /// or with one replica and a writable bind mount]
    #[arg(long, value_name = "ORDER", value_parser = update_order())]
    update_order: Option<UpdateOrder>,
    /// Time for which a new task is monitored for failure [default: 500ms]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    update_monitor: Option<u64>,
    /// Action if the update fails [default: pause]
    #[arg(long, value_name = "ACTION", value_parser = failure_action())]
    update_failure_action: Option<FailureAction>,
    /// Failure rate to tolerate during an update, from 0 to 1 [default: 0]
    #[arg(long, value_name = "RATIO", value_parser = parse::ratio)]
    update_max_failure_ratio: Option<u32>,
    /// Roll back if more of the requests to new tasks fail, and more than to old ones; for example 1%, or 'off'
    #[arg(long, value_name = "PERCENT")]
    update_max_error_rate: Option<String>,
    /// Roll back if over 5 % of the requests to new tasks take longer, and longer than with old ones; 0 is unlimited
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    update_max_latency: Option<u64>,
}

impl UpdateFlags {
    fn change(&self) -> UpdateConfigChange {
        UpdateConfigChange {
            parallelism: self.update_parallelism,
            delay_ms: self.update_delay,
            order: self.update_order,
            monitor_ms: self.update_monitor,
            failure_action: self.update_failure_action,
            max_failure_permille: self.update_max_failure_ratio,
        }
    }
}

/// The counterparts of [`UpdateFlags`] for a rollback.
#[derive(Args, Clone, Copy, Debug, Default)]
#[command(next_help_heading = "Rollback")]
struct RollbackFlags {
    /// Maximum number of tasks rolled back at the same time; 0 rolls back all [default: 1]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    rollback_parallelism: Option<u32>,
    /// Delay between rollbacks of tasks, for example 10s [default: 0]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    rollback_delay: Option<u64>,
    /// Whether the new task starts before the old one stops; with a volume, start-first needs
    /// --share-volumes [default: start-first, or stop-first with a volume, with ports in host mode,
    /// or with one replica and a writable bind mount]
    #[arg(long, value_name = "ORDER", value_parser = update_order())]
    rollback_order: Option<UpdateOrder>,
    /// Time for which a new task is monitored for failure [default: 500ms]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    rollback_monitor: Option<u64>,
    /// Action if the rollback fails [default: pause]
    #[arg(long, value_name = "ACTION", value_parser = rollback_failure_action())]
    rollback_failure_action: Option<FailureAction>,
    /// Failure rate to tolerate during a rollback, from 0 to 1 [default: 0]
    #[arg(long, value_name = "RATIO", value_parser = parse::ratio)]
    rollback_max_failure_ratio: Option<u32>,
}

impl RollbackFlags {
    fn change(&self) -> UpdateConfigChange {
        UpdateConfigChange {
            parallelism: self.rollback_parallelism,
            delay_ms: self.rollback_delay,
            order: self.rollback_order,
            monitor_ms: self.rollback_monitor,
            failure_action: self.rollback_failure_action,
            max_failure_permille: self.rollback_max_failure_ratio,
        }
    }
}

/// Warnings about arguments after the image that are also flags of `Command`. They are passed to
/// the tasks, but the user may have meant them for the command.
pub(crate) fn misplaced_flags<Command: Args>(image: &str, args: &[String]) -> Vec<String> {
    let command = Command::augment_args(clap::Command::new("command"));
    let is_flag = |name: &str| {
        command
            .get_arguments()
            .any(|arg| arg.get_long() == Some(name))
    };

    let mut warnings = Vec::new();
    for arg in args {
        let Some(flag) = arg.strip_prefix("--") else {
            continue;
        };
        let name = flag.split('=').next().unwrap_or(flag);
        if is_flag(name) {
            warnings.push(format!("--{name} comes after the image, so it is passed to the tasks; to set it for the service, put it before '{image}'"));
        }
    }
    warnings
}

pub(crate) fn mode() -> impl TypedValueParser<Value = Mode> {
    PossibleValuesParser::new(["replicated", "global", "replicated-job", "global-job"]).map(
        |text| match text.as_str() {
            "global" => Mode::Global,
            "replicated-job" => Mode::ReplicatedJob,
            "global-job" => Mode::GlobalJob,
            _ => Mode::Replicated,
        },
    )
}

pub(crate) fn endpoint_mode() -> impl TypedValueParser<Value = EndpointMode> {
    PossibleValuesParser::new(["vip", "dnsrr"]).map(|text| {
        if text == "vip" {
            EndpointMode::Vip
        } else {
            EndpointMode::Dnsrr
        }
    })
}

fn restart_condition() -> impl TypedValueParser<Value = RestartCondition> {
    PossibleValuesParser::new(["none", "on-failure", "any"]).map(|text| match text.as_str() {
        "none" => RestartCondition::None,
        "on-failure" => RestartCondition::OnFailure,
        _ => RestartCondition::Any,
    })
}

fn update_order() -> impl TypedValueParser<Value = UpdateOrder> {
    PossibleValuesParser::new(["start-first", "stop-first"]).map(|text| {
        if text == "start-first" {
            UpdateOrder::StartFirst
        } else {
            UpdateOrder::StopFirst
        }
    })
}

fn failure_action() -> impl TypedValueParser<Value = FailureAction> {
    PossibleValuesParser::new(["pause", "continue", "rollback"]).map(|text| match text.as_str() {
        "continue" => FailureAction::Continue,
        "rollback" => FailureAction::Rollback,
        _ => FailureAction::Pause,
    })
}

/// Unlike an update, a rollback cannot be rolled back.
fn rollback_failure_action() -> impl TypedValueParser<Value = FailureAction> {
    PossibleValuesParser::new(["pause", "continue"]).map(|text| {
        if text == "continue" {
            FailureAction::Continue
        } else {
            FailureAction::Pause
        }
    })
}
