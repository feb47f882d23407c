//! Every public path of version 0.4. A path that is gone stops the compiler.
#![allow(unused_imports)]

mod cli {
    use minicloud_cli::main;
}

mod client {
    use minicloud_client::{
        Client, ClientError, Download, ERROR_TRAILER, Lines, NetworkStream, UPGRADE_PROTOCOL,
    };
}

mod client_in_client {
    use minicloud_client::client::{
        Client, ClientError, Download, ERROR_TRAILER, Lines, NetworkStream, UPGRADE_PROTOCOL,
    };
}

mod client_in_console {
    use minicloud_client::console::{MESSAGE_BYTES_MAX, Message, STATE_UNKNOWN};
}

mod client_in_image {
    use minicloud_client::image::{ImageDefaults, ParseReferenceError, Reference};
}

mod client_in_remote {
    use minicloud_client::remote::{Connector, MANAGERS_HEADER, Stream, TRY_ANOTHER_HEADER};
}

mod client_in_socket {
    use minicloud_client::socket::{SOCKET_NAME, bind, connect, path};
}

mod client_in_types {
    use minicloud_client::types::{
        AddCertificate, AuditQuery, BackupNode, BackupProgress, BackupSchedule, BackupSummary,
        BackupVolume, Base64, BucketAccess, Call, CertificateDetail, Changed, ChangedUser, Checked,
        Checkup, CopyVolume, CreateBackup, CreateFile, CreateNetwork, CreateService, CreateUser,
        CreateVolume, Created, DamagedFile, DashboardLogin, Declared, DeclaredFile, ErrorBody,
        ErrorKind, EventLine, EventQuery, Explanation, ExportVolume, FileDetail, FileSummary,
        FileUse, Finding, Forecast, ForecastQuery, HealthChange, History, HistoryQuery,
        ImageDetail, ImageImports, ImageName, ImageSummary, ImportImage, ImportedFiles, Info,
        InspectImage, JobCount, JoinToken, LeaderSummary, Left, ListFiles, LogLine, LogQuery,
        Login, ManagerStatus, ManagerSummary, Mode, NetworkDetail, NetworkSummary, NodeDetail,
        NodeFacts, NodeOverview, NodeStats, NodeSummary, NodeUsage, Outage, Outcome, Overview,
        PlannedMove, PortProblem, Problem, Profile, ProfileQuery, Progress, ProgressTask,
        PrunedImages, Rebalance, RecoverVolume, RedeemToken, RedeemedToken, RemovedImage,
        RestartChange, RestoreVolume, RestoredVolume, RollbackService, RouteOverview, RunStarted,
        ScaleServices, ScheduleStatus, ServiceDetail, ServiceFacts, ServiceOverview,
        ServiceSummary, ServiceUsage, ServiceVip, SetBackupSchedule, SetVolumeBackup, Severity,
        SnapshotSummary, Stats, StatsQuery, TagImage, TapLine, TappedRequest, TaskMove, TaskPage,
        TaskPageQuery, TaskSummary, TaskUsageLine, Traffic, Transfer, TransferImage, UpdateCluster,
        UpdateConfigChange, UpdateFile, UpdateService, UpdateSettings, UpdateUser, UpgradeProgress,
        UserSummary, VerifiedVolume, VerifyVolume, Version, VolumeBackup, VolumeCopy, VolumeDetail,
        VolumeFile, VolumeMove, VolumeOverview, VolumePath, VolumeSummary, WhyQuery,
    };
}

mod compose {
    use minicloud_compose::{
        Build, Condition, Content, Dependency, Discovery, Error, FILE_BYTES_MAX, FileMount, Files,
        Flavour, Health, Loaded, Mode, MountSource, NetworkRef, Node, Place, Probe, Project,
        ProjectFile, ProjectNetwork, ProjectVolume, Pull, Request, Result, Service, Source, Update,
        VolumeMount, Wanted, Warning, discover, files_from_variable, json, load, nearest,
        parse_env_file, split_words, start_order, translate, yaml,
    };
}

mod compose_in_model {
    use minicloud_compose::model::{
        ActionValue, ActionWord, At, AttachmentModel, BuildModel, Bytes, Compose, ConditionValue,
        ConditionWord, Cores, DependencyModel, DeployMode, DeployModel, DevelopModel,
        EndpointValue, EndpointWord, EnvFileModel, External, ExtraHosts, FileModel, FileMountModel,
        FormatValue, HealthModel, IpamModel, IpamPoolModel, KeyValues, LimitsModel, Milliseconds,
        MinicloudModel, ModeValue, ModeWord, Named, NetworkModel, OrderValue, OrderWord,
        OverlapValue, PlacementModel, PortModel, PreferenceModel, ProtocolValue, ProtocolWord,
        Ratio, ResourceModel, RestartModel, RestartValue, RestartWord, ServiceModel, StringOrList,
        Test, Texts, TmpfsModel, UpdateModel, VolumeKind, VolumeModel, VolumeMountModel,
        WatchModel, Words, milliseconds,
    };
}

mod core {
    use minicloud_core::filled;
}

mod core_in_access {
    use minicloud_core::access::{
        AccessCommand, AuditEntry, AuditOutcome, Grants, PendingLogin, PortRange, User,
        UserAuthority, UserRole,
    };
}

mod core_in_automation {
    use minicloud_core::automation::{
        Automation, AutomationChange, AutomationCommand, Autoscale, Autoscaler, BackupOutcome,
        BackupPlan, Calendar, Decision, Overlap, Rebalancing, Run, RunCause, RunState, RunStep,
        Runs, RunsChange, Sample, SavedBackup, Schedule, ScheduledBackups, Sizing, Trigger,
    };
}

mod core_in_balance {
    use minicloud_core::balance::pick;
}

mod core_in_certificate {
    use minicloud_core::certificate::{
        Acme, AcmeAccount, AcmeChange, AcmeSettings, Cause, Certificate, CertificateChange,
        Challenge, ChallengeKind, Failure, Issued, LOCAL_DOMAINS, Obstacle, Order, Renewal,
        RenewalAnswer, RenewalChecks, Schedule, SealedKey, Source, Step, checksum, needed_at,
        obstacle, renewal_checks, schedule,
    };
}

mod core_in_check {
    use minicloud_core::check::{Violation, check};
}

mod core_in_command {
    use minicloud_core::command::{
        Applied, Change, Command, NewCluster, NewTask, NodeChange, Outcome, Rejection, Request,
        RestoredCluster,
    };
}

mod core_in_copies {
    use minicloud_core::copies::{
        ContinuousBackup, CopiesChange, CopiesCommand, CopySet, CopySettings, CopyStep, DiskFault,
        Fill, Filled, Proposal, SNAPSHOT_SEPARATOR, VolumeDefaults, VolumeDefaultsChange,
        replacement_name, snapshot_name,
    };
}

mod core_in_copies_in_protocol {
    use minicloud_core::copies::protocol::{CopyState, Data, Greeting, Leader, Origin, Start};
}

mod core_in_difference {
    use minicloud_core::difference::changed_rows;
}

mod core_in_egress {
    use minicloud_core::egress::{Policy, Scope, translated};
}

mod core_in_event {
    use minicloud_core::event::{Event, Subject, events};
}

mod core_in_http_table {
    use minicloud_core::http_table::{HttpTable, HttpTarget, PathRoute, divide};
}

mod core_in_id {
    use minicloud_core::id::{
        CertificateId, ClusterId, FileId, IdSource, Index, NetworkId, NodeId, ParseIdError,
        RANDOM_ID_END, RequestKey, ServiceId, SessionId, Slot, TaskId, UserId, VolumeId,
    };
}

mod core_in_image_sections {
    use minicloud_core::image_sections::{
        FILES_FOLDER, Sections, append_files, append_reuse, split,
    };
}

