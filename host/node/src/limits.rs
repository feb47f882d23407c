//! The limits and timeouts of a node. Sizes are in bytes.
//!
//! Each `minicloud-node-*` package defines its own limits.
mod addresses;

use std::time::Duration;

use minicloud_node_consensus::limits::COMMAND_BYTES_MAX;

pub(crate) use addresses::*;

/// How long a starting node waits until a killed process has released the data directory.
pub const DATA_DIR_LOCK_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval at which the node checks whether this process has ended.
pub const DATA_DIR_LOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The maximum total size of the changes that the leader proposes as one command. A larger plan
/// becomes several commands.
pub const PLAN_BYTES_MAX: usize = 4 << 20;
/// The maximum size of a single change. It leaves some space for the other parts of the command.
pub const CHANGE_BYTES_MAX: usize = COMMAND_BYTES_MAX - (64 << 10);

/// How long a request to promote a node waits until the node has a vote. The node is promoted
/// either way.
pub const PROMOTION_WAIT: Duration = Duration::from_secs(20);
/// The delay before a node checks its role again if its view does not show the new role yet. After
/// the first failed role change or certificate renewal the delay is twice as long. It doubles with
/// each further failure, up to [`ROLE_RETRY_DELAY_MAX`].
pub const ROLE_RETRY_DELAY: Duration = Duration::from_millis(200);
/// See [`ROLE_RETRY_DELAY`].
pub const ROLE_RETRY_DELAY_MAX: Duration = Duration::from_secs(5);

/// The interval at which a node checks whether its certificate is due for renewal.
pub const RENEWAL_CHECK: Duration = Duration::from_secs(60);
/// The interval at which a node checks whether a change of its clock has made its certificate invalid.
pub(crate) const CLOCK_CHECK: Duration = Duration::from_secs(2);
/// The maximum number of nodes with a valid token that a manager admits at a time. The others wait.
pub const JOINS_MAX: usize = 32;
/// How long a manager waits before it refuses a token. The token may be newer than its state.
pub const JOIN_TOKEN_WAIT: Duration = Duration::from_secs(1);
/// The maximum size of a request to join.
pub const JOIN_REQUEST_BYTES_MAX: usize = 32 << 10;
/// How long a joining node waits for the answer of one manager, and how long the manager works on
/// it.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(10);
/// A joining node asks each manager so often for packets to its address, before it gives up.
pub(crate) const JOIN_PROBE_ROUNDS: u32 = 4;
/// How long it waits for these packets each time.
pub(crate) const JOIN_PROBE_WAIT: Duration = Duration::from_millis(500);

/// The maximum number of keys for sealing secrets that a manager keeps while the cluster has not
/// chosen one.
pub const SEAL_KEYS_MAX: usize = 16;
/// Timeout for a manager to return or to store the key that seals secrets.
pub const SEAL_KEY_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay before a manager without the key that seals secrets asks for it again.
pub const SEAL_KEY_RETRY_DELAY: Duration = Duration::from_millis(1_000);

/// Timeout for a manager to return the secrets and configs of a task.
pub const FILES_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a manager waits until its state is as recent as the view of the node that requests
/// files.
pub const FILE_CATCH_UP_MAX: Duration = Duration::from_secs(2);
/// The delay before a node asks the managers for files again.
pub const FILES_RETRY_DELAY: Duration = Duration::from_millis(200);
/// How long a task waits for its secrets and configs before it fails.
pub const FILES_WAIT_MAX: Duration = Duration::from_secs(30);

