//! The limits of the cluster state and of the commands that change it.
use std::time::Duration;

// Names and texts.

/// The maximum length of the name of a service, network or volume, in characters. It is the maximum
/// length of a DNS label.
pub const NAME_CHARS_MAX: usize = 63;
/// The maximum length of the hostname of a node, in characters.
pub const HOSTNAME_CHARS_MAX: usize = 253;
/// The maximum size of the arguments and the environment of a task together, in bytes. The same
/// limit applies to labels.
pub const TASK_TEXT_BYTES_MAX: usize = 256 << 10;

// Services and tasks.

/// The maximum number of replicas of a service.
pub const REPLICAS_MAX: u32 = 20_000;
/// The maximum number of files and folders in an image.
pub const IMAGE_ENTRIES_MAX: usize = 100_000;
/// The maximum length of the paths of all files in an image together.
pub const IMAGE_PATHS_BYTES_MAX: usize = 8 << 20;
/// The maximum number of names in the path of a file in an image.
pub const IMAGE_PATH_DEPTH_MAX: usize = 64;

/// The memory limit of a task, in bytes, if its service sets none. It applies to all memories of the
/// task, together with the buffers that its node keeps for it.
pub const TASK_MEMORY_DEFAULT_BYTES: u64 = 256 << 20;
/// The maximum value of `--instances`, which is also that of `auto`.
pub const TASK_INSTANCES_MAX: u32 = 256;
/// The lowest memory limit that a service can set, in bytes.
pub const TASK_MEMORY_MIN_BYTES: u64 = 1 << 20;
/// The maximum number of placement preferences of a service.
pub const PREFERENCES_MAX: usize = 8;
/// The maximum number of mounts of a task.
pub const MOUNTS_MAX: usize = 32;
/// The size limit of a new volume, in bytes, until a mount sets another one. `apply` uses it, so a
/// change needs a new cluster version.
pub const VOLUME_SIZE_DEFAULT_BYTES: u64 = 10 << 30;
/// The lowest size limit that a mount can set, in bytes.
pub const VOLUME_SIZE_MIN_BYTES: u64 = 1 << 20;
/// The size limit of `/tmp`, and of a `tmpfs` that sets none, in bytes.
pub const TMPFS_SIZE_DEFAULT_BYTES: u64 = 1 << 30;
/// The maximum number of copies of a volume.
pub const VOLUME_COPIES_MAX: u32 = 7;
/// A copy of a volume that is away or behind for this long is created again on another node.
pub const COPY_REPLACE_AFTER_DEFAULT: Duration = Duration::from_secs(600);
/// The shortest such time that `minicloud update` can set.
pub const COPY_REPLACE_AFTER_MIN: Duration = Duration::from_secs(1);
/// A move waits at most this long for a further copy, without which the task would pause for a repair.
pub const HAND_OVER_WAIT_MAX: Duration = Duration::from_secs(60);
/// How far back continuous and scheduled backups reach by default.
pub const BACKUP_RETENTION_DEFAULT: Duration = Duration::from_secs(7 * 24 * 3_600);
/// The shortest such time that a user can set.
pub const BACKUP_RETENTION_MIN: Duration = Duration::from_secs(10);
/// How long the data of a removed volume is kept by default.
pub const DELETED_VOLUME_KEPT_DEFAULT: Duration = Duration::from_secs(24 * 3_600);
/// The longest time for which the data of a removed volume can be kept.
pub const DELETED_VOLUME_KEPT_MAX: Duration = Duration::from_secs(365 * 24 * 3_600);
/// The maximum number of snapshots of one volume.
pub const SNAPSHOTS_MAX: usize = 100;
/// A copy that returns after more failovers than this is overwritten, even if it may be the better one.
pub(crate) const COPY_FORKS_MAX: usize = 16;
/// How many more copies than wanted a volume can have while slow ones are being replaced.
pub const COPIES_EXTRA_MAX: usize = 2;
/// The maximum length of the source path of a bind mount, in bytes.
pub const BIND_SOURCE_BYTES_MAX: usize = 4_096;
/// The longest delay, interval or period that a service can set.
pub const INTERVAL_MAX: Duration = Duration::from_secs(24 * 3600);

// Secrets and configs.