mod core_in_limits {
    use minicloud_core::limits::{
        ACME_ORDER_BURST, ACME_ORDER_INTERVAL, ACME_OUTAGES_PER_ORDER_MAX, ACME_PAUSE_INTERVAL,
        ACME_PAUSE_MAX, ACME_RENEWAL_AGE_MIN, ACME_RENEWAL_CHECK_DELAY_DEFAULT,
        ACME_RENEWAL_CHECK_DELAY_MAX, ACME_RENEWAL_CHECK_DELAY_MIN,
        ACME_RENEWAL_CHECK_OUTAGE_DELAYS_S, ACME_RENEWAL_MARGIN_PARTS, ACME_RETRY_AFTER_MAX,
        ADDRESS_POOL_PREFIX_MAX, ALERTS_MAX, ALIASES_MAX, AUDIT_CHANGES_MAX, AUDIT_REFUSALS_MAX,
        AUDIT_TEXT_CHARS_MAX, AUTOSCALE_GROWTH_MAX, AUTOSCALE_SHRINK_DELAY, AUTOSCALE_WINDOW,
        BACKUP_RETENTION_DEFAULT, BACKUP_RETENTION_MIN, BIND_SOURCE_BYTES_MAX,
        BUCKET_TEXT_BYTES_MAX, BUCKETS_PER_TASK_MAX, CERTIFICATE_BYTES_MAX,
        CERTIFICATE_OUTAGE_DELAYS_S, CERTIFICATE_REASON_CHARS_MAX, CERTIFICATE_REFUSAL_DELAYS_S,
        CERTIFICATES_PER_SOURCE_MAX, CLOCK_STEP_BACK_MAX, CONFIG_BYTES_MAX, CONNECT_READY_WAIT,
        COPIES_EXTRA_MAX, COPY_REPLACE_AFTER_DEFAULT, COPY_REPLACE_AFTER_MIN, DASHBOARD_LOGIN_LIFE,
        DASHBOARD_SESSION_LIFE, DASHBOARD_SESSIONS_PER_USER_MAX, EGRESS_AUTHORITIES_BYTES_MAX,
        EGRESS_RULES_MAX, FAILURE_WINDOW, FAILURES_PER_NODE_MAX, FILE_NAME_CHARS_MAX,
        FILE_TARGET_BYTES_MAX, FILES_BYTES_MAX, FILES_MAX, FILES_PER_TASK_MAX, GRANTS_MAX,
        HAND_OVER_WAIT_MAX, HEALTH_INTERVAL_DEFAULT, HEALTH_INTERVAL_MIN, HEALTH_PATH_BYTES_MAX,
        HEALTH_RETRIES_DEFAULT, HEALTH_TIMEOUT_DEFAULT, HEARTBEAT_GRACE_NEW_LEADER,
        HEARTBEAT_INTERVAL, HEARTBEAT_TIMEOUT, HOST_NAME_CHARS_MAX, HOSTNAME_CHARS_MAX,
        IDLE_TIMEOUT_MIN, IMAGE_ENTRIES_MAX, IMAGE_PATH_DEPTH_MAX, IMAGE_PATHS_BYTES_MAX,
        INTERVAL_MAX, LOGIN_TOKEN_LIFE, LOST_NODES_MAX, LOST_NODES_WINDOW,
        MONITORING_URL_BYTES_MAX, MOUNTS_MAX, NAME_CHARS_MAX, NETWORKS_PER_SERVICE_MAX,
        OWN_CERTIFICATE_OVERLAP, PLAN_CHANGES_MAX, PLAN_CREATES_MAX, PORTS_PER_SERVICE_MAX,
        PREFERENCES_MAX, PUBLIC_ADDRESSES_MAX, PUBLISH_PORTS_AUTOMATIC, REBALANCE_DELAY_DEFAULT,
        REBALANCE_MOVES_MAX, REPLICAS_MAX, REQUEST_ANSWERS_MAX, REQUEST_TIMEOUT_DEFAULT,
        REQUEST_TIMEOUT_MIN, RESTART_DELAY_FIRST, RESTART_DELAY_MAX, RESTART_RESET_AFTER,
        ROUTE_ACK_WAIT, ROUTE_CONSTRAINTS_MAX, ROUTE_PASSWORD_COST_MAX, ROUTE_PATH_BYTES_MAX,
        ROUTE_PROXY_RANGES_MAX, ROUTE_RATE_LIMIT_MAX, ROUTE_RULES_MAX, ROUTE_USER_BYTES_MAX,
        ROUTES_PER_SERVICE_MAX, RUN_LATE_MAX, RUNS_KEPT, SCHEDULE_BYTES_MAX, SEAL_BYTES_MAX,
        SECRET_BYTES_MAX, SLEEPING_TASKS_PER_NODE_MAX, SNAPSHOTS_MAX, STOP_GRACE_DEFAULT,
        SUBNET_PREFIX, SUBNET_PREFIX_MAX, SUBNET_PREFIX_MIN, TASK_HISTORY_PER_SLOT,
        TASK_INSTANCES_MAX, TASK_MEMORY_DEFAULT_BYTES, TASK_MEMORY_MIN_BYTES, TASK_TEXT_BYTES_MAX,
        TMPFS_SIZE_DEFAULT_BYTES, TRACES_PER_SECOND_DEFAULT, UPDATE_MONITOR_DEFAULT,
        UPGRADE_DRAIN_MIN, UPGRADE_RESTART_TIMEOUT, UPGRADE_STEP_TIMEOUT, UPGRADE_TRIAL_TIMEOUT,
        USERS_MAX, VOLUME_COPIES_MAX, VOLUME_SIZE_DEFAULT_BYTES, VOLUME_SIZE_MIN_BYTES, WEIGHT_MAX,
    };
}

mod core_in_monitoring {
    use minicloud_core::monitoring::{
        Alert, MonitoringChange, MonitoringCommand, MonitoringSettings, Session, Webhook,
    };
}

mod core_in_names {
    use minicloud_core::names::{ZONE, is_cluster_name, resolve};
}

mod core_in_pem {
    use minicloud_core::pem::{PemError, clean, clean_stored, read};
}

mod core_in_plan {
    use minicloud_core::plan::{
        Move, Plan, Planner, Report, allows_restart, is_followed, missing_endpoint, moves, plan,
        room_for,
    };
}

mod core_in_spec {
    use minicloud_core::spec::{
        AddressRange, Availability, Bucket, BucketSpec, Constraint, ConstraintKey, Digest,
        DiskProblem, Egress, EgressChange, EgressRule, EndpointMode, FILE_MODE_DEFAULT,
        FailureAction, FileKind, FileReference, FileSpec, Fingerprint, HealthChange, HealthCheck,
        HealthProbe, HttpRoute, HttpVersion, HttpsChange, HttpsSettings, Image, Instances, Labels,
        Mount, MountKind, NetworkAttachment, NetworkSpec, NodeDescription, NodeStatus,
        ParseBucketError, ParseConstraintError, ParseDigestError, ParseEgressRuleError,
        ParseInstancesError, ParsePlaceholderError, ParsePreferenceError, ParseRouteError, Payload,
        Placeholder, Placement, PlacementPreference, Protocol, PublishMode, PublishedPort,
        RateLimit, RedisUrl, Resources, RestartChange, RestartCondition, RestartPolicy, Role,
        RouteClients, RouteClientsChange, RoutePorts, RouteRules, RouteUser, ServiceChange,
        ServiceMode, ServiceSpec, TaskTemplate, UpdateConfig, UpdateConfigChange, UpdateOrder,
        UpdateProgress, UpdateState, VolumeSpec, expand, has_placeholder, is_host_name,
    };
}

mod core_in_spec_in_settings {
    use minicloud_core::spec::settings::{
        ChangeError, HostEntry, SettingsChange, Shown, TaskSettings,
    };
}

mod core_in_state {
    use minicloud_core::state::{
        Answer, Availability, Cluster, ClusterState, EGRESS, File, INGRESS, Mistake, Network, Node,
        NodeDescription, NodeStatus, ProvenVersion, Role, Row, RowKey, Service, Setting,
        SharedTemplate, Slot, Task, UpdateProgress, UpdateState, Volume,
    };
}

mod core_in_task {
    use minicloud_core::task::{
        Exit, Health, HostMount, LogStream, Step, TaskState, TaskStatus, TaskUsage, next_step,
    };
}

mod core_in_text {
    use minicloud_core::text::{clean, decode, read};
}

mod core_in_time {
    use minicloud_core::time::{LeaderClock, Timestamp};
}

mod core_in_upgrade {
    use minicloud_core::upgrade::{
        Action, Order, Phase, ProgramStatus, Step, Upgrade, is_newer, next,
    };
}

mod core_in_version {
    use minicloud_core::version::ClusterVersion;
}

mod core_in_view {
    use minicloud_core::view::{
        AssignedTask, Backend, HeldVolume, HttpsView, MissingRow, NetworkRoute, NodeEndpoint,
        NodeView, Patch, Routes, ServedRoute, ServiceRoute, ViewDelta, ViewMismatch, Views,
        assignment, assignment_from, delta, endpoints, endpoints_from, held_volumes_from,
        host_ports, node_view, node_view_from, routes, routes_from,
    };
}

mod daemon {
    use minicloud_daemon::{
        COMPILER_SUBCOMMAND, DaemonRequest, LOG_FILE, PREVIOUS_LOG_FILE, RequestFailed,
        SERVICE_ERROR, SERVICE_MARKER, SERVICE_REQUEST, SERVICE_SUBCOMMAND, SUBCOMMAND,
        SUPERVISOR_SUBCOMMAND, background, build_cache, foreground, is_own_cache, migrator,
        run_componentize, service, spawn, static_server, supervise, write_wit_deps,
    };
}

mod engine {
    use minicloud_engine::{
        CompilerCommand, Component, ComponentKind, ComponentSource, Console, Engine, EngineError,
        EngineOptions, EngineStats, GuestBucket, GuestFile, GuestFileKind, HostMount, LogSink,
        RunSpec, Task, WasiVersion, address_space_warning, available_memory_bytes, has_space,
        is_offered, run_compiler, save_address_space,
    };
}

