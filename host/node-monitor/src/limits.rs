//! The limits and thresholds of monitoring.
use std::time::Duration;

// Measurements.

/// The interval at which each manager asks all nodes for their counters. It is also the step of the graphs of
/// the last hour.
pub const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// The dashboard and `why` ask the nodes again if their answers are older than this.
pub const LOAD_AGE_MAX: Duration = Duration::from_millis(1_500);
/// Current rates are averages over at least this time.
pub const LOAD_WINDOW: Duration = Duration::from_secs(3);
/// The step of the graphs of the last 24 hours.
pub const HISTORY_COARSE_STEP: Duration = Duration::from_secs(4 * 60);
/// The number of points of each graph.
pub const HISTORY_POINTS: usize = 360;
/// The maximum number of services and nodes with graphs.
pub const HISTORY_SERIES_MAX: usize = 1_000;
/// The interval at which a manager saves its graphs. It also does so when it stops.
pub const HISTORY_SAVE_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// A node measures the size of a volume at most this often.
pub const VOLUME_MEASURE_INTERVAL: Duration = Duration::from_secs(15);
/// It also pauses for this many times the duration of the last measurement.
pub const VOLUME_MEASURE_PAUSE_FACTOR: u32 = 200;
/// The maximum number of services, pairs of services, nodes, volumes or certificates in one metric.
pub const METRIC_LABEL_SETS_MAX: usize = 500;
/// The maximum number of tasks of one node that have metrics of their own.
pub const METRIC_TASKS_MAX: usize = 200;
/// The maximum number of connections to the port for metrics.
pub const METRICS_CONNECTIONS_MAX: usize = 128;
/// The pause until a node tries again to open the port for metrics.
pub const METRICS_RETRY_DELAY: Duration = Duration::from_secs(5);

// Tap, profile and forecast.

/// The maximum number of requests that one node reports to one `tap` in a second.
pub const TAP_REQUESTS_PER_SECOND_MAX: u32 = 1_000;
/// The maximum number of `tap` and `profile` commands that one node serves at a time.
pub const INSPECTIONS_MAX: usize = 32;
/// The duration of a profile, unless the user names another one.
pub const PROFILE_DURATION_DEFAULT: Duration = Duration::from_secs(5);
/// The longest profile.
pub const PROFILE_DURATION_MAX: Duration = Duration::from_secs(60);
/// The maximum number of tasks that one profile samples.
pub const PROFILE_TASKS_MAX: usize = 32;
/// The maximum size of the stacks that one node sends for a profile. The rarest ones are left out.
pub const PROFILE_ANSWER_BYTES_MAX: usize = 4 << 20;
/// A forecast shows the cluster as it would be this long after the loss.
pub const FORECAST_HORIZON: Duration = Duration::from_secs(2 * 60);
/// The maximum number of plans in one forecast.
pub const FORECAST_ROUNDS_MAX: usize = 200;
/// A larger cluster gets a forecast only for nodes that the user names.
pub const FORECAST_NODES_MAX: usize = 100;

// Problems.