/// The maximum size of a request for the certificates of routes.
pub const CERTIFICATE_REQUEST_BYTES_MAX: usize = 128 << 10;
/// The maximum number of certificates in one answer of a manager.
pub const CERTIFICATES_PER_ANSWER_MAX: usize = 64;
/// The longest delay before a node asks for its certificates again.
pub const CERTIFICATE_FETCH_DELAY_MAX: Duration = Duration::from_secs(5);
/// The delay after the leader could not store a certificate.
pub const CERTIFICATE_WRITE_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The longest sleep before a renewal. Timers do not notice a suspended machine or a corrected clock.
pub const CERTIFICATE_SLEEP_MAX: Duration = Duration::from_secs(10);
/// How far in the future the life of an added certificate may begin.
pub const CERTIFICATE_CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);
/// The maximum number of ACME orders that the leader works on.
pub const ACME_ORDERS_AT_ONCE_MAX: usize = 4;
/// The timeout of one request to the ACME server.
pub const ACME_REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout of one attempt. The next attempt resumes the order.
pub const ACME_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(180);
/// The first and the longest delay between requests for the status of an order.
pub const ACME_POLL_DELAY_FIRST: Duration = Duration::from_millis(250);
pub const ACME_POLL_DELAY_MAX: Duration = Duration::from_secs(5);
/// How long an order waits until all live nodes have its challenge.
pub const ACME_CHALLENGE_WAIT_MAX: Duration = Duration::from_secs(30);
/// The delay after a rate limit without `Retry-After`.
pub const ACME_RETRY_AFTER_DEFAULT: Duration = Duration::from_secs(3600);
/// The maximum size of an answer of the ACME server.
pub const ACME_ANSWER_BYTES_MAX: usize = 256 << 10;
/// The maximum length of the token of a challenge, which all nodes get.
pub const ACME_TOKEN_BYTES_MAX: usize = 256;
/// The maximum length of the contact address, and of each URL of the ACME server.
pub const ACME_SETTING_BYTES_MAX: usize = 1024;