mod engine_in_limits {
    use minicloud_engine::limits::{
        ADDRESS_BYTES_FREE_MIN, BACKGROUND_IDLE_MAX, BACKGROUND_NICENESS, BACKGROUND_TIME_SLICE,
        BLOCKED_SHARE, BLOCKING_THREADS_MAX, BUSY_BURST, BUSY_LINGER, BUSY_SHARE,
        BUSY_SHARE_SHORT_TURNS, CACHE_BYTES_MAX, CACHE_FILES_MAX, CALL_DEPTH_MAX,
        CALLS_PER_INSTANCE_FREE, CODE_BYTES_MIN, CODE_BYTES_PER_BYTE,
        COMPACT_ADDRESS_BYTES_PER_SLOT, COMPACT_GROWTH_BYTES, COMPACT_GUARD_BYTES,
        COMPACT_MEMORY_BYTES, COMPACT_SLOTS_MIN, COMPILATION_SHORT, COMPILATIONS_LONG_MAX,
        COMPILATIONS_SHORT_MAX, COMPILER_CPU_TIME_MAX, COMPILER_MEMORY_BYTES_MIN,
        COMPILER_MEMORY_PER_BYTE, COMPILER_MEMORY_SHARE, COMPILER_MESSAGE_BYTES_MAX,
        COMPILER_STACK_BYTES, COMPILER_THREADS_MAX, COMPONENT_BYTES_MAX, COMPONENT_HANDLES_MAX,
        COMPONENTS_LOADED_MAX, CONNECTIONS_CLOSED_AT_ONCE, CONNECTIONS_DELAY_MAX,
        CONNECTIONS_PER_STEP_MAX, CONNECTIONS_PER_TASK_MAX, CONNECTIONS_PER_TASK_MIN,
        CONSOLE_QUEUE_KIB, CONSOLE_WRITE_BYTES_MAX, COPIES_BLOCKING_MAX,
        CORE_INSTANCES_PER_COMPONENT_MAX, CPU_BURST, CREDIT_PER_ANSWER, DEDICATED_LEASE,
        DEDICATED_RETRY_DELAY, DESCRIPTORS_PER_TASK_MAX, DESCRIPTORS_PER_TASK_RESERVED,
        DISK_RESERVED_BYTES_MAX, DISK_RESERVED_SHARE, DRAIN_LINGER, FILE_CALLS_MAX,
        FILE_READ_BYTES, FILE_WRITE_BYTES, GUEST_STACK_BYTES, HALF_CLOSE_PAUSE_MAX,
        HALF_CLOSE_PROBE_DELAY, HANDLES_MAX, HEAP_TRIM_INTERVAL, HTTP_ATTEMPTS_MAX, HTTP_BACKLOG,
        HTTP_BUFFER_BYTES_MAX, HTTP_BYTES_PER_SECOND_MIN, HTTP_CLIENT_TIMEOUT, HTTP_CLOSE_TIMEOUT,
        HTTP_FULL_CHECK_INTERVAL, HTTP_GATE_WAIT_MAX, HTTP_HEAD_BYTES_UNDER_PRESSURE,
        HTTP_HEAD_TIMEOUT, HTTP_IDLE_TIMEOUT, HTTP_IDLE_TIMEOUT_MIN, HTTP_LAG_CHECK_INTERVAL,
        HTTP_LAG_MAX, HTTP_POOL_IDLE_MAX, HTTP_POOL_IDLE_PER_HOST_MAX,
        HTTP_REPEATED_BODY_BYTES_MAX, HTTP_REPEATS_MAX, HTTP_UPLOAD_PIECE_BYTES, HTTP_WAIT_MIN,
        HTTP2_CONNECTION_WINDOW_BYTES, HTTP2_PING_INTERVAL, HTTP2_ROUTE_STREAMS_MAX,
        HTTP2_ROUTE_WINDOW_BYTES, HTTP2_STREAM_WINDOW_BYTES, IMAGES_UNUSED_LOADED_MAX,
        INSTANCE_EXCLUSIVE_TIME, INSTANCE_FAILURE_DELAY, INSTANCE_GROWTH_DELAY,
        INSTANCE_IDLE_TIMEOUT, INSTANCE_QUEUE_CHECK_INTERVAL, INSTANCE_QUEUE_DELAY,
        INSTANCE_RETRY_DELAY, INSTANCE_STALL_DELAY, INSTANCE_WAIT_MAX, INSTANCES_MEMORY_SHARE,
        INSTANCES_PER_TASK_MAX, KEYVALUE_BATCH_KEYS_MAX, KEYVALUE_CONNECTIONS_MAX,
        KEYVALUE_IDLE_MAX, KEYVALUE_LINE_BYTES_MAX, KEYVALUE_PAGE_KEYS, KEYVALUE_REPLY_BYTES_MAX,
        KEYVALUE_REPLY_ELEMENTS_MAX, KEYVALUE_TIMEOUT, LINK_TARGET_PARTS_MAX,
        LISTING_BATCH_ENTRIES, LOADED_TICKS_MIN, LOADER_STACK_BYTES, LOCK_SEARCH_DEPTH_MAX,
        LOCKS_TRACKED_MAX, LOG_LINE_BYTES_MAX, LOG_WRITE_BYTES_MAX, MEMORIES_PER_COMPONENT_MAX,
        MEMORY_FOR_GROWTH_SHARE, MEMORY_HEADROOM_BYTES, NODE_ADDRESS_BYTES, OVERDUE_HOST_CALLS_MAX,
        PACED_TURN_BYTES, POOL_ADDRESS_BYTES_PER_SLOT, POOL_BYTES_PER_SLOT, POOL_MAPS_PER_SLOT,
        POOL_SLOTS_MAX, POOL_SLOTS_MIN, POOL_TABLES_PER_SLOT, POOL_WARM_SLOTS, PROFILE_BYTES_MAX,
        PROFILE_FRAMES_MAX, PROFILE_NAME_BYTES_MAX, RANDOM_BYTES_MAX, RECYCLED_CODE_BYTES_MAX,
        RECYCLED_COLD_MAX, RECYCLED_MEMORY_BYTES_MAX, RECYCLED_RESIDENT_BYTES_MAX,
        RECYCLED_USES_MAX, RECYCLED_WARM_MAX, REQUESTS_ACTIVE_MAX, REQUESTS_BATCH_MAX,
        REQUESTS_BATCH_STEPS_MAX, REQUESTS_QUEUED_MAX, SATURATED_GAP_MAX, SATURATED_LINGER,
        SATURATED_TURNS, STACK_RESIDENT_BYTES, START_TIMEOUT, TABLE_ELEMENTS_MAX,
        TABLE_ELEMENTS_PER_TABLE_MAX, TABLE_RESIDENT_BYTES, TABLES_PER_COMPONENT_MAX, TICK,
        TICKS_IDLE_MAX, TLS_HANDSHAKE_TIMEOUT, TLS_OVERHEAD_BYTES_MAX, TLS_SESSIONS_MAX,
        TLS_STREAM_BUFFERS_BYTES, TRAP_FRAMES_MAX, TRAP_TEXT_BYTES_MAX, TURN_MIN, TURN_TICKS_MAX,
        UNCHECKED_INSTRUCTIONS_MAX,
    };
}

mod heap {
    use minicloud_heap::{
        Account, Charged, CountingAllocator, Reservation, enable_trimming, trim, trim_thread,
    };
}

mod heap_in_machine {
    use minicloud_heap::machine::{available_memory_bytes, memory_bytes};
}

mod mount {
    use minicloud_mount::{
        Change, ENTRY_BYTES, Effect, Entry, Grant, Limit, Need, NoRoom, Recorder, Recording, Usage,
        Waiting,
    };
}

mod net {
    use minicloud_net::{
        Accepted, Choice, ClientStream, Connection, Datagram, DatagramHeader, DoorId, EgressPermit,
        Family, FlowReceiver, FlowSender, Gateway, Hold, Lease, Listener, NetError, NoUplink,
        Offer, OpenFuture, Passage, PipeReader, PipeWriter, PublishedUdpPort, Reservation,
        RouteEntry, RouteLinks, RouteTable, ServerListener, Sleep, StreamHeader, Switch, TaskNet,
        TcpOptions, TcpSocket, UdpClient, UdpDoor, UdpOptions, UdpPortId, UdpSocket,
        UdpSocketHandle, UdpTarget, Uplink, Usage, client_of, pipe,
    };
}

mod net_in_limits {
    use minicloud_net::limits::{
        BACKEND_TIMEOUT, BACKENDS_PER_LOOK_MAX, BACKENDS_PER_RETRY_MAX, BACKLOG_DEFAULT,
        BACKLOG_MAX, BOUND_PORTS_PER_TASK_MAX, BUFFERS_SHARE, COALESCE_BELOW_BYTES,
        COALESCED_CHUNK_BYTES_MAX, CONNECT_READY_WAIT, CONNECT_TIMEOUT, CONNECTIONS_PER_TASK_MAX,
        CPU_NS_PER_BYTE, CPU_NS_PER_CONNECTION, CPU_NS_PER_DATAGRAM, DATAGRAM_BYTES_GUARANTEED,
        DATAGRAM_BYTES_MAX, DATAGRAM_BYTES_QUEUED_MAX, DATAGRAMS_QUEUED_MAX, EGRESS_LINGER,
        EPHEMERAL_PORTS, EXTERNAL_CLIENT_IDLE_MAX, EXTERNAL_CLIENTS_MAX, EXTERNAL_PIPES_BYTES,
        FIRST_BYTES_MAX, FLOWS_MAX, FLOWS_PER_SOCKET_MAX, IDLE_QUEUE_CHUNKS_MAX, LOOK_INTERVAL_MIN,
        LOOK_UP_ADDRESSES_MAX, LOOKED_UP_ADDRESSES_MAX, MEMORY_BYTES_PER_CONNECTION,
        NAMES_PER_ADDRESS_MAX, NEXT_ADDRESS_DELAY, OUTSIDE_CLIENT_IDLE, OUTSIDE_CLIENTS_MAX,
        PIPE_BYTES_DEFAULT, PIPE_BYTES_MAX, PIPE_BYTES_MIN, PIPES_SHARE, READY_POLL_INTERVAL,
        RECORD_TEXT_BYTES_MAX, RECORDS_QUEUED_MAX, REFUSAL_RULES_MAX, REFUSALS_MAX,
        REFUSALS_PERIOD, ROUND_INTERVAL_MIN, STICKY_BACKENDS_MAX, TASK_BUFFER_BYTES, WAKERS_MAX,
        WRITE_BYTES_MAX,
    };
}

mod net_in_monitor {
    use minicloud_net::monitor::{
        Answer, BUCKET_BOUNDS_US, Counts, Entrance, Flow, Interest, Meter, Monitor, Observation,
        Point, RequestRecord, Side, Span, TraceContext, Watch,
    };
}

mod node_in_addresses {
    use minicloud_node::addresses::{Addresses, DnsListen, InterfaceAddress, MetricsListen};
}

mod node_in_agent {
    use minicloud_node::agent::{
        Agent, AgentOptions, ImageSource, LogSink, RunningTasks, StartedJobs,
    };
}

mod node_in_api {
    use minicloud_node::api::{
        Api, NodeApi, Page, authority_problem, detached_spec, detached_spec_with,
    };
}

mod node_in_api_in_socket {
    use minicloud_node::api::socket::{SOCKET_NAME, bind, connect, path};
}