/// A task that takes longer than this to start is a problem.
pub const START_PATIENCE: Duration = Duration::from_secs(60);
/// `why` names a task that has held a lock of SQLite for this long while others asked for it. Python waits as long by default.
pub const LOCK_PATIENCE: Duration = Duration::from_secs(5);
/// A slot keeps crashing if two of its tasks have ended by themselves within this time.
pub const CRASH_WINDOW: Duration = Duration::from_secs(5 * 60);
/// It has recovered when its task has run for this long.
pub const CRASH_RECOVERY: Duration = Duration::from_secs(60);
/// A disk is nearly full if less than this percentage is free.
pub const DISK_FREE_PERCENT_MIN: u64 = 20;
/// A disk with this much free space is not nearly full, whatever its size.
pub const DISK_AMPLE_BYTES: u64 = 10 << 30;
/// A volume is nearly full from this percentage of its size limit on.
pub const VOLUME_PERCENT_MAX: u64 = 90;
/// A task is near its memory limit from this percentage on.
pub const MEMORY_PERCENT_MAX: u64 = 90;
/// Requests fail if at least this percentage of them does.
pub const ERROR_PERCENT_MAX: u32 = 5;
/// A refusal is a problem or a warning for this long. Afterwards, only `why` with a name shows it.
pub const REFUSAL_NOTICE: Duration = Duration::from_secs(15 * 60);
/// `why` checks the ports of a task that listens on at most this many addresses.
pub const LISTENERS_REPORTED_MAX: usize = 32;
/// A scheduled job is a problem if it has completed no run for this many due times.
pub const DUE_TIMES_MISSED_MAX: usize = 10;
/// A certificate that is not renewed automatically is a problem this long before it expires.
pub const CERTIFICATE_NOTICE: Duration = Duration::from_secs(14 * 24 * 3600);
/// The webhook hears of a problem, or of its end, when that has lasted this long.
pub const ALERT_DELAY: Duration = Duration::from_secs(10);
/// The interval at which managers look for problems, if there is a webhook.
pub const ALERT_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The maximum number of messages to the webhook in one such interval.
pub const ALERTS_PER_CHECK_MAX: usize = 5;
/// `update --notify` waits this long for the answer to its test message.
pub const WEBHOOK_TEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after the webhook has failed.
pub const ALERT_RETRY_DELAY: Duration = Duration::from_secs(10);

// Other tools.

/// Timeout for a request to the collector or the webhook.
pub const POST_TIMEOUT: Duration = Duration::from_secs(10);
/// A node reads this much of their answer.
pub const POST_ANSWER_BYTES_MAX: usize = 16 << 10;
/// It shows this much of the reason for an error.
pub const POST_REASON_CHARS_MAX: usize = 200;
/// The interval at which a node sends its metrics to the collector.
pub const OTLP_METRICS_INTERVAL: Duration = Duration::from_secs(15);
/// Spans and log lines wait this long for others, to be sent together.
pub const OTLP_BATCH_DELAY: Duration = Duration::from_millis(500);
/// The maximum number of spans or log lines in one request to the collector.
pub const OTLP_BATCH_MAX: usize = 4_096;
/// The number of attempts to send a batch. Then it is dropped.
pub const OTLP_ATTEMPTS_MAX: u32 = 6;
/// The pause after the first attempt. It doubles after each further one.
pub const OTLP_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The longest pause that a collector can ask for with `Retry-After`.
pub const OTLP_RETRY_AFTER_MAX: Duration = Duration::from_secs(5 * 60);
/// `why` reports a failure of the collector for this long, unless the same kind of data arrives earlier.
pub const OTLP_FAILURE_MEMORY: Duration = Duration::from_secs(30);
/// The maximum memory for log lines that wait for the collector. Further ones are dropped.
pub const OTLP_LOG_BYTES_MAX: usize = 2 << 20;
/// The size at which the access log replaces its previous file.
pub const ACCESS_LOG_BYTES_MAX: u64 = 32 << 20;
/// The interval at which the access log is written.
pub const ACCESS_LOG_DELAY: Duration = Duration::from_millis(50);

// Autoscaling and watched updates.

/// While a service autoscales, or an update is watched, the leader asks the nodes this often.
pub const STEERING_INTERVAL: Duration = Duration::from_millis(250);
/// An update continues when its first tasks have given this many good answers.
pub const UPDATE_ANSWERS_ENOUGH: u64 = 100;
/// With fewer requests, it continues after this time, or after its monitor period if that is longer.
pub const UPDATE_ANSWERS_WAIT: Duration = Duration::from_secs(30);
/// `why` names a deployment that has not ended after this time.
pub(crate) const DEPLOYMENT_DURATION_USUAL: Duration = Duration::from_secs(15 * 60);