/// The maximum number of components that are fetched at a time.
pub const FETCHES_MAX: usize = 4;
/// How long a task may take to end after its grace period, and again after it is killed.
pub const KILL_WAIT: Duration = Duration::from_secs(1);
/// The longest grace period of a task while its node stops, so that stopping a node does not take
/// too long.
pub const HALT_GRACE_MAX: Duration = Duration::from_secs(3);
/// The longest interval between two health checks of a starting task, even if its service sets a
/// longer one.
pub const HEALTH_START_INTERVAL_MAX: Duration = Duration::from_millis(250);
/// The longest grace period of an unhealthy task, even if its service sets a longer one, because
/// its replacement waits for it.
pub const UNHEALTHY_GRACE_MAX: Duration = Duration::from_secs(2);
/// The maximum size of the message in a task's status. Longer ones are truncated.
pub const STATUS_MESSAGE_BYTES_MAX: usize = 4 << 10;
/// The maximum size of that message in the log of a node. Longer ones are truncated.
pub(crate) const STATUS_LOGGED_BYTES_MAX: usize = 512;
/// The maximum size of the backtrace in a task's status. Longer ones are truncated.
pub const STATUS_BACKTRACE_BYTES_MAX: usize = 16 << 10;
/// How long a node waits before it reports a state that precedes `running`. If the state changes in
/// the meantime, only the latest one is reported, so a quick start is a single log entry.
pub const STATUS_DEBOUNCE: Duration = Duration::from_millis(20);
/// The maximum number of statuses in one report.
pub const STATUS_BATCH_TASKS_MAX: usize = 1_000;
/// The maximum total size of the statuses in one report.
pub const STATUS_BATCH_BYTES_MAX: usize = 1 << 20;
/// The maximum number of statuses of one node that wait to be proposed. The leader disconnects a
/// node that sends more.
pub const STATUSES_WAITING_MAX: usize = 50_000;
/// The approximate size of the rows in one frame of a view. A larger view is sent in several
/// frames.
pub const VIEW_FRAME_BYTES: usize = 1 << 20;
/// A node looks for another leader after this time without a message from the current one.
pub const SESSION_IDLE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// A leader of many nodes can need longer, and each new session adds to its work. Unless a manager names another
/// leader, a node therefore waits this much longer for each node above [`SESSION_SLACK_FREE_NODES`]. So does a new
/// leader for the first heartbeats.
pub(crate) const SESSION_SLACK_PER_NODE: Duration = Duration::from_millis(40);
/// See [`SESSION_SLACK_PER_NODE`].
pub(crate) const SESSION_SLACK_FREE_NODES: usize = 20;
/// The longest such additional time.
pub(crate) const SESSION_SLACK_MAX: Duration = Duration::from_secs(7);
/// How often a node asks a manager for the leader during that time.
pub(crate) const SESSION_SUCCESSOR_INTERVAL: Duration = Duration::from_millis(250);
/// Replaces [`SESSION_IDLE_TIMEOUT`] while a volume of the node waits for a decision of the leader.
pub(crate) const SESSION_IDLE_TIMEOUT_URGENT: Duration = Duration::from_millis(900);
/// The delay before a node tries the next manager. It doubles with each failure up to
/// [`SESSION_RETRY_DELAY_MAX`], with jitter.
pub const SESSION_RETRY_DELAY_FIRST: Duration = Duration::from_millis(50);
/// See [`SESSION_RETRY_DELAY_FIRST`].
pub const SESSION_RETRY_DELAY_MAX: Duration = Duration::from_millis(1_000);
/// Timeout for connecting to one manager. The node then tries the next one.
pub const SESSION_CONNECT_TIMEOUT: Duration = Duration::from_millis(1_000);
/// The same for a leader that has just stopped answering, if there are other managers.
pub(crate) const SESSION_CONNECT_TIMEOUT_SILENT: Duration = Duration::from_millis(100);
/// How long the only manager of a recovered cluster waits for the first heartbeat of a node. Workers
/// ask each lost manager first, for up to [`SESSION_CONNECT_TIMEOUT`] in each round.
pub const HEARTBEAT_GRACE_AFTER_RECOVERY: Duration = Duration::from_secs(30);
/// If more than half of the live nodes fall silent at once, they are marked down only after this time.
pub(crate) const MASS_SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
/// The same needs at least this many silent nodes.
pub(crate) const MASS_SILENCE_NODES_MIN: usize = 10;
/// The maximum number of redirects between managers that a node follows without a delay.
pub const SESSION_REDIRECTS_MAX: u32 = 3;
/// How long a new session waits until the state of the leader is as recent as the view of the node.
pub const SESSION_CATCH_UP_MAX: Duration = Duration::from_millis(2_000);
/// The size of the buffer in each direction between a leader and its own node.
pub const LOCAL_STREAM_BYTES: usize = 256 << 10;
/// The delay after a plan that could not be applied. It doubles with each further one, up to
/// [`PLAN_RETRY_DELAY_MAX`].
pub const PLAN_RETRY_DELAY_FIRST: Duration = Duration::from_millis(20);
/// See [`PLAN_RETRY_DELAY_FIRST`].
pub const PLAN_RETRY_DELAY_MAX: Duration = Duration::from_millis(1_000);
/// The minimum delay before the next plan if the last one contained no changes.
pub const PLAN_WAIT_MIN: Duration = Duration::from_millis(5);
/// The leader plans for all services after this time even if nothing has changed, because its clock may have.
pub(crate) const PLAN_INTERVAL_MIN: Duration = Duration::from_secs(5);
/// It waits up to this time instead in a large cluster.
pub(crate) const PLAN_INTERVAL_MAX: Duration = Duration::from_secs(30);
/// The number of plans that the leader applies one after the other before it pauses briefly.
pub const PLANS_IN_A_ROW_MAX: u32 = 64;
/// The leader and the dispatcher pause between two rounds for as long as the last round took, but
/// never longer than this.
pub const ROUND_PAUSE_MAX: Duration = Duration::from_millis(50);
/// The dispatcher also pauses this long for each node, because each round costs a message to every node.
pub(crate) const VIEW_PAUSE_PER_NODE: Duration = Duration::from_micros(100);
/// The longest such pause.
pub(crate) const VIEW_PAUSE_MAX: Duration = Duration::from_millis(250);
/// The leader keeps the views with which it has resumed a session for this long, for further sessions.
pub(crate) const RESUMED_VIEWS_KEPT: Duration = Duration::from_secs(10);
/// The leader keeps the first view of a session until the node has it, but at most this long, to continue its transfer.
pub(crate) const FIRST_VIEW_KEPT: Duration = Duration::from_secs(600);
/// While it sends that view, it asks all managers this often to keep its state.
pub(crate) const KEEP_STATE_INTERVAL: Duration = Duration::from_secs(30);
/// If the pause between two rounds would be shorter than this, it is skipped.
pub const ROUND_PAUSE_MIN: Duration = Duration::from_millis(2);