mod node_in_api_in_types {
    use minicloud_node::api::types::{
        AddCertificate, AuditQuery, BackupNode, BackupProgress, BackupSchedule, BackupSummary,
        BackupVolume, Base64, BucketAccess, Call, CertificateDetail, Changed, ChangedUser, Checked,
        Checkup, CopyVolume, CreateBackup, CreateFile, CreateNetwork, CreateService, CreateUser,
        CreateVolume, Created, DamagedFile, DashboardLogin, Declared, DeclaredFile, ErrorBody,
        ErrorKind, EventLine, EventQuery, Explanation, ExportVolume, FileDetail, FileSummary,
        FileUse, Finding, Forecast, ForecastQuery, HealthChange, History, HistoryQuery,
        ImageDetail, ImageImports, ImageName, ImageSummary, ImportImage, ImportedFiles, Info,
        InspectImage, JobCount, JoinToken, LeaderSummary, Left, ListFiles, LogLine, LogQuery,
        Login, ManagerStatus, ManagerSummary, Mode, NetworkDetail, NetworkSummary, NodeDetail,
        NodeFacts, NodeOverview, NodeStats, NodeSummary, NodeUsage, Outage, Outcome, Overview,
        PlannedMove, PortProblem, Problem, Profile, ProfileQuery, Progress, ProgressTask,
        PrunedImages, Rebalance, RecoverVolume, RedeemToken, RedeemedToken, RemovedImage,
        RestartChange, RestoreVolume, RestoredVolume, RollbackService, RouteOverview, RunStarted,
        ScaleServices, ScheduleStatus, ServiceDetail, ServiceFacts, ServiceOverview,
        ServiceSummary, ServiceUsage, ServiceVip, SetBackupSchedule, SetVolumeBackup, Severity,
        SnapshotSummary, Stats, StatsQuery, TagImage, TapLine, TappedRequest, TaskMove, TaskPage,
        TaskPageQuery, TaskSummary, TaskUsageLine, Traffic, Transfer, TransferImage, UpdateCluster,
        UpdateConfigChange, UpdateFile, UpdateService, UpdateSettings, UpdateUser, UpgradeProgress,
        UserSummary, VerifiedVolume, VerifyVolume, Version, VolumeBackup, VolumeCopy, VolumeDetail,
        VolumeFile, VolumeMove, VolumeOverview, VolumePath, VolumeSummary, WhyQuery,
    };
}

mod node_in_api_in_usage {
    use minicloud_node::api::usage::{LocalFacts, Query, QueryAnswer, QueryService, ask};
}

mod node_in_backup {
    use minicloud_node::backup::{
        Contents, FORMAT_VERSION, Packer, Part, PartReader, Source, Unpacker, VolumeData,
        not_a_backup, read, summary_at_start, write,
    };
}

mod node_in_backup_in_age {
    use minicloud_node::backup::age::{Decryptor, Encryptor};
}

mod node_in_buckets {
    use minicloud_node::buckets::{KEY_BYTES, KEY_OBJECT, Restored, explain, open_store};
}

mod node_in_client {
    use minicloud_node::client::{Client, ClientError, Lines, NetworkStream};
}

mod node_in_cluster {
    use minicloud_node::cluster::{
        Cluster, ClusterError, ClusterSlot, Leadership, ManagerStatus, ProposeError,
    };
}

mod node_in_consensus_in_bootstrap {
    use minicloud_node::consensus::bootstrap::{ClusterOptions, FIRST_NODE, prepare, write_log};
}

mod node_in_consensus_in_cluster {
    use minicloud_node::consensus::cluster::{
        Cluster, ClusterError, ClusterSlot, Leadership, ManagerStatus, ProposeError,
    };
}

mod node_in_consensus_in_events {
    use minicloud_node::consensus::events::{Begin, Events, Read, Reader};
}

mod node_in_consensus_in_limits {
    use minicloud_node::consensus::limits::{
        APPEND_BYTES_MAX, APPEND_ENTRIES_MAX, BALLOTS_QUEUED_MAX, CATCH_UP_TIMEOUT,
        CAUGHT_UP_ENTRIES_MAX, CHECKPOINT_INTERVAL, CLOCK_DIFFERENCE_MAX, COMMAND_BYTES_MAX,
        ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MAX_SLOW, ELECTION_TIMEOUT_MIN,
        ELECTION_TIMEOUT_MIN_SLOW, EVENT_DETAIL_BYTES_MAX, EVENTS_KEPT_MAX, LOG_BATCH_OPS_MAX,
        LOG_CACHE_BYTES_MAX, LOG_ENTRIES_KEPT, LOG_QUEUE_OPS_MAX, PROPOSE_RETRY_DELAY,
        PROPOSE_TIMEOUT, RAFT_HEARTBEAT, RAFT_STREAMS_PER_PEER_MAX, REACHABLE_WINDOW,
        SNAPSHOT_ENTRIES, SNAPSHOT_FRAME_BYTES, SNAPSHOT_TIMEOUT, SPLIT_VOTE_WAIT,
        TRANSFER_TIMEOUT,
    };
}

mod node_in_consensus_in_raft {
    use minicloud_node::consensus::raft::{
        Ballot, Closed, Entry, Gate, LeaderTerm, LogId, Member, Membership, Network, Proposal,
        Raft, RaftService, Reply, Runtime, Snapshot, SnapshotMeta, StoreError, StoredMembership,
        Tuning, TypeConfig, Vote, check_pair, config, seed_elections,
    };
}

mod node_in_consensus_in_raft_in_log {
    use minicloud_node::consensus::raft::log::{FILE, LogStore, create};
}

mod node_in_consensus_in_raft_in_machine {
    use minicloud_node::consensus::raft::machine::{FILE, Machine, SnapshotState, WeakMachine};
}

mod node_in_consensus_in_raft_in_promise {
    use minicloud_node::consensus::raft::promise::Promise;
}

mod node_in_consensus_in_raft_in_recover {
    use minicloud_node::consensus::raft::recover::{apply, force_new_cluster, restore};
}

mod node_in_consensus_in_recent {
    use minicloud_node::consensus::recent::RecentStates;
}

mod node_in_consensus_in_replicated {
    use minicloud_node::consensus::replicated::ReplicatedState;
}

mod node_in_consensus_in_token {
    use minicloud_node::consensus::token::{Secret, Token, TokenError, role_of};
}

mod node_in_data_dir {
    use minicloud_node::data_dir::{DataDir, DataDirError, NODE, NodeFile, write_atomic};
}

mod node_in_disk {
    use minicloud_node::disk::{
        FileError, at, copy_atomic, create_dir, read_if_exists, remove_dir, remove_file,
        remove_tree, write_atomic,
    };
}

mod node_in_disk_in_database_file {
    use minicloud_node::disk::database_file::DatabaseFile;
}

mod node_in_disk_in_room {
    use minicloud_node::disk::room::{DiskRoom, Room, is_full, wait_on_this_thread};
}

mod node_in_dispatcher {
    use minicloud_node::dispatcher::{Dispatcher, DispatcherOptions};
}

mod node_in_dns {
    use minicloud_node::dns::Dns;
}

mod node_in_env {
    use minicloud_node::env::{
        Clock, Disk, Env, Random, Writer, block_this_thread, spawn_blocking,
    };
}

mod node_in_events {
    use minicloud_node::events::{Begin, Events, Read, Reader};
}

mod node_in_executor {
    use minicloud_node::executor::{
        Console, Executor, Launch, LogFn, RunBucket, RunFile, RunMount, RunTask, RunningTask,
        Streams, TaskError,
    };
}

mod node_in_files {
    use minicloud_node::files::{
        ClusterFiles, Content, Denied, FileDesk, FileService, FileSource, Held, Wanted,
    };
}

mod node_in_founding {
    use minicloud_node::founding::{FOUNDER, Founding, prepare, write_log};
}

mod node_in_frame {
    use minicloud_node::frame::{
        ENCODING_VERSION, ask, decode, encode, encoded_bytes, expect, read, read_at_most, take,
        to_bytes, write, write_measured,
    };
}

mod node_in_hello {
    use minicloud_node::hello::{
        Local, PROTOCOL_MAX, PROTOCOL_MIN, Refusal, introduce, receive, send_hello,
    };
}

mod node_in_identity {
    use minicloud_node::identity::{
        Authority, Fingerprint, Identity, IdentityError, NodeKey, Subject, Untimely,
        certificate_from_pem, explain_untimely_server, fingerprint, node_name, read_certificate,
        role_name,
    };
}

mod node_in_images {
    use minicloud_node::images::{
        BlobPeers, BlobService, BundledImage, ImageDefaults, ImageError, ImageKeeper,
        ImageReconciler, Images, Named, ParseReferenceError, Reference, StoredImage, Taken,
        digest_of, referred,
    };
}

mod node_in_ingress {
    use minicloud_node::ingress::{
        Ingress, IngressHandle, IngressOptions, RouteStatus, UnboundPort,
    };
}

mod node_in_join {
    use minicloud_node::join::{
        JoinDesk, JoinError, JoinHandler, Joined, Joining, Renewed, join, renew, renew_at_any,
    };
}

mod node_in_leader {
    use minicloud_node::leader::{Leader, LeaderOptions};
}