/// The maximum size of a secret, in bytes.
pub const SECRET_BYTES_MAX: usize = 500 << 10;
/// The maximum size of a config, in bytes.
pub const CONFIG_BYTES_MAX: usize = 1 << 20;
/// The maximum number of bytes that encryption adds to a secret.
pub const SEAL_BYTES_MAX: usize = 64;
/// The maximum number of secrets and configs in the cluster.
pub const FILES_MAX: usize = 10_000;
/// The maximum size of all secrets and configs of the cluster together, in bytes. Every manager
/// keeps them in memory.
pub const FILES_BYTES_MAX: u64 = 256 << 20;
/// The maximum number of secrets and configs of a task.
pub const FILES_PER_TASK_MAX: usize = 64;
/// The maximum number of key-value buckets of a task.
pub const BUCKETS_PER_TASK_MAX: usize = 16;
/// The maximum size of each text of a key-value bucket, such as its name, its host or its prefix.
pub const BUCKET_TEXT_BYTES_MAX: usize = 255;
/// The maximum length of the name of a secret or config, in characters. It is longer than for other
/// names, because `compose` appends a number if the content has changed.
pub const FILE_NAME_CHARS_MAX: usize = 128;
/// The maximum length of the path of a secret or config in a task, in bytes.
pub const FILE_TARGET_BYTES_MAX: usize = 1_024;

// Networks and ports.

/// The longest prefix of an address pool. A pool with a longer prefix has room for too few
/// networks.
pub const ADDRESS_POOL_PREFIX_MAX: u8 = 24;
/// The prefix of the subnets that are allocated from the address pool, if the pool is large enough.
pub const SUBNET_PREFIX: u8 = 16;
/// The shortest prefix of a subnet that a user can choose.
pub const SUBNET_PREFIX_MIN: u8 = 8;
/// The longest prefix of a subnet that a user can choose.
pub const SUBNET_PREFIX_MAX: u8 = 29;
/// The maximum number of networks of a service.
pub const NETWORKS_PER_SERVICE_MAX: usize = 32;
/// The maximum number of aliases of a service on one network.
pub const ALIASES_MAX: usize = 32;
/// The maximum number of published ports of a service.
pub const PORTS_PER_SERVICE_MAX: usize = 128;
/// The range from which the cluster chooses the published port if `--publish` contains only the
/// target port.
pub const PUBLISH_PORTS_AUTOMATIC: std::ops::RangeInclusive<u16> = 30_000..=32_767;
/// How long a connection waits for a task of the service to become ready.
pub const CONNECT_READY_WAIT: Duration = Duration::from_secs(2);

// Health checks.

/// The time between two health checks of a task.
pub const HEALTH_INTERVAL_DEFAULT: Duration = Duration::from_secs(10);
/// The shortest interval between health checks that a service can set.
pub const HEALTH_INTERVAL_MIN: Duration = Duration::from_millis(100);
/// A health check fails if it gets no answer for this long.
pub const HEALTH_TIMEOUT_DEFAULT: Duration = Duration::from_secs(5);
/// A task is unhealthy after this many failed health checks in a row.
pub const HEALTH_RETRIES_DEFAULT: u32 = 3;
/// The maximum length of the path of a health check, in bytes.
pub const HEALTH_PATH_BYTES_MAX: usize = 2_048;

/// The time in which an HTTP component must begin its response, if its service sets no other timeout.
pub const REQUEST_TIMEOUT_DEFAULT: Duration = Duration::from_secs(60);
/// The shortest request timeout that a service can set.
pub const REQUEST_TIMEOUT_MIN: Duration = Duration::from_secs(1);

// Stops, restarts and updates.

/// The time that a task has to finish its work after it is asked to stop, if its service sets no
/// other period.
pub const STOP_GRACE_DEFAULT: Duration = Duration::from_secs(10);
/// The maximum time that a stopping task waits for all live nodes to remove it from their routes.
pub const ROUTE_ACK_WAIT: Duration = Duration::from_secs(1);
/// The delay before a task that failed once is restarted. It doubles with each further failure.
pub const RESTART_DELAY_FIRST: Duration = Duration::from_millis(100);
/// The longest delay before a failed task is restarted.
pub const RESTART_DELAY_MAX: Duration = Duration::from_secs(30);
/// If a task ran for this long before it ended, the restart delay begins at
/// [`RESTART_DELAY_FIRST`] again.
pub const RESTART_RESET_AFTER: Duration = Duration::from_secs(10);
/// A task is not moved again if so many nodes in a row went down while they ran it.
pub const LOST_NODES_MAX: u32 = 3;
/// Lost nodes count as in a row if each went down within this time after it got the task.
pub const LOST_NODES_WINDOW: Duration = Duration::from_secs(600);
/// How long a new task is watched for failures during an update, and before a service counts as
/// converged.
pub const UPDATE_MONITOR_DEFAULT: Duration = Duration::from_millis(500);