/// The delay before a node tries again to remove the data of a volume.
pub const VOLUME_RETRY_DELAY: Duration = Duration::from_secs(5);
/// How long a request to remove a volume waits until the data is removed. The volume is removed
/// either way.
pub const VOLUME_REMOVAL_WAIT: Duration = Duration::from_secs(5);
/// The interval at which a manager asks for the progress of the repairs of volumes.
pub(crate) const REPAIR_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of volumes for which a manager asks in one such interval.
pub(crate) const REPAIR_POLL_VOLUMES_MAX: usize = 32;
/// A repair has at most one event for so many percent of its progress.
pub(crate) const REPAIR_EVENT_PERCENT: u8 = 10;

/// An unused component is kept for this long after its last use.
pub const IMAGE_GRACE: Duration = Duration::from_secs(3600);
/// The interval at which a node looks for unused components.
pub const IMAGE_SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum total size of unused components. If it is exceeded, the least recently used ones are
/// removed early.
pub const IMAGES_UNUSED_BYTES_MAX: u64 = 2 << 30;

/// Timeout for the next bytes of a component that is sent between nodes.
pub const IMAGE_READ_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for a node to accept the next 128 KiB of a component that it has requested.
pub(crate) const IMAGE_WRITE_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for another manager to accept the next 128 KiB of a component that a user uploaded, or to store it.
pub const IMAGE_REPLICATION_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum number of peers that are asked for a component before it counts as missing.
pub const IMAGE_PEERS_ASKED_MAX: usize = 64;
/// While a manager is busy or does not answer, each attempt to fetch the component of a task asks so many workers.
pub(crate) const IMAGE_WORKERS_SAMPLED: usize = 2;
/// The average delay after the first such attempt. It doubles with each further one.
pub(crate) const IMAGE_RETRY_DELAY_FIRST: Duration = Duration::from_secs(1);
/// The longest average delay between such attempts.
pub(crate) const IMAGE_RETRY_DELAY_MAX: Duration = Duration::from_secs(8);
/// How long a task waits for a manager that does not answer the request for its component.
pub(crate) const IMAGE_FETCH_WAIT_MAX: Duration = Duration::from_secs(60);
/// How long a task waits for a manager that is busy sending components.
pub(crate) const IMAGE_BUSY_WAIT_MAX: Duration = Duration::from_secs(15 * 60);
/// The maximum number of components that a node sends to workers at a time.
pub(crate) const IMAGE_SENDS_MAX: usize = 8;
/// How long a further request waits before the node answers that it is busy.
pub(crate) const IMAGE_SEND_WAIT_MAX: Duration = Duration::from_secs(3);

/// The maximum size of a line in a task's log. A longer one is split.
pub const LOG_LINE_BYTES_MAX: usize = 16 << 10;
/// The maximum total size of the lines of one task that wait to be written. If a task writes
/// faster, further lines are dropped, and the log contains their number.
pub const LOG_BUFFER_BYTES_MAX: usize = 1 << 20;
/// The pause between two writes of the logs, in which further lines collect.
pub const LOG_BATCH_PAUSE: Duration = Duration::from_millis(10);
/// The pause ends early if the waiting lines of a task reach this size.
pub const LOG_BATCH_BYTES: usize = LOG_BUFFER_BYTES_MAX / 16;
/// The maximum size of a task's log file before it is rotated. One rotated file is kept.
pub const LOG_FILE_BYTES_MAX: u64 = 4 << 20;
/// The maximum total size of the log files on a node. The files that were not written to for the
/// longest time are removed first.
pub const LOG_TOTAL_BYTES_MAX: u64 = 1 << 30;
/// The maximum number of log files on a node. The files that were not written to for the longest
/// time are removed first.
pub const LOG_FILES_MAX: usize = 50_000;
/// The maximum number of events that wait between a log and its reader.
pub const LOG_EVENTS_WAITING_MAX: usize = 256;
/// The maximum number of tasks in one request for logs or resource usage.
pub const QUERY_TASKS_MAX: usize = 100_000;
/// The delay before an interrupted log is requested again.
pub const LOG_RETRY_DELAY: Duration = Duration::from_millis(1_000);
/// If the log of a finished task neither ends nor has new lines for this long, its files are read
/// once more.
pub const LOG_END_WAIT: Duration = Duration::from_secs(2);