mod node_in_limits {
    use minicloud_node::limits::{
        ACCEPT_RETRY_DELAY, ACCEPTED_DATAGRAM_BYTES_MAX, ACME_ANSWER_BYTES_MAX,
        ACME_ATTEMPT_TIMEOUT, ACME_CHALLENGE_WAIT_MAX, ACME_ORDERS_AT_ONCE_MAX,
        ACME_POLL_DELAY_FIRST, ACME_POLL_DELAY_MAX, ACME_REQUEST_TIMEOUT, ACME_RETRY_AFTER_DEFAULT,
        ACME_SETTING_BYTES_MAX, ACME_TOKEN_BYTES_MAX, API_BODY_BYTES_MAX, API_CONNECTIONS_MAX,
        API_DRAIN_MAX, API_FIRST_BYTE_TIMEOUT, API_STALE_TRIES_MAX, APPEND_BYTES_MAX,
        APPEND_ENTRIES_MAX, AUDIT_REFUSAL_INTERVAL, AUDIT_STRANGER_INTERVAL, AUDIT_WAIT,
        AUTHORITY_LIFE, BACKUP_FOLDER_DEPTH_MAX, BACKUP_LINK_BYTES_MAX, BALLOTS_QUEUED_MAX,
        CATCH_UP_TIMEOUT, CAUGHT_UP_ENTRIES_MAX, CERTIFICATE_BACKDATE, CERTIFICATE_CLOCK_SKEW_MAX,
        CERTIFICATE_FETCH_DELAY_MAX, CERTIFICATE_LIFE, CERTIFICATE_REQUEST_BYTES_MAX,
        CERTIFICATE_SLEEP_MAX, CERTIFICATE_WRITE_RETRY_DELAY, CERTIFICATES_PER_ANSWER_MAX,
        CHANGE_BYTES_MAX, CHECKPOINT_INTERVAL, CHECKUP_PEERS_MAX, CHECKUP_TIMEOUT,
        CLIENT_END_CHECK_INTERVAL, CLIENT_KEEP_ALIVE, CLIENT_SMALL_WRITE_BYTES,
        CLOCK_DIFFERENCE_MAX, COMMAND_BYTES_MAX, CONNECT_TIMEOUT, CONSOLE_BUFFER_BYTES,
        CONSOLE_CLIENT_WAIT, CREDENTIAL_HELPER_BYTES_MAX, CREDENTIAL_HELPER_TIMEOUT, CSR_BYTES_MAX,
        DASHBOARD_BODY_BYTES_MAX, DATA_DIR_LOCK_POLL_INTERVAL, DATA_DIR_LOCK_TIMEOUT,
        DATAGRAM_BYTES_SAFE, DATAGRAM_BYTES_SURE, DATAGRAMS_UNVERIFIED_MAX, DATAGRAMS_WAITING_MAX,
        DISK_FREE_BYTES_MIN, DISK_RESERVE_BYTES_MAX, DISK_SHARE, DNS_PACKET_BYTES_MAX,
        DNS_TCP_ANSWERS_MAX, DNS_TCP_CONNECTIONS_MAX, DNS_TCP_TIMEOUT, DYING_PROCESS_LOOK,
        DYING_PROCESS_WAIT, EGRESS_BUFFER_BYTES_MIN, EGRESS_CLOSE_CHECK_INTERVAL,
        EGRESS_CONNECT_TIMEOUT, EGRESS_DISCARDED_BYTES_MAX, EGRESS_FLOW_PAUSE, EGRESS_SOCKETS_MAX,
        ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MAX_SLOW, ELECTION_TIMEOUT_MIN,
        ELECTION_TIMEOUT_MIN_SLOW, EVENT_DETAIL_BYTES_MAX, EVENTS_KEPT_MAX, EVICTION_WAIT,
        EVICTION_WAIT_MAX, FETCHES_MAX, FILE_CATCH_UP_MAX, FILES_RETRY_DELAY, FILES_TIMEOUT,
        FILES_WAIT_MAX, FRAME_BYTES_MAX, HALT_GRACE_MAX, HANDSHAKES_MAX, HANDSHAKES_VALIDATED_MAX,
        HEALTH_START_INTERVAL_MAX, HEARTBEAT_GRACE_AFTER_RECOVERY, HELLO_TIMEOUT,
        HTTPS_ATTEMPTS_MAX, HTTPS_BUFFER_BYTES_MAX, HTTPS_CLOSE_TIMEOUT, HTTPS_CONNECTING_MAX,
        HTTPS_CONNECTION_WINDOW_BYTES, HTTPS_DISCARD_TIMEOUT, HTTPS_FIRST_REQUEST_TIMEOUT,
        HTTPS_FREE_TIMEOUT, HTTPS_FULL_CHECK_INTERVAL, HTTPS_HEAD_BYTES_MAX, HTTPS_IDLE_TIMEOUT,
        HTTPS_MEMORY_BYTES_MAX, HTTPS_MEMORY_CHECKS, HTTPS_MEMORY_KEPT_PERCENT,
        HTTPS_POOL_IDLE_MAX, HTTPS_POOL_LINKS_MAX, HTTPS_RELAY_TIMEOUT,
        HTTPS_SETTINGS_POLL_INTERVAL, HTTPS_SETTINGS_WAIT, HTTPS_STREAM_WINDOW_BYTES,
        HTTPS_STREAMS_MAX, HTTPS_SWEEP_INTERVAL, HTTPS_TASK_STREAMS_MAX, HTTPS_UPLOAD_PAUSE_MAX,
        HTTPS_WARNING_INTERVAL, IMAGE_BYTES_MAX, IMAGE_GRACE, IMAGE_PEERS_ASKED_MAX,
        IMAGE_READ_TIMEOUT, IMAGE_REPLICATION_TIMEOUT, IMAGE_SILENCE_MAX, IMAGE_SWEEP_INTERVAL,
        IMAGES_UNUSED_BYTES_MAX, IMPORT_HEADER_BYTES_MAX, INGRESS_BACKLOG, INGRESS_CONNECTIONS_MAX,
        INGRESS_RETRY_DELAY, INGRESS_UDP_QUEUE_BYTES, INGRESS_UDP_READ_BYTES, INITIAL_RTT,
        JOIN_CONNECTIONS_MAX, JOIN_REQUEST_BYTES_MAX, JOIN_REQUEST_TIMEOUT, JOIN_TIMEOUT,
        JOIN_TOKEN_WAIT, JOIN_WINDOW_BYTES, JOINS_MAX, KILL_WAIT, LARGE_DATAGRAM_BYTES_MAX,
        LARGE_DATAGRAMS_MAX, LISTED_FILES_MAX, LOCAL_STREAM_BYTES, LOG_BATCH_BYTES,
        LOG_BATCH_OPS_MAX, LOG_BATCH_PAUSE, LOG_BUFFER_BYTES_MAX, LOG_CACHE_BYTES_MAX,
        LOG_END_WAIT, LOG_ENTRIES_KEPT, LOG_EVENTS_WAITING_MAX, LOG_FILE_BYTES_MAX, LOG_FILES_MAX,
        LOG_LINE_BYTES_MAX, LOG_QUEUE_OPS_MAX, LOG_RETRY_DELAY, LOG_TOTAL_BYTES_MAX,
        LOGIN_BODY_BYTES_MAX, LOOK_UP_TIMEOUT, LOOK_UPS_MAX, LOOK_UPS_PER_SERVICE_MAX,
        MANAGER_IDLE, MANAGER_KEEP_ALIVE, OPEN_TIMEOUT, OWN_ADDRESSES_AGE_MAX, PACKET_BYTES_MAX,
        PLAN_BYTES_MAX, PLAN_RETRY_DELAY_FIRST, PLAN_RETRY_DELAY_MAX, PLAN_WAIT_MIN,
        PLANS_IN_A_ROW_MAX, PREPARES_MAX, PRIVATE_NAMES_MAX, PROGRAM_BYTES_MAX,
        PROGRAM_STALL_TIMEOUT, PROGRAM_VERSION_TIMEOUT, PROGRESS_INTERVAL_MIN, PROMOTION_WAIT,
        PROPOSE_RETRY_DELAY, PROPOSE_TIMEOUT, PROVEN_IMAGES_MAX, PUBLIC_ADDRESSES_INTERVAL,
        QUERY_TASKS_MAX, QUERY_TIMEOUT, RAFT_HEARTBEAT, RAFT_STREAMS_PER_PEER_MAX, RAFT_TICK,
        RAFT_WAIT_EXACT, REACHABLE_WINDOW, RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX,
        REFUSAL_LINGER, REFUSAL_REPORT_INTERVAL, REGISTRY_CONNECT_TIMEOUT, REGISTRY_PIECE_BYTES,
        REGISTRY_PROBE_TIMEOUT, REGISTRY_READ_TIMEOUT, REGISTRY_SILENCE_MAX, RENEWAL_CHECK,
        REST_MAX, REST_WORTH, ROLE_RETRY_DELAY, ROLE_RETRY_DELAY_MAX, ROUND_PAUSE_MAX,
        ROUND_PAUSE_MIN, SEAL_KEY_RETRY_DELAY, SEAL_KEY_TIMEOUT, SEAL_KEYS_MAX,
        SESSION_CATCH_UP_MAX, SESSION_CONNECT_TIMEOUT, SESSION_DIAL_MAX, SESSION_IDLE_TIMEOUT,
        SESSION_REDIRECTS_MAX, SESSION_RETRY_DELAY_FIRST, SESSION_RETRY_DELAY_MAX,
        SESSION_SILENCE_MAX, SNAPSHOT_ENTRIES, SNAPSHOT_FRAME_BYTES, SNAPSHOT_TIMEOUT, SOURCE_WAIT,
        SPLIT_VOTE_WAIT, STATUS_BACKTRACE_BYTES_MAX, STATUS_BATCH_BYTES_MAX,
        STATUS_BATCH_TASKS_MAX, STATUS_DEBOUNCE, STATUS_MESSAGE_BYTES_MAX, STATUS_SETTLE,
        STATUSES_WAITING_MAX, STREAM_KIND_TIMEOUT, STREAMS_PER_LINK_MAX, TASK_LINKS_MAX,
        TASK_STREAMS_PER_LINK_MAX, TRANSFER_INTERVAL, TRANSFER_TIMEOUT, UNHEALTHY_GRACE_MAX,
        UPGRADE_HEALTHY_AFTER, USER_CHECK_INTERVAL, USER_CONNECTIONS_MAX, USER_LOGIN_TIMEOUT,
        USER_STREAMS_MAX, USER_WINDOW_BYTES, VIEW_FRAME_BYTES, VOLUME_REMOVAL_WAIT,
        VOLUME_RETRY_DELAY, WAKE_LISTEN_WAIT, WORKER_IDLE, WORKER_KEEP_ALIVE,
    };
}

mod node_in_liveness {
    use minicloud_node::liveness::{Assessment, Liveness, LivenessHandle};
}

mod node_in_logs {
    use minicloud_node::logs::{
        Cursor, LogEvent, LogRecord, LogSource, Logs, LogsService, Told, merge, read, read_remote,
    };
}

mod node_in_manager_in_certificates {
    use minicloud_node::manager::certificates::{CertificateStore, Issuer};
}

mod node_in_manager_in_certificates_in_chain {
    use minicloud_node::manager::certificates::chain::{Chain, ChainError};
}

mod node_in_manager_in_certificates_in_delivery {
    use minicloud_node::manager::certificates::delivery::{
        Answer, CertificateService, Delivery, Entry, Request,
    };
}

mod node_in_manager_in_dispatcher {
    use minicloud_node::manager::dispatcher::{Dispatcher, DispatcherOptions};
}

mod node_in_manager_in_files {
    use minicloud_node::manager::files::{
        Answer, Content, Denied, FileHandler, FileRequest, FileService,
    };
}

mod node_in_manager_in_join {
    use minicloud_node::manager::join::{
        JoinError, JoinHandler, Joined, Joining, Renewed, join, renew, renew_at_any,
    };
}