// The planner.

/// The maximum number of changes in one plan. The next plan contains the remaining ones.
pub const PLAN_CHANGES_MAX: usize = 4_000;
/// So many nodes that could take over the tasks of a service compile its image ahead.
pub(crate) const STANDBY_NODES_MAX: usize = 8;
/// A node compiles at most so many images ahead.
pub(crate) const STANDBY_IMAGES_PER_NODE_MAX: usize = 32;
/// The maximum number of tasks that one plan creates. It is low enough for the same plan to also
/// give them addresses and assign them to nodes.
pub const PLAN_CREATES_MAX: usize = 1_200;
/// The scheduler avoids a node on which a service failed this often within [`FAILURE_WINDOW`].
pub const FAILURES_PER_NODE_MAX: usize = 5;
/// See [`FAILURES_PER_NODE_MAX`].
pub const FAILURE_WINDOW: Duration = Duration::from_secs(300);
/// The number of finished tasks that are kept per slot.
pub const TASK_HISTORY_PER_SLOT: usize = 5;

// Nodes and requests.

/// The interval at which an agent sends heartbeats to the leader, ± 10 %.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
/// A node is marked down after this time without a heartbeat.
pub const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(2);
/// A new leader waits this long before it marks a node without heartbeats down.
pub const HEARTBEAT_GRACE_NEW_LEADER: Duration = Duration::from_secs(6);
/// The number of answers that are kept in case a client repeats its request.
pub const REQUEST_ANSWERS_MAX: usize = 4_096;

/// The maximum number of egress rules of a service, and of the cluster.
pub const EGRESS_RULES_MAX: usize = 128;
/// The maximum total size of the certificate authorities that a service or the cluster adds, in bytes.
pub const EGRESS_AUTHORITIES_BYTES_MAX: usize = 32 << 10;
/// The maximum length of a host name (RFC 1035).
pub const HOST_NAME_CHARS_MAX: usize = 253;
/// The maximum number of public addresses that the cluster records for one node.
pub const PUBLIC_ADDRESSES_MAX: usize = 256;

/// The maximum number of HTTP routes of one service.
pub const ROUTES_PER_SERVICE_MAX: usize = 100;
/// The maximum length of the path of a route.
pub const ROUTE_PATH_BYTES_MAX: usize = 256;
/// The maximum number of addresses and users of one route.
pub const ROUTE_RULES_MAX: usize = 64;
/// The maximum length of the name of such a user.
pub const ROUTE_USER_BYTES_MAX: usize = 64;
/// The highest cost of bcrypt for its password. Each step doubles the time of a check.
pub const ROUTE_PASSWORD_COST_MAX: u8 = 12;
/// The maximum length of the name of the cookie for sticky sessions.
pub const ROUTE_COOKIE_NAME_BYTES_MAX: usize = 64;
/// The maximum number of constraints that select the nodes for routes.
pub const ROUTE_CONSTRAINTS_MAX: usize = 32;
/// The maximum number of addresses and ranges in `--trusted-proxies`, and in `--proxy-protocol`.
pub const ROUTE_PROXY_RANGES_MAX: usize = 512;
/// The largest number of requests in `--route-rate-limit`.
pub const ROUTE_RATE_LIMIT_MAX: u32 = 1_000_000;
/// The weight of a service that gets all requests of its routes.
pub const WEIGHT_MAX: u8 = 100;