/// How long the console of a task waits for its client. The task then continues without one.
pub const CONSOLE_CLIENT_WAIT: Duration = Duration::from_secs(10);
/// The size of each buffer between a console and its client.
pub const CONSOLE_BUFFER_BYTES: usize = 64 << 10;

/// The maximum size of the body of an API request, except for images.
pub const API_BODY_BYTES_MAX: usize = 4 << 20;
/// The maximum number of connections to the API. Further ones wait.
pub const API_CONNECTIONS_MAX: usize = 1_024;
/// A new connection to the API is closed if the client sends nothing for this long.
pub const API_FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long running requests may take to finish after the node begins to stop.
pub const API_DRAIN_MAX: Duration = Duration::from_millis(500);
/// How many times the API tries to apply a change that other changes keep making outdated.
pub const API_STALE_TRIES_MAX: usize = 5;

/// How long a service may make no progress in `deploy` and `stack rollback`, without `--timeout`.
pub(crate) const DEPLOY_TIMEOUT_DEFAULT: Duration = Duration::from_secs(2 * 60);
/// How long a service may make no progress in `stack deploy`, without `--timeout`.
pub(crate) const STACK_DEPLOY_TIMEOUT_DEFAULT: Duration = Duration::from_secs(60);
/// Without `--timeout`, a deployment waits this long for a node that fetches or compiles an image.
pub(crate) const DEPLOYMENT_PREPARATION_TIMEOUT: Duration = Duration::from_secs(20 * 60);
/// `deploy` fails after this many failed tasks in one slot.
pub(crate) const DEPLOYMENT_FAILURES_MAX: usize = 3;
/// `deploy` fails after this many failed tasks in one slot of a job. A job may fail until its database is ready.
pub(crate) const DEPLOYMENT_JOB_FAILURES_MAX: usize = 10;
/// The longest time between two checks of a deployment.
pub(crate) const DEPLOYMENT_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// After a longer time between two checks, the leader confirms that its state is current.
pub(crate) const DEPLOYMENT_PAUSE_USUAL: Duration = Duration::from_secs(2);
/// How long a request waits for the next change of a deployment.
pub(crate) const DEPLOYMENT_POLL_WAIT: Duration = Duration::from_secs(5);
/// The maximum size of the old and the new settings of all services in a deployment.
pub(crate) const DEPLOYMENT_BYTES_MAX: usize = 7 << 20;
/// The maximum length of a path, an error or a line of a log in the history of a stack, in characters.
pub(crate) const DEPLOYMENT_TEXT_CHARS_MAX: usize = 1_000;
/// The history of a stack has this many lines of the task that made a deployment fail.
pub(crate) const DEPLOYMENT_LOG_LINES: u64 = 40;
/// The timeout for fetching these lines.
pub(crate) const DEPLOYMENT_LOG_TIMEOUT: Duration = Duration::from_secs(10);
/// A volume keeps this many of the snapshots that `deploy` has taken.
pub(crate) const DEPLOYMENT_SNAPSHOTS_KEPT: usize = 3;
/// The pause before `deploy` tries such a snapshot again.
pub(crate) const SNAPSHOT_RETRY_DELAY: Duration = Duration::from_secs(5);

/// The minimum time between two lines about the progress of a service. Thousands of tasks can
/// change at once, and one line covers all of them.
pub const PROGRESS_INTERVAL_MIN: Duration = Duration::from_millis(10);
/// The longest time between two such lines. It grows with the work for one line.
pub(crate) const REPORT_PAUSE_MAX: Duration = Duration::from_secs(1);