mod node_in_manager_in_leader {
    use minicloud_node::manager::leader::{Leader, LeaderOptions};
}

mod node_in_manager_in_liveness {
    use minicloud_node::manager::liveness::{Assessment, Liveness, LivenessHandle};
}

mod node_in_manager_in_seal {
    use minicloud_node::manager::seal::{
        SealError, SealKey, SealKeyError, SealKeyService, SealKeys, get_or_fetch_key,
    };
}

mod node_in_member {
    use minicloud_node::member::{
        Member, MemberError, create_cluster, force_new_cluster, found, join, listen, local_address,
        write_joined,
    };
}

mod node_in_network_in_certificates {
    use minicloud_node::network::certificates::{Certificates, Loaded};
}

mod node_in_network_in_dns {
    use minicloud_node::network::dns::Dns;
}

mod node_in_network_in_gateway {
    use minicloud_node::network::gateway::{SystemGateway, own_public_addresses};
}

mod node_in_network_in_https {
    use minicloud_node::network::https::{
        Arrival, Dashboard, DashboardBody, Https, Server, TaskClients,
    };
}

mod node_in_network_in_ingress {
    use minicloud_node::network::ingress::{
        Ingress, IngressHandle, IngressOptions, RouteStatus, UnboundPort,
    };
}

mod node_in_network_in_limits {
    use minicloud_node::network::limits::{
        ACCEPT_RETRY_DELAY, CLIENT_END_CHECK_INTERVAL, CLIENT_KEEP_ALIVE, CLIENT_SMALL_WRITE_BYTES,
        DASHBOARD_BODY_BYTES_MAX, DATAGRAM_BYTES_SAFE, DATAGRAMS_UNVERIFIED_MAX,
        DNS_PACKET_BYTES_MAX, DNS_TCP_CONNECTIONS_MAX, DNS_TCP_TIMEOUT, EGRESS_BUFFER_BYTES_MIN,
        EGRESS_CLOSE_CHECK_INTERVAL, EGRESS_CONNECT_TIMEOUT, EGRESS_DISCARDED_BYTES_MAX,
        EGRESS_FLOW_PAUSE, EGRESS_SOCKETS_MAX, HTTPS_ATTEMPTS_MAX, HTTPS_BUFFER_BYTES_MAX,
        HTTPS_CLOSE_TIMEOUT, HTTPS_CONNECTING_MAX, HTTPS_CONNECTION_WINDOW_BYTES,
        HTTPS_DISCARD_TIMEOUT, HTTPS_FIRST_REQUEST_TIMEOUT, HTTPS_FREE_TIMEOUT,
        HTTPS_FULL_CHECK_INTERVAL, HTTPS_HEAD_BYTES_MAX, HTTPS_IDLE_TIMEOUT,
        HTTPS_MEMORY_BYTES_MAX, HTTPS_MEMORY_CHECKS, HTTPS_MEMORY_KEPT_PERCENT,
        HTTPS_POOL_IDLE_MAX, HTTPS_POOL_LINKS_MAX, HTTPS_RELAY_TIMEOUT, HTTPS_STREAM_WINDOW_BYTES,
        HTTPS_STREAMS_MAX, HTTPS_SWEEP_INTERVAL, HTTPS_TASK_STREAMS_MAX, HTTPS_UPLOAD_PAUSE_MAX,
        HTTPS_WARNING_INTERVAL, INGRESS_BACKLOG, INGRESS_CONNECTIONS_MAX, INGRESS_RETRY_DELAY,
        INGRESS_UDP_QUEUE_BYTES, INGRESS_UDP_READ_BYTES, LARGE_DATAGRAM_BYTES_MAX,
        LARGE_DATAGRAMS_MAX, LOOK_UP_TIMEOUT, LOOK_UPS_MAX, LOOK_UPS_PER_SERVICE_MAX,
        OWN_ADDRESSES_AGE_MAX, SOURCE_WAIT,
    };
}

mod node_in_network_in_overlay {
    use minicloud_node::network::overlay::{
        LargeDatagrams, NodeTransport, Overlay, OverlayService,
    };
}

mod node_in_network_in_overlay_in_pump {
    use minicloud_node::network::overlay::pump::pump;
}

mod node_in_node {
    use minicloud_node::node::{
        Addresses, DnsDoor, DnsListen, MetricsListen, Node, NodeOptions, Reopen, Settings, Start,
        explain_copy,
    };
}

mod node_in_node_in_control {
    use minicloud_node::node::control::{ControlPlane, Stop, endpoints_to};
}

mod node_in_node_in_data_dir {
    use minicloud_node::node::data_dir::{
        DataDir, DataDirError, ENTRIES, LOCK, NODE, NodeFile, STARTING, TASK_TMP, VOLUMES, entries,
    };
}

mod node_in_node_in_member {
    use minicloud_node::node::member::{
        Member, MemberError, create_cluster, force_new_cluster, join, listen, local_address,
        write_joined,
    };
}

mod node_in_node_in_restore {
    use minicloud_node::node::restore::{RestoreOptions, restore};
}

mod node_in_oci {
    use minicloud_node::oci::{
        DockerConfig, Found, Hasher, Helper, HelperError, Login, OciError, Passed, Remote,
        digest_of, read_manifest,
    };
}

mod node_in_oci_in_limits {
    use minicloud_node::oci::limits::{
        CREDENTIAL_HELPER_BYTES_MAX, CREDENTIAL_HELPER_TIMEOUT, IMAGE_BYTES_MAX,
        REGISTRY_CONNECT_TIMEOUT, REGISTRY_PIECE_BYTES, REGISTRY_PROBE_TIMEOUT,
        REGISTRY_READ_TIMEOUT,
    };
}

mod node_in_oci_in_route {
    use minicloud_node::oci::route::{inside, is_loopback, published};
}

mod node_in_open_files {
    use minicloud_node::open_files::{for_clients, for_egress, for_tasks, raise_limit};
}

mod node_in_overlay {
    use minicloud_node::overlay::{
        Carrier, LargeDatagrams, NodeTransport, Overlay, OverlayService,
    };
}

mod node_in_overlay_in_pump {
    use minicloud_node::overlay::pump::pump;
}

mod node_in_peers {
    use minicloud_node::peers::{PeerError, Peers, first_to_connect};
}

mod node_in_quic {
    use minicloud_node::quic::{
        JoinConnection, Newcomer, Quic, ResetKey, bind_socket, check_path, connect_joining_node,
        connect_newcomer,
    };
}

mod node_in_raft {
    use minicloud_node::raft::{
        Ballot, Closed, Entry, Gate, LeaderTerm, LogId, Member, Membership, Network, Proposal,
        Raft, RaftService, Reply, Runtime, Snapshot, SnapshotMeta, StoreError, StoredMembership,
        Tuning, TypeConfig, Vote, check_pair, config, seed_elections,
    };
}

mod node_in_raft_in_log {
    use minicloud_node::raft::log::{FILE, LogStore, create, found};
}

mod node_in_raft_in_machine {
    use minicloud_node::raft::machine::{FILE, Machine, SnapshotState, WeakMachine};
}

mod node_in_raft_in_promise {
    use minicloud_node::raft::promise::Promise;
}

mod node_in_raft_in_recover {
    use minicloud_node::raft::recover::{apply, force_new_cluster, restore};
}

mod node_in_replicated {
    use minicloud_node::replicated::ReplicatedState;
}

mod node_in_router {
    use minicloud_node::router::{
        Allow, DatagramService, JoinService, MemberLinks, Members, Router, Services,
        ServicesHandle, StreamService,
    };
}

mod node_in_seal {
    use minicloud_node::seal::{
        SealError, SealKey, SealKeyError, SealKeyService, SealKeys, get_or_fetch_key, have_key,
    };
}

mod node_in_session {
    use minicloud_node::session::{
        Dial, Manager, OwnDispatcher, PeersDial, Redirect, Session, SessionHandle, SessionOptions,
        SessionStatus, serve_within,
    };
}

mod node_in_testing {
    use minicloud_node::testing::{
        Behaviour, FakeCluster, FakeExecutor, FakeFiles, FakeImages, FakeManager, FakeStreams,
        NoLogs, TestClock, TestRandom,
    };
}

mod node_in_token {
    use minicloud_node::token::{Secret, Token, TokenError, role_of};
}

mod node_in_transport {
    use minicloud_node::transport::{
        BoxStream, ByteStream, Certified, CloseCode, Incoming, Lane, Link, LinkError, LinkKind,
        LinkPurpose, Peer, StreamKind, Transport, tls_provider,
    };
}

mod node_in_transport_in_frame {
    use minicloud_node::transport::frame::{
        ENCODING_VERSION, ask, decode, encode, encoded_bytes, expect, read, read_at_most, take,
        to_bytes, write, write_measured,
    };
}

mod node_in_transport_in_hello {
    use minicloud_node::transport::hello::{
        Local, PROTOCOL_MAX, PROTOCOL_MIN, Refusal, receive, send_hello,
    };
}

mod node_in_transport_in_identity {
    use minicloud_node::transport::identity::{
        Authority, Fingerprint, Identity, IdentityError, NodeKey, Subject, Untimely,
        certificate_from_pem, explain_untimely_server, fingerprint, node_name, read_certificate,
        role_name,
    };
}

mod node_in_transport_in_limits {
    use minicloud_node::transport::limits::{
        ACCEPTED_DATAGRAM_BYTES_MAX, AUTHORITY_LIFE, CERTIFICATE_BACKDATE, CERTIFICATE_LIFE,
        CONNECT_TIMEOUT, CSR_BYTES_MAX, DATAGRAMS_WAITING_MAX, FRAME_BYTES_MAX, HANDSHAKES_MAX,
        HANDSHAKES_VALIDATED_MAX, HELLO_TIMEOUT, INITIAL_RTT, JOIN_CONNECTIONS_MAX,
        JOIN_REQUEST_TIMEOUT, JOIN_WINDOW_BYTES, MANAGER_IDLE, MANAGER_KEEP_ALIVE, OPEN_TIMEOUT,
        PACKET_BYTES_MAX, QUERY_TIMEOUT, RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX,
        REFUSAL_LINGER, STREAM_KIND_TIMEOUT, STREAMS_PER_LINK_MAX, TASK_LINKS_MAX,
        TASK_STREAMS_PER_LINK_MAX, USER_STREAMS_MAX, USER_WINDOW_BYTES, WORKER_IDLE,
        WORKER_KEEP_ALIVE,
    };
}