/// The maximum number of own certificates. ACME and local certificates each have the same limit.
pub const CERTIFICATES_PER_SOURCE_MAX: usize = 1_000;
/// The maximum size of a chain of certificates or of a private key, in PEM format.
pub const CERTIFICATE_BYTES_MAX: usize = 32 << 10;
/// The maximum length of the reason why a certificate could not be obtained.
pub const CERTIFICATE_REASON_CHARS_MAX: usize = 500;
/// How long before the end of a user's own certificate the cluster gets an automatic one.
pub const OWN_CERTIFICATE_OVERLAP: Duration = Duration::from_secs(24 * 3600);
/// The delays after attempts that got no answer, in seconds.
pub const CERTIFICATE_OUTAGE_DELAYS_S: &[u64] = &[1, 2, 4, 8, 15, 30, 60, 120, 300, 900];
/// The delays after refused orders, in seconds. Let's Encrypt allows five failed validations per host and hour.
pub const CERTIFICATE_REFUSAL_DELAYS_S: &[u64] = &[1, 60, 300, 900, 3600, 3 * 3600, 6 * 3600];
/// After this many attempts without a result, an order is abandoned.
pub const ACME_OUTAGES_PER_ORDER_MAX: u32 = 10;
/// The number of orders that need not wait for [`ACME_ORDER_INTERVAL`].
pub const ACME_ORDER_BURST: u32 = 100;
/// The average time between orders. Let's Encrypt allows 300 in three hours.
pub const ACME_ORDER_INTERVAL: Duration = Duration::from_secs(60);
/// The longest `Retry-After` that a host follows.
pub const ACME_RETRY_AFTER_MAX: Duration = Duration::from_secs(7 * 24 * 3600);
/// The longest time for which the rate limit of one host delays the others.
pub const ACME_PAUSE_MAX: Duration = Duration::from_secs(3600);
/// After such a delay, no rate limit delays other hosts for this long.
pub const ACME_PAUSE_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// The limits for the time between two requests for the renewal information of a certificate.
pub const ACME_RENEWAL_CHECK_DELAY_MIN: Duration = Duration::from_secs(60);
pub const ACME_RENEWAL_CHECK_DELAY_MAX: Duration = Duration::from_secs(24 * 3600);
/// That time if the server names none (RFC 9773, section 4.3.3).
pub const ACME_RENEWAL_CHECK_DELAY_DEFAULT: Duration = Duration::from_secs(6 * 3600);
/// That time after temporary failures, in seconds. The default follows them.
pub const ACME_RENEWAL_CHECK_OUTAGE_DELAYS_S: &[u64] = &[60, 240, 960, 3840];
/// Whatever the server suggests, a renewal starts before the last of this many parts of the life.
pub const ACME_RENEWAL_MARGIN_PARTS: u32 = 10;
/// It starts after the first of these parts, or at this age if that is earlier.
pub const ACME_RENEWAL_AGE_MIN: Duration = Duration::from_secs(3600);

/// The maximum number of users.
pub const USERS_MAX: usize = 1_000;
/// The maximum number of stacks, hosts and ports of one user, in total.
pub const GRANTS_MAX: usize = 256;
/// The maximum number of names of images whose stack is recorded. These are the names with several underscores.
pub const IMAGE_OWNERS_MAX: usize = 10_000;
/// A login token that is not used within this time expires.
pub const LOGIN_TOKEN_LIFE: Duration = Duration::from_secs(24 * 3600);
/// The number of changes that the audit log keeps.
pub const AUDIT_CHANGES_MAX: usize = 10_000;
/// The number of refusals that the audit log keeps.
pub const AUDIT_REFUSALS_MAX: usize = 1_000;
/// The maximum length of each text in an entry of the audit log, in characters.
pub const AUDIT_TEXT_CHARS_MAX: usize = 200;

/// In an upgrade, a node is drained for at least this long, so that load balancers notice it.
pub const UPGRADE_DRAIN_MIN: Duration = Duration::from_secs(3);
/// An upgrade goes back if the distribution of the program, a drain or a repair takes longer than this.
pub const UPGRADE_STEP_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// A node returns to its old program by itself if the new one has not passed this long after its start.
pub const UPGRADE_TRIAL_TIMEOUT: Duration = Duration::from_secs(2 * 60);
/// An upgrade goes back if a node is not healthy this long after its drain has ended.
pub const UPGRADE_RESTART_TIMEOUT: Duration = Duration::from_secs(4 * 60);

// Monitoring.

/// A login link of the dashboard that is not used within this time expires.
pub const DASHBOARD_LOGIN_LIFE: Duration = Duration::from_secs(10 * 60);
/// A session of the dashboard ends this long after its login.
pub const DASHBOARD_SESSION_LIFE: Duration = Duration::from_secs(12 * 3600);
/// The maximum number of sessions and login links of one user. One more ends the oldest.
pub const DASHBOARD_SESSIONS_PER_USER_MAX: usize = 16;
/// The number of traces that a node starts in one second, unless the cluster has another setting.
pub const TRACES_PER_SECOND_DEFAULT: u32 = 100;
/// The maximum length of the URL of a collector or a webhook, in bytes.
pub const MONITORING_URL_BYTES_MAX: usize = 2_048;
/// The maximum number of open problems that the cluster reports to a webhook.
pub const ALERTS_MAX: usize = 200;