/// The interval between two lines about the progress of a transfer.
pub const TRANSFER_INTERVAL: Duration = Duration::from_millis(100);

/// The maximum depth of the folders of a volume in a backup. Each entry of the archive contains its
/// whole path, so the size of the archive grows with the square of the depth.
pub const BACKUP_FOLDER_DEPTH_MAX: usize = 256;
/// The maximum memory for the names of the files with hard links, while a volume is copied.
pub const BACKUP_LINK_BYTES_MAX: usize = 64 << 20;
/// The maximum number of entries that `volume files` lists.
pub const LISTED_FILES_MAX: usize = 50_000;
/// The maximum size of the names and attributes of one entry in an imported archive.
pub const IMPORT_HEADER_BYTES_MAX: u64 = 1 << 20;

/// A node tests its disk with a small write at this interval, while it has copies of volumes or while tasks change.
pub(crate) const DISK_PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// If that write takes this long, the disk hangs: followers take over, and the node gets no new tasks.
pub(crate) const DISK_PROBE_TIMEOUT: Duration = Duration::from_secs(15);

/// How often a node checks whether the cluster knows its public addresses.
pub const PUBLIC_ADDRESSES_INTERVAL: Duration = Duration::from_secs(5);
/// Minimum time between two reports of a task's refused connections, because each is a log entry.
pub const REFUSAL_REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// How long a change of the ports waits until all nodes have tried to open them.
pub const HTTPS_SETTINGS_WAIT: Duration = Duration::from_secs(2);
/// How often the manager asks the nodes during this time.
pub const HTTPS_SETTINGS_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The maximum number of connections of users to one manager. See `client_limit`.
pub const USER_CONNECTIONS_MAX: usize = 256;
/// The connection of a client that has not proved to be a user is closed after this time.
pub const USER_LOGIN_TIMEOUT: Duration = Duration::from_secs(15);
/// How long the connection of a user waits for the API of a node that is starting. Its tasks can answer earlier.
pub(crate) const USER_API_START_WAIT: Duration = Duration::from_secs(2);
/// While a user is connected, a manager confirms this often that it knows the current users.
pub const USER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which a manager checks its TCP port for users, once the cluster has some.
pub(crate) const USER_PORT_CHECK: Duration = Duration::from_secs(5);
/// The maximum size of a request to log in.
pub const LOGIN_BODY_BYTES_MAX: usize = 32 << 10;
/// The number of uploads and pulls for which a node remembers the user.
pub const PROVEN_IMAGES_MAX: usize = 4_096;
/// The number of pulled names outside their stacks that a node remembers for all deployers.
pub const PRIVATE_NAMES_MAX: usize = 256;
/// How long a request waits for an entry of the audit log that accompanies no command.
pub const AUDIT_WAIT: Duration = Duration::from_secs(1);
/// A manager answers at most one refused request of users in this time.
pub const AUDIT_REFUSAL_INTERVAL: Duration = Duration::from_millis(20);
/// A manager records at most one refused request of strangers in this time.
pub const AUDIT_STRANGER_INTERVAL: Duration = Duration::from_secs(1);

/// The time that the program of an upgrade has to print its version.
pub const PROGRAM_VERSION_TIMEOUT: Duration = Duration::from_secs(20);
/// The download of that program is repeated if no data arrives for this long.
pub const PROGRAM_STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// In an upgrade, a node counts as healthy only after it has run this long.
pub const UPGRADE_HEALTHY_AFTER: Duration = Duration::from_secs(5);
/// The interval at which the leader asks the nodes during an upgrade.
pub(crate) const UPGRADE_POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The longest that a planned move of a task with a volume waits for the new node to compile its image.
pub(crate) const MOVE_COMPILE_WAIT_MAX: Duration = Duration::from_secs(2 * 60);
/// The leader looks for images that other nodes should compile ahead at this interval, or less often in a large cluster.
pub(crate) const STANDBY_INTERVAL_MIN: Duration = Duration::from_secs(5);
/// It asks a node again after this time, so that the node keeps the component.
pub(crate) const STANDBY_REPEAT: Duration = Duration::from_secs(20 * 60);
/// It asks again after this time if the node has failed to fetch or compile it. The time doubles with each failure.
pub(crate) const STANDBY_RETRY_DELAY: Duration = Duration::from_secs(2 * 60);
/// The time that a node has for the checks of `minicloud doctor`.
pub const CHECKUP_TIMEOUT: Duration = Duration::from_secs(15);
/// The number of other nodes to which each node checks the network.
pub const CHECKUP_PEERS_MAX: usize = 16;