mod node_in_transport_in_memory_stream {
    use minicloud_node::transport::memory_stream::{pair, pair_with_capacity, peer};
}

mod node_in_transport_in_peers {
    use minicloud_node::transport::peers::{PeerError, Peers, first_to_connect};
}

mod node_in_transport_in_quic {
    use minicloud_node::transport::quic::{
        JoinConnection, Quic, ResetKey, bind_socket, check_path, connect_joining_node,
    };
}

mod node_in_transport_in_router {
    use minicloud_node::transport::router::{
        Allow, DatagramService, JoinService, MemberLinks, Members, Router, Services,
        ServicesHandle, StreamService,
    };
}

mod node_in_transport_in_upgraded_stream {
    use minicloud_node::transport::upgraded_stream::UpgradedStream;
}

mod node_in_transport_in_users {
    use minicloud_node::transport::users::{
        Carrier, Dialer, LoginToken, Unverified, UserCertificate, UserKey, UserService, bind_tcp,
        create_authority, serve_tcp,
    };
}

mod node_in_usage {
    use minicloud_node::usage::{LocalFacts, Query, QueryAnswer, QueryService, UnboundPort, ask};
}

mod node_in_volumes {
    use minicloud_node::volumes::{
        LocalVolumes, VolumeError, VolumeHold, VolumeService, Volumes, remove_leaving,
        remove_requested_volumes, request,
    };
}

mod node_in_worker_in_agent {
    use minicloud_node::worker::agent::{
        Agent, AgentOptions, ImageSource, LogSink, RunningTasks, StartedJobs,
    };
}

mod node_in_worker_in_certificates {
    use minicloud_node::worker::certificates::CertificateKeeper;
}

mod node_in_worker_in_checkup {
    use minicloud_node::worker::checkup::compare_clocks;
}

mod node_in_worker_in_checkup_in_machine {
    use minicloud_node::worker::checkup::machine::check;
}

mod node_in_worker_in_console {
    use minicloud_node::worker::console::Consoles;
}

mod node_in_worker_in_executor {
    use minicloud_node::worker::executor::{
        Console, Executor, Launch, LogFn, RunBucket, RunFile, RunMount, RunTask, RunningTask,
        Streams, TaskError,
    };
}

mod node_in_worker_in_files {
    use minicloud_node::worker::files::{ClusterFiles, FileCache, FileSource};
}

mod node_in_worker_in_images {
    use minicloud_node::worker::images::{
        BlobPeers, BlobService, BundledImage, ImageError, ImageReconciler, Images, Named,
        StoredImage, Taken, digest_of, referred,
    };
}

mod node_in_worker_in_logs {
    use minicloud_node::worker::logs::{
        Cursor, LogEvent, LogRecord, LogSource, Logs, LogsService, merge, read, read_remote,
    };
}

mod node_in_worker_in_oci {
    use minicloud_node::worker::oci::{
        DockerConfig, Found, Hasher, Helper, HelperError, OciError, Passed, Remote, digest_of,
        read_manifest,
    };
}

mod node_in_worker_in_oci_in_limits {
    use minicloud_node::worker::oci::limits::{
        CREDENTIAL_HELPER_BYTES_MAX, CREDENTIAL_HELPER_TIMEOUT, IMAGE_BYTES_MAX,
        REGISTRY_CONNECT_TIMEOUT, REGISTRY_PIECE_BYTES, REGISTRY_PROBE_TIMEOUT,
        REGISTRY_READ_TIMEOUT,
    };
}

mod node_in_worker_in_oci_in_route {
    use minicloud_node::worker::oci::route::{inside, is_loopback, published};
}

mod node_in_worker_in_program {
    use minicloud_node::worker::program::{PROGRAMS, Program, Programs};
}

mod node_in_worker_in_public_addresses {
    use minicloud_node::worker::public_addresses::report_public_addresses;
}

mod node_in_worker_in_session {
    use minicloud_node::worker::session::{
        Dial, Manager, OwnDispatcher, PeersDial, Redirect, Session, SessionHandle, SessionOptions,
        SessionStatus, serve_within,
    };
}

mod node_in_worker_in_volumes {
    use minicloud_node::worker::volumes::{
        LocalVolumes, VolumeError, VolumeHold, VolumeService, Volumes, remove_requested_volumes,
        request,
    };
}

mod node_base_in_backoff {
    use minicloud_node_base::backoff::{Backoff, jittered};
}

mod node_base_in_client_limit {
    use minicloud_node_base::client_limit::{ClientLimit, Permit};
}

mod node_base_in_disk {
    use minicloud_node_base::disk::{
        FileError, at, copy_atomic, create_dir, read_if_exists, remove_dir, remove_file,
        remove_tree, write_atomic,
    };
}

mod node_base_in_disk_in_database_file {
    use minicloud_node_base::disk::database_file::DatabaseFile;
}

mod node_base_in_disk_in_room {
    use minicloud_node_base::disk::room::{DiskRoom, Room, is_full, wait_on_this_thread};
}

mod node_base_in_env {
    use minicloud_node_base::env::{
        Clock, Disk, Env, Random, Writer, block_this_thread, spawn_blocking,
    };
}

mod node_base_in_limits {
    use minicloud_node_base::limits::{DISK_FREE_BYTES_MIN, DISK_RESERVE_BYTES_MAX, DISK_SHARE};
}

mod node_base_in_open_files {
    use minicloud_node_base::open_files::{for_clients, for_egress, for_tasks, raise_limit};
}

mod node_consensus_in_bootstrap {
    use minicloud_node_consensus::bootstrap::{ClusterOptions, FIRST_NODE, prepare, write_log};
}

mod node_consensus_in_cluster {
    use minicloud_node_consensus::cluster::{
        Cluster, ClusterError, ClusterSlot, Leadership, ManagerStatus, ProposeError,
    };
}

mod node_consensus_in_events {
    use minicloud_node_consensus::events::{Begin, Events, Read, Reader};
}

mod node_consensus_in_limits {
    use minicloud_node_consensus::limits::{
        APPEND_BYTES_MAX, APPEND_ENTRIES_MAX, BALLOTS_QUEUED_MAX, CATCH_UP_TIMEOUT,
        CAUGHT_UP_ENTRIES_MAX, CHECKPOINT_INTERVAL, CLOCK_DIFFERENCE_MAX, COMMAND_BYTES_MAX,
        ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MAX_SLOW, ELECTION_TIMEOUT_MIN,
        ELECTION_TIMEOUT_MIN_SLOW, EVENT_DETAIL_BYTES_MAX, EVENTS_KEPT_MAX, LOG_BATCH_OPS_MAX,
        LOG_CACHE_BYTES_MAX, LOG_ENTRIES_KEPT, LOG_QUEUE_OPS_MAX, PROPOSE_RETRY_DELAY,
        PROPOSE_TIMEOUT, RAFT_HEARTBEAT, RAFT_STREAMS_PER_PEER_MAX, REACHABLE_WINDOW,
        SNAPSHOT_ENTRIES, SNAPSHOT_FRAME_BYTES, SNAPSHOT_TIMEOUT, SPLIT_VOTE_WAIT,
        TRANSFER_TIMEOUT,
    };
}

mod node_consensus_in_raft {
    use minicloud_node_consensus::raft::{
        Ballot, Closed, Entry, Gate, LeaderTerm, LogId, Member, Membership, Network, Proposal,
        Raft, RaftService, Reply, Runtime, Snapshot, SnapshotMeta, StoreError, StoredMembership,
        Tuning, TypeConfig, Vote, check_pair, config, seed_elections,
    };
}

mod node_consensus_in_raft_in_log {
    use minicloud_node_consensus::raft::log::{FILE, LogStore, create};
}

mod node_consensus_in_raft_in_machine {
    use minicloud_node_consensus::raft::machine::{FILE, Machine, SnapshotState, WeakMachine};
}

mod node_consensus_in_raft_in_promise {
    use minicloud_node_consensus::raft::promise::Promise;
}

mod node_consensus_in_raft_in_recover {
    use minicloud_node_consensus::raft::recover::{apply, force_new_cluster, restore};
}

mod node_consensus_in_recent {
    use minicloud_node_consensus::recent::RecentStates;
}

mod node_consensus_in_replicated {
    use minicloud_node_consensus::replicated::ReplicatedState;
}

mod node_consensus_in_token {
    use minicloud_node_consensus::token::{Secret, Token, TokenError, role_of};
}

mod node_monitor_in_access_log {
    use minicloud_node_monitor::access_log::run;
}

mod node_monitor_in_alerts {
    use minicloud_node_monitor::alerts::{Notice, Pending, is_about_quorum};
}

mod node_monitor_in_answers {
    use minicloud_node_monitor::answers::{Trial, Verdict};
}

mod node_monitor_in_diagnosis {
    use minicloud_node_monitor::diagnosis::Situation;
}

mod node_monitor_in_forecast {
    use minicloud_node_monitor::forecast::Forecaster;
}

mod node_monitor_in_history {
    use minicloud_node_monitor::history::{Archive, Subject};
}