// Sleep, autoscaling, schedules and rebalancing.

/// The shortest idle timeout that a service can set.
pub const IDLE_TIMEOUT_MIN: Duration = Duration::from_millis(100);
/// The maximum number of tasks with an idle timeout on one node.
pub const SLEEPING_TASKS_PER_NODE_MAX: usize = 50_000;
/// The autoscaler looks at the load of this period. After a change, it waits this long for the effect.
pub const AUTOSCALE_WINDOW: Duration = Duration::from_secs(1);
/// The autoscaler removes tasks that were not needed for this long, and at most half of all tasks at a time.
pub const AUTOSCALE_SHRINK_DELAY: Duration = Duration::from_secs(60);
/// One decision of the autoscaler multiplies the tasks by at most this number.
pub const AUTOSCALE_GROWTH_MAX: u32 = 10;
/// The maximum length of a schedule, in bytes.
pub const SCHEDULE_BYTES_MAX: usize = 200;
/// The number of runs of a scheduled job that are kept, with their logs. `apply` uses it, so a change needs a
/// new cluster version.
pub const RUNS_KEPT: usize = 10;
/// A due time counts as missed if the cluster notices it later than this.
pub const RUN_LATE_MAX: Duration = Duration::from_secs(60);
/// If the clock goes back by more than this, it was wrong, and schedules continue from the new time. After a
/// smaller step they wait, so that no due time starts a second run.
pub const CLOCK_STEP_BACK_MAX: Duration = Duration::from_secs(3 * 3600);
/// Automatic rebalancing uses a node that has been up for this long, unless the cluster has another setting.
pub const REBALANCE_DELAY_DEFAULT: Duration = Duration::from_secs(5 * 60);
/// The maximum number of tasks that one rebalancing moves.
pub const REBALANCE_MOVES_MAX: usize = 500;
/// The history of a stack has this many deployments that succeeded, and this many others. A change needs a new
/// cluster version.
pub const DEPLOYMENTS_KEPT: usize = 10;

// Previews.

/// The maximum number of previews of one stack.
pub const PREVIEWS_PER_STACK_MAX: usize = 200;
/// The maximum length of the name of a preview, such as `pr-42`.
pub const PREVIEW_NAME_CHARS_MAX: usize = 30;
/// A preview is removed this long after its last deployment, unless it has another setting.
pub const PREVIEW_LIFE_DEFAULT: Duration = Duration::from_secs(7 * 86_400);
/// The longest such time.
pub const PREVIEW_LIFE_MAX: Duration = Duration::from_secs(365 * 86_400);
/// The tasks of a preview sleep after this time without a connection, unless they have an idle timeout.
pub const PREVIEW_IDLE_TIMEOUT_DEFAULT: Duration = Duration::from_secs(60);
/// The highest memory limit of a task of a preview, unless an administrator allows another, in bytes.
pub const PREVIEW_MEMORY_DEFAULT_BYTES: u64 = 1 << 30;
/// The same for its CPU limit, in thousandths of a core.
pub const PREVIEW_CPU_DEFAULT_MILLIS: u32 = 1_000;
/// A shorter value of a variable, such as a port or `true`, may be the same in a preview as in its original.
pub const PREVIEW_PRIVATE_VALUE_BYTES_MIN: usize = 12;
/// The tasks and the clones of previews leave so much of a disk free for production. On small disks, they leave half.
pub const PREVIEW_DISK_RESERVED_BYTES_MAX: u64 = 2 << 30;
/// The most certificates that the cluster orders for previews in a week. Let's Encrypt allows 50 for a domain.
pub const PREVIEW_CERTIFICATES_PER_WEEK_MAX: usize = 20;
/// The period of that limit.
pub const PREVIEW_CERTIFICATES_WEEK: Duration = Duration::from_secs(7 * 86_400);

// Single sign-on.

/// The maximum number of rules for single sign-on.
pub const SSO_RULES_MAX: usize = 1_000;
/// The maximum length of an address, a group or a subject, in bytes.
pub const SSO_TEXT_BYTES_MAX: usize = 255;
/// The maximum number of sessions of one person, who has one for each host name. One more ends the oldest.
pub const SSO_SESSIONS_PER_PERSON_MAX: usize = 64;
/// The maximum number of sessions of all people. One more ends the oldest.
pub const SSO_SESSIONS_MAX: usize = 10_000;