/// The number of tasks on a page of the dashboard, unless the request names another one.
pub(crate) const TASK_PAGE_DEFAULT: usize = 100;
/// The maximum number of tasks on such a page.
pub(crate) const TASK_PAGE_MAX: usize = 1_000;
/// The interval at which `tap` connects to nodes that are new, or that it has lost.
pub(crate) const TAP_RECONNECT_INTERVAL: Duration = Duration::from_secs(2);
/// A connection of a browser or of Prometheus is closed if it sends no request for this long.
pub(crate) const DASHBOARD_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

// Tasks that sleep.

/// A task that needs an instance asks an idle task to sleep. After this time without a free instance, it asks another.
pub const EVICTION_WAIT: Duration = Duration::from_millis(20);
/// The task fails if no instance becomes free in this time.
pub const EVICTION_WAIT_MAX: Duration = Duration::from_secs(30);
/// After a task has woken, connections wait this long for it to listen on their port again.
pub const WAKE_LISTEN_WAIT: Duration = Duration::from_secs(60);

/// How often the leader looks whether a scheduled backup is due.
pub(crate) const BACKUP_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time after which a scheduled backup that has failed is tried again.
pub(crate) const BACKUP_RETRY_DELAY: Duration = Duration::from_secs(60);
/// A scheduled backup is uploaded in at most 10,000 parts of this size.
pub(crate) const BACKUP_PART_BYTES: usize = 16 << 20;

// Previews, single sign-on and the SQL console.

/// The leader repeats the cloning or the compaction for a preview for this long, and then closes the preview.
pub(crate) const PREVIEW_CHORE_PATIENCE: Duration = Duration::from_secs(30);
/// The number of random bytes in a secret that a preview gets in place of that of its original.
pub(crate) const PREVIEW_SECRET_BYTES: usize = 32;
/// A person must return from the provider within this time.
pub(crate) const SIGN_IN_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// The most sign-ins for which a manager asks the provider at the same time.
pub(crate) const SIGN_INS_MAX: usize = 16;
/// After a sign-in, a person returns to an address of at most this length. Otherwise it is the top of the host.
pub(crate) const SIGN_IN_PATH_BYTES_MAX: usize = 1024;
/// The longest time that a session from single sign-on can last.
pub(crate) const SSO_SESSION_LIFE_MAX: Duration = Duration::from_secs(30 * 86_400);
/// A refused sign-in shows this many characters of the names of the groups that have arrived.
pub(crate) const SIGN_IN_GROUPS_SHOWN_CHARS_MAX: usize = 300;
/// The timeout of a request to the provider.
pub(crate) const PROVIDER_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum size of an answer of the provider.
pub(crate) const PROVIDER_ANSWER_BYTES_MAX: usize = 1 << 20;
/// The most rows that the SQL console gets for one statement.
pub(crate) const SQL_ROWS_MAX: usize = 1_000;
/// It gets no further row after this many bytes.
pub(crate) const SQL_RESULT_BYTES_MAX: usize = 4 << 20;
/// A longer value is cut.
pub(crate) const SQL_VALUE_CHARS_MAX: usize = 10_000;
/// The maximum size of a row as the database sends it.
pub(crate) const SQL_LINE_BYTES_MAX: usize = 64 << 20;
/// The console waits this long for a statement. The database usually has a shorter timeout.
pub(crate) const SQL_TIMEOUT: Duration = Duration::from_secs(120);