mod node_monitor_in_limits {
    use minicloud_node_monitor::limits::{
        ACCESS_LOG_BYTES_MAX, ACCESS_LOG_DELAY, ALERT_CHECK_INTERVAL, ALERT_DELAY,
        ALERT_RETRY_DELAY, ALERTS_PER_CHECK_MAX, CERTIFICATE_NOTICE, CRASH_RECOVERY, CRASH_WINDOW,
        DISK_AMPLE_BYTES, DISK_FREE_PERCENT_MIN, ERROR_PERCENT_MAX, FORECAST_HORIZON,
        FORECAST_NODES_MAX, FORECAST_ROUNDS_MAX, HISTORY_COARSE_STEP, HISTORY_POINTS,
        HISTORY_SAVE_INTERVAL, HISTORY_SERIES_MAX, INSPECTIONS_MAX, LOAD_AGE_MAX, LOAD_WINDOW,
        MEMORY_PERCENT_MAX, METRIC_LABEL_SETS_MAX, METRIC_TASKS_MAX, METRICS_CONNECTIONS_MAX,
        METRICS_RETRY_DELAY, OTLP_ATTEMPTS_MAX, OTLP_BATCH_DELAY, OTLP_BATCH_MAX,
        OTLP_FAILURE_MEMORY, OTLP_LOG_BYTES_MAX, OTLP_METRICS_INTERVAL, OTLP_RETRY_DELAY,
        POLL_INTERVAL, POST_TIMEOUT, PROFILE_ANSWER_BYTES_MAX, PROFILE_DURATION_DEFAULT,
        PROFILE_DURATION_MAX, PROFILE_TASKS_MAX, START_PATIENCE, STEERING_INTERVAL,
        TAP_REQUESTS_PER_SECOND_MAX, UPDATE_ANSWERS_ENOUGH, UPDATE_ANSWERS_WAIT,
    };
}

mod node_monitor_in_load {
    use minicloud_node_monitor::load::{Load, NodeLoad, Rates, Reports, ServiceLoad};
}

mod node_monitor_in_metrics {
    use minicloud_node_monitor::metrics::{Metrics, Raft};
}

mod node_monitor_in_otlp {
    use minicloud_node_monitor::otlp::{Exporter, LogQueue, LogSource, parse_endpoint};
}

mod node_monitor_in_post {
    use minicloud_node_monitor::post::{Failure, Poster, parse_url};
}

mod node_monitor_in_report {
    use minicloud_node_monitor::report::{Disk, Report, ServiceReport, VolumeReport};
}

mod node_monitor_in_text {
    use minicloud_node_monitor::text::{bytes, span};
}

mod node_network_in_certificates {
    use minicloud_node_network::certificates::{Certificates, Loaded};
}

mod node_network_in_dns {
    use minicloud_node_network::dns::Dns;
}

mod node_network_in_gateway {
    use minicloud_node_network::gateway::{SystemGateway, own_public_addresses};
}

mod node_network_in_https {
    use minicloud_node_network::https::{
        Arrival, Dashboard, DashboardBody, Https, Server, TaskClients,
    };
}

mod node_network_in_ingress {
    use minicloud_node_network::ingress::{
        Ingress, IngressHandle, IngressOptions, RouteStatus, UnboundPort,
    };
}

mod node_network_in_limits {
    use minicloud_node_network::limits::{
        ACCEPT_RETRY_DELAY, CLIENT_END_CHECK_INTERVAL, CLIENT_KEEP_ALIVE, CLIENT_SMALL_WRITE_BYTES,
        DASHBOARD_BODY_BYTES_MAX, DATAGRAM_BYTES_SAFE, DATAGRAMS_UNVERIFIED_MAX,
        DNS_PACKET_BYTES_MAX, DNS_TCP_CONNECTIONS_MAX, DNS_TCP_TIMEOUT, EGRESS_BUFFER_BYTES_MIN,
        EGRESS_CLOSE_CHECK_INTERVAL, EGRESS_CONNECT_TIMEOUT, EGRESS_DISCARDED_BYTES_MAX,
        EGRESS_FLOW_PAUSE, EGRESS_SOCKETS_MAX, HTTPS_ATTEMPTS_MAX, HTTPS_BUFFER_BYTES_MAX,
        HTTPS_CLOSE_TIMEOUT, HTTPS_CONNECTING_MAX, HTTPS_CONNECTION_WINDOW_BYTES,
        HTTPS_DISCARD_TIMEOUT, HTTPS_FIRST_REQUEST_TIMEOUT, HTTPS_FREE_TIMEOUT,
        HTTPS_FULL_CHECK_INTERVAL, HTTPS_HEAD_BYTES_MAX, HTTPS_IDLE_TIMEOUT,
        HTTPS_MEMORY_BYTES_MAX, HTTPS_MEMORY_CHECKS, HTTPS_MEMORY_KEPT_PERCENT,
        HTTPS_POOL_IDLE_MAX, HTTPS_POOL_LINKS_MAX, HTTPS_RELAY_TIMEOUT, HTTPS_STREAM_WINDOW_BYTES,
        HTTPS_STREAMS_MAX, HTTPS_SWEEP_INTERVAL, HTTPS_TASK_STREAMS_MAX, HTTPS_UPLOAD_PAUSE_MAX,
        HTTPS_WARNING_INTERVAL, INGRESS_BACKLOG, INGRESS_CONNECTIONS_MAX, INGRESS_RETRY_DELAY,
        INGRESS_UDP_QUEUE_BYTES, INGRESS_UDP_READ_BYTES, LARGE_DATAGRAM_BYTES_MAX,
        LARGE_DATAGRAMS_MAX, LOOK_UP_TIMEOUT, LOOK_UPS_MAX, LOOK_UPS_PER_SERVICE_MAX,
        OWN_ADDRESSES_AGE_MAX, SOURCE_WAIT,
    };
}

mod node_network_in_overlay {
    use minicloud_node_network::overlay::{LargeDatagrams, NodeTransport, Overlay, OverlayService};
}

mod node_network_in_overlay_in_pump {
    use minicloud_node_network::overlay::pump::pump;
}

mod node_registry {
    use minicloud_node_registry::{
        DockerConfig, Found, Hasher, Helper, HelperError, OciError, Passed, Remote, digest_of,
        read_manifest,
    };
}

mod node_registry_in_limits {
    use minicloud_node_registry::limits::{
        CREDENTIAL_HELPER_BYTES_MAX, CREDENTIAL_HELPER_TIMEOUT, IMAGE_BYTES_MAX,
        REGISTRY_CONNECT_TIMEOUT, REGISTRY_PIECE_BYTES, REGISTRY_PROBE_TIMEOUT,
        REGISTRY_READ_TIMEOUT,
    };
}

mod node_registry_in_route {
    use minicloud_node_registry::route::{inside, is_loopback, published};
}

mod node_transport {
    use minicloud_node_transport::{
        BoxStream, ByteStream, Certified, CloseCode, Incoming, Lane, Link, LinkError, LinkKind,
        LinkPurpose, Peer, StreamKind, Transport, tls_provider,
    };
}

mod node_transport_in_frame {
    use minicloud_node_transport::frame::{
        ENCODING_VERSION, ask, decode, encode, encoded_bytes, expect, read, read_at_most, take,
        to_bytes, write, write_measured,
    };
}

mod node_transport_in_hello {
    use minicloud_node_transport::hello::{
        Local, PROTOCOL_MAX, PROTOCOL_MIN, Refusal, receive, send_hello,
    };
}

mod node_transport_in_identity {
    use minicloud_node_transport::identity::{
        Authority, Fingerprint, Identity, IdentityError, NodeKey, Subject, Untimely,
        certificate_from_pem, explain_untimely_server, fingerprint, node_name, read_certificate,
        role_name,
    };
}

mod node_transport_in_limits {
    use minicloud_node_transport::limits::{
        ACCEPTED_DATAGRAM_BYTES_MAX, AUTHORITY_LIFE, CERTIFICATE_BACKDATE, CERTIFICATE_LIFE,
        CONNECT_TIMEOUT, CSR_BYTES_MAX, DATAGRAMS_WAITING_MAX, FRAME_BYTES_MAX, HANDSHAKES_MAX,
        HANDSHAKES_VALIDATED_MAX, HELLO_TIMEOUT, INITIAL_RTT, JOIN_CONNECTIONS_MAX,
        JOIN_REQUEST_TIMEOUT, JOIN_WINDOW_BYTES, MANAGER_IDLE, MANAGER_KEEP_ALIVE, OPEN_TIMEOUT,
        PACKET_BYTES_MAX, QUERY_TIMEOUT, RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX,
        REFUSAL_LINGER, STREAM_KIND_TIMEOUT, STREAMS_PER_LINK_MAX, TASK_LINKS_MAX,
        TASK_STREAMS_PER_LINK_MAX, USER_STREAMS_MAX, USER_WINDOW_BYTES, WORKER_IDLE,
        WORKER_KEEP_ALIVE,
    };
}

mod node_transport_in_memory_stream {
    use minicloud_node_transport::memory_stream::{pair, pair_with_capacity, peer};
}

mod node_transport_in_peers {
    use minicloud_node_transport::peers::{PeerError, Peers, first_to_connect};
}

mod node_transport_in_quic {
    use minicloud_node_transport::quic::{
        JoinConnection, Quic, ResetKey, bind_socket, check_path, connect_joining_node,
    };
}

mod node_transport_in_router {
    use minicloud_node_transport::router::{
        Allow, DatagramService, JoinService, MemberLinks, Members, Router, Services,
        ServicesHandle, StreamService,
    };
}

mod node_transport_in_upgraded_stream {
    use minicloud_node_transport::upgraded_stream::UpgradedStream;
}

mod node_transport_in_users {
    use minicloud_node_transport::users::{
        Carrier, Dialer, LoginToken, Unverified, UserCertificate, UserKey, UserService, bind_tcp,
        create_authority, serve_tcp,
    };
}

mod node_volumes {
    use minicloud_node_volumes::{
        Access, Copies, CopiesService, CopyStatus, Finding, FollowerStatus, Hold, Host,
        LeaseService, Staged, Verified,
    };
}

mod node_volumes_in_backup {
    use minicloud_node_volumes::backup::{KEY_BYTES, KEY_OBJECT, Restored, explain, open_store};
}

mod node_volumes_in_limits {
    use minicloud_node_volumes::limits::{
        BACKUP_BASE_INTERVAL, BACKUP_INTERVAL, COPIED_ENTRIES_MAX, COPY_ANSWER_TIMEOUT, COPY_DELAY,
        COPY_LEASE, COPY_LEASE_INTERVAL, COPY_LEASE_MARGIN, COPY_QUEUE_BYTES_MAX, FINDINGS_MAX,
        REPAIR_ANSWER_TIMEOUT, REPAIRS_MAX, STAGE_RESERVED_BYTES_MAX, TAP_BYTES_MAX,
        VOLUME_ACCESS_WAIT,
    };
}
