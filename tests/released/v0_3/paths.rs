//! Every public path of version 0.3. A path that is gone stops the compiler.
#![allow(unused_imports)]

mod client {
    use minicloud_client::{
        Client, ClientError, Download, ERROR_TRAILER, Lines, NetworkStream, UPGRADE_PROTOCOL,
    };
}

mod client_client {
    use minicloud_client::client::{
        Client, ClientError, Download, ERROR_TRAILER, Lines, NetworkStream, UPGRADE_PROTOCOL,
    };
}

mod client_console {
    use minicloud_client::console::{MESSAGE_BYTES_MAX, Message};
}

mod client_image {
    use minicloud_client::image::{ImageDefaults, ParseReferenceError, Reference};
}

mod client_socket {
    use minicloud_client::socket::{SOCKET_NAME, bind, connect, path};
}

mod client_types {
    use minicloud_client::types::{
        AddCertificate, BackupNode, BackupSummary, BackupVolume, Base64, CertificateDetail,
        Changed, Checked, CreateBackup, CreateFile, CreateNetwork, CreateService, CreateVolume,
        Created, Declared, DeclaredFile, ErrorBody, ErrorKind, EventLine, EventQuery, FileDetail,
        FileSummary, FileUse, HealthChange, ImageDetail, ImageImports, ImageName, ImageSummary,
        ImportImage, Info, InspectImage, JobCount, JoinToken, LeaderSummary, Left, LogLine,
        LogQuery, Login, ManagerStatus, ManagerSummary, Mode, NetworkDetail, NetworkSummary,
        NodeDetail, NodeStats, NodeSummary, NodeUsage, Outcome, PortProblem, Progress,
        ProgressTask, PrunedImages, RemovedImage, RestartChange, RollbackService, ScaleServices,
        ServiceDetail, ServiceSummary, ServiceUsage, ServiceVip, Stats, StatsQuery, TagImage,
        TaskSummary, TaskUsageLine, Transfer, TransferImage, UpdateCluster, UpdateConfigChange,
        UpdateFile, UpdateService, Version, VolumeDetail, VolumeSummary,
    };
}

mod compose {
    use minicloud_compose::{
        Build, Condition, Content, Dependency, Discovery, Error, FileMount, Files, Flavour, Health,
        Loaded, Mode, MountSource, NetworkRef, Node, Place, Probe, Project, ProjectFile,
        ProjectNetwork, ProjectVolume, Pull, Request, Result, Service, Source, Update, VolumeMount,
        Wanted, Warning, discover, files_from_variable, load, nearest, parse_env_file, start_order,
        translate, yaml,
    };
}

mod compose_model {
    use minicloud_compose::model::{
        ActionValue, At, AttachmentModel, BuildModel, Bytes, Compose, ConditionValue, Cores,
        DependencyModel, DeployMode, DeployModel, EndpointValue, EnvFileModel, External, FileModel,
        FileMountModel, FormatValue, HealthModel, IpamModel, IpamPoolModel, KeyValues, LimitsModel,
        Milliseconds, MinicloudModel, ModeValue, Named, NetworkModel, OrderValue, PlacementModel,
        PortModel, PreferenceModel, ProtocolValue, Ratio, ResourceModel, RestartModel,
        RestartValue, ServiceModel, StringOrList, Test, UpdateModel, VolumeKind, VolumeModel,
        VolumeMountModel, Words, milliseconds,
    };
}

mod core_balance {
    use minicloud_core::balance::pick;
}

mod core_certificate {
    use minicloud_core::certificate::{
        Acme, AcmeAccount, AcmeChange, AcmeSettings, Cause, Certificate, CertificateChange,
        Challenge, ChallengeKind, Failure, Issued, LOCAL_DOMAINS, Obstacle, Order, Schedule,
        SealedKey, Source, Step, checksum, needed_at, obstacle, schedule,
    };
}

mod core_check {
    use minicloud_core::check::{Violation, check};
}

mod core_command {
    use minicloud_core::command::{
        Applied, Change, Command, NewCluster, NewTask, NodeChange, Outcome, Rejection, Request,
        RestoredCluster,
    };
}

mod core_egress {
    use minicloud_core::egress::{Policy, Scope, translated};
}

mod core_event {
    use minicloud_core::event::{Event, Subject, events};
}

mod core_http_table {
    use minicloud_core::http_table::{HttpTable, HttpTarget, PathRoute, divide};
}

mod core_id {
    use minicloud_core::id::{IdSource, Index, ParseIdError, RANDOM_ID_END, Slot};
}

mod core_limits {
    use minicloud_core::limits::{
        ACME_ORDER_BURST, ACME_ORDER_INTERVAL, ACME_OUTAGES_PER_ORDER_MAX, ACME_PAUSE_MAX,
        ACME_RETRY_AFTER_MAX, ADDRESS_POOL_PREFIX_MAX, ALIASES_MAX, BIND_SOURCE_BYTES_MAX,
        BUCKET_TEXT_BYTES_MAX, BUCKETS_PER_TASK_MAX, CERTIFICATE_BYTES_MAX,
        CERTIFICATE_OUTAGE_DELAYS_S, CERTIFICATE_REASON_CHARS_MAX, CERTIFICATE_REFUSAL_DELAYS_S,
        CERTIFICATES_PER_SOURCE_MAX, CONFIG_BYTES_MAX, CONNECT_READY_WAIT,
        EGRESS_AUTHORITIES_BYTES_MAX, EGRESS_RULES_MAX, FAILURE_WINDOW, FAILURES_PER_NODE_MAX,
        FILE_NAME_CHARS_MAX, FILE_TARGET_BYTES_MAX, FILES_BYTES_MAX, FILES_MAX, FILES_PER_TASK_MAX,
        HEALTH_INTERVAL_DEFAULT, HEALTH_INTERVAL_MIN, HEALTH_PATH_BYTES_MAX,
        HEALTH_RETRIES_DEFAULT, HEALTH_TIMEOUT_DEFAULT, HEARTBEAT_GRACE_NEW_LEADER,
        HEARTBEAT_INTERVAL, HEARTBEAT_TIMEOUT, HOST_NAME_CHARS_MAX, HOSTNAME_CHARS_MAX,
        INTERVAL_MAX, LOST_NODES_MAX, LOST_NODES_WINDOW, MOUNTS_MAX, NAME_CHARS_MAX,
        NETWORKS_PER_SERVICE_MAX, OWN_CERTIFICATE_OVERLAP, PLAN_CHANGES_MAX, PLAN_CREATES_MAX,
        PORTS_PER_SERVICE_MAX, PREFERENCES_MAX, PUBLIC_ADDRESSES_MAX, PUBLISH_PORTS_AUTOMATIC,
        REPLICAS_MAX, REQUEST_ANSWERS_MAX, REQUEST_TIMEOUT_DEFAULT, REQUEST_TIMEOUT_MIN,
        RESTART_DELAY_FIRST, RESTART_DELAY_MAX, RESTART_RESET_AFTER, ROUTE_ACK_WAIT,
        ROUTE_CONSTRAINTS_MAX, ROUTE_PATH_BYTES_MAX, ROUTES_PER_SERVICE_MAX, SEAL_BYTES_MAX,
        SECRET_BYTES_MAX, STOP_GRACE_DEFAULT, SUBNET_PREFIX, SUBNET_PREFIX_MAX, SUBNET_PREFIX_MIN,
        TASK_HISTORY_PER_SLOT, TASK_MEMORY_DEFAULT_BYTES, TASK_MEMORY_MIN_BYTES,
        TASK_TEXT_BYTES_MAX, UPDATE_MONITOR_DEFAULT, VOLUME_SIZE_DEFAULT_BYTES,
        VOLUME_SIZE_MIN_BYTES, WEIGHT_MAX,
    };
}

mod core_names {
    use minicloud_core::names::{ZONE, is_cluster_name, resolve};
}

mod core_plan {
    use minicloud_core::plan::{Plan, Report, allows_restart, missing_endpoint, plan};
}

mod core_spec {
    use minicloud_core::spec::{
        Availability, Bucket, BucketSpec, Constraint, ConstraintKey, Digest, Egress, EgressChange,
        EgressRule, EndpointMode, FILE_MODE_DEFAULT, FailureAction, FileKind, FileReference,
        FileSpec, Fingerprint, HealthCheck, HealthProbe, HttpRoute, HttpVersion, HttpsChange,
        HttpsSettings, Image, Labels, Mount, MountKind, NetworkAttachment, NetworkSpec,
        NodeDescription, NodeStatus, ParseBucketError, ParseConstraintError, ParseDigestError,
        ParseEgressRuleError, ParsePlaceholderError, ParsePreferenceError, ParseRouteError,
        Payload, Placeholder, Placement, PlacementPreference, Protocol, PublishMode, PublishedPort,
        RedisUrl, Resources, RestartCondition, RestartPolicy, Role, RoutePorts, ServiceMode,
        ServiceSpec, TaskTemplate, UpdateConfig, UpdateOrder, UpdateProgress, UpdateState,
        VolumeSpec, expand, has_placeholder, is_host_name,
    };
}

mod core_state {
    use minicloud_core::state::{
        Answer, Availability, Cluster, ClusterState, EGRESS, File, INGRESS, Network, Node,
        NodeDescription, NodeStatus, ProvenVersion, Role, Row, RowKey, Service, SharedTemplate,
        Slot, Task, UpdateProgress, UpdateState, Volume,
    };
}

mod core_task {
    use minicloud_core::task::{
        Exit, Health, LogStream, Step, TaskState, TaskStatus, TaskUsage, next_step,
    };
}

mod core_time {
    use minicloud_core::time::{LeaderClock, Timestamp};
}

mod core_version {
    use minicloud_core::version::ClusterVersion;
}

mod core_view {
    use minicloud_core::view::{
        AssignedTask, Backend, HttpsView, NetworkRoute, NodeEndpoint, NodeView, Routes,
        ServedRoute, ServiceRoute, ViewDelta, ViewMismatch, assignment, assignment_from, delta,
        endpoints, endpoints_from, host_ports, node_view, node_view_from, routes, routes_from,
    };
}

mod engine {
    use minicloud_engine::{
        CompilerCommand, Component, ComponentKind, ComponentSource, Console, Engine, EngineError,
        EngineOptions, EngineStats, GuestBucket, GuestFile, GuestFileKind, HostMount, LogSink,
        RunSpec, Task, WasiVersion, has_space, run_compiler,
    };
}

mod engine_limits {
    use minicloud_engine::limits::{
        BACKGROUND_IDLE_MAX, BACKGROUND_NICENESS, BACKGROUND_TIME_SLICE, BLOCKED_SHARE,
        BLOCKING_THREADS_MAX, BUSY_BURST, BUSY_LINGER, BUSY_SHARE, BUSY_SHARE_SHORT_TURNS,
        CACHE_BYTES_MAX, CACHE_FILES_MAX, CALL_DEPTH_MAX, CALLS_PER_INSTANCE_FREE, CODE_BYTES_MIN,
        CODE_BYTES_PER_BYTE, COMPILATION_SHORT, COMPILATIONS_LONG_MAX, COMPILATIONS_SHORT_MAX,
        COMPILER_CPU_TIME_MAX, COMPILER_MEMORY_BYTES_MIN, COMPILER_MEMORY_PER_BYTE,
        COMPILER_MEMORY_SHARE, COMPILER_MESSAGE_BYTES_MAX, COMPILER_STACK_BYTES,
        COMPILER_THREADS_MAX, COMPONENT_BYTES_MAX, COMPONENT_HANDLES_MAX, COMPONENTS_LOADED_MAX,
        CONNECTIONS_CLOSED_AT_ONCE, CONNECTIONS_DELAY_MAX, CONNECTIONS_PER_STEP_MAX,
        CONNECTIONS_PER_TASK_MAX, CONNECTIONS_PER_TASK_MIN, CONSOLE_QUEUE_KIB,
        CONSOLE_WRITE_BYTES_MAX, CORE_INSTANCES_PER_COMPONENT_MAX, CPU_BURST, CREDIT_PER_ANSWER,
        DEDICATED_LEASE, DEDICATED_RETRY_DELAY, DESCRIPTORS_PER_TASK_MAX,
        DESCRIPTORS_PER_TASK_RESERVED, DISK_RESERVED_BYTES_MAX, DISK_RESERVED_SHARE, DRAIN_LINGER,
        FILE_CALLS_MAX, FILE_READ_BYTES, FILE_WRITE_BYTES, GUEST_STACK_BYTES, HALF_CLOSE_PAUSE_MAX,
        HALF_CLOSE_PROBE_DELAY, HANDLES_MAX, HEAP_TRIM_INTERVAL, HTTP_ATTEMPTS_MAX, HTTP_BACKLOG,
        HTTP_BUFFER_BYTES_MAX, HTTP_BYTES_PER_SECOND_MIN, HTTP_CLIENT_TIMEOUT, HTTP_CLOSE_TIMEOUT,
        HTTP_FULL_CHECK_INTERVAL, HTTP_GATE_WAIT_MAX, HTTP_HEAD_BYTES_UNDER_PRESSURE,
        HTTP_HEAD_TIMEOUT, HTTP_IDLE_TIMEOUT, HTTP_LAG_CHECK_INTERVAL, HTTP_LAG_MAX,
        HTTP_POOL_IDLE_MAX, HTTP_POOL_IDLE_PER_HOST_MAX, HTTP_REPEATED_BODY_BYTES_MAX,
        HTTP_REPEATS_MAX, HTTP_UPLOAD_PIECE_BYTES, HTTP_WAIT_MIN, HTTP2_CONNECTION_WINDOW_BYTES,
        HTTP2_PING_INTERVAL, HTTP2_ROUTE_STREAMS_MAX, HTTP2_ROUTE_WINDOW_BYTES,
        HTTP2_STREAM_WINDOW_BYTES, INSTANCE_RETRY_DELAY, INSTANCE_WAIT_MAX, INSTANCES_PER_TASK_MAX,
        KEYVALUE_BATCH_KEYS_MAX, KEYVALUE_CONNECTIONS_MAX, KEYVALUE_IDLE_MAX,
        KEYVALUE_LINE_BYTES_MAX, KEYVALUE_PAGE_KEYS, KEYVALUE_REPLY_BYTES_MAX,
        KEYVALUE_REPLY_ELEMENTS_MAX, KEYVALUE_TIMEOUT, LINK_TARGET_PARTS_MAX,
        LISTING_BATCH_ENTRIES, LOADER_STACK_BYTES, LOG_LINE_BYTES_MAX, LOG_WRITE_BYTES_MAX,
        MEMORIES_PER_COMPONENT_MAX, MEMORY_FOR_GROWTH_SHARE, MEMORY_HEADROOM_BYTES,
        OVERDUE_HOST_CALLS_MAX, PACED_TURN_BYTES, POOL_BYTES_PER_SLOT, POOL_MAPS_PER_SLOT,
        POOL_SLOTS_MAX, POOL_SLOTS_MIN, POOL_TABLES_PER_SLOT, POOL_WARM_SLOTS, RANDOM_BYTES_MAX,
        RECYCLED_CODE_BYTES_MAX, RECYCLED_COLD_MAX, RECYCLED_MEMORY_BYTES_MAX,
        RECYCLED_RESIDENT_BYTES_MAX, RECYCLED_USES_MAX, RECYCLED_WARM_MAX, REQUESTS_ACTIVE_MAX,
        REQUESTS_BATCH_MAX, REQUESTS_BATCH_STEPS_MAX, REQUESTS_QUEUED_MAX, SATURATED_GAP_MAX,
        SATURATED_LINGER, SATURATED_TURNS, STACK_RESIDENT_BYTES, START_TIMEOUT, TABLE_ELEMENTS_MAX,
        TABLE_ELEMENTS_PER_TABLE_MAX, TABLE_RESIDENT_BYTES, TABLES_PER_COMPONENT_MAX, TICK,
        TICKS_IDLE_MAX, TLS_HANDSHAKE_TIMEOUT, TLS_OVERHEAD_BYTES_MAX, TLS_SESSIONS_MAX,
        TLS_STREAM_BUFFERS_BYTES, TRAP_TEXT_BYTES_MAX, TURN_MIN, TURN_TICKS_MAX,
        UNCHECKED_INSTRUCTIONS_MAX,
    };
}

mod heap {
    use minicloud_heap::{Account, Charged, CountingAllocator, Reservation, trim};
}

mod net {
    use minicloud_net::{
        Accepted, Choice, ClientStream, Connection, Datagram, DatagramHeader, EgressPermit, Family,
        FlowReceiver, FlowSender, Gateway, Lease, Listener, NetError, NoUplink, Offer, OpenFuture,
        Passage, PipeReader, PipeWriter, PublishedUdpPort, Reservation, RouteEntry, RouteLinks,
        RouteTable, ServerListener, StreamHeader, Switch, TaskNet, TcpOptions, TcpSocket,
        UdpClient, UdpOptions, UdpPortId, UdpSocket, UdpSocketHandle, UdpTarget, Uplink, Usage,
        client_of, pipe,
    };
}

mod net_limits {
    use minicloud_net::limits::{
        BACKEND_TIMEOUT, BACKENDS_PER_RETRY_MAX, BACKLOG_DEFAULT, BACKLOG_MAX,
        BOUND_PORTS_PER_TASK_MAX, BUFFERS_SHARE, COALESCE_BELOW_BYTES, COALESCED_CHUNK_BYTES_MAX,
        CONNECT_READY_WAIT, CONNECT_TIMEOUT, CONNECTIONS_PER_TASK_MAX, CPU_NS_PER_BYTE,
        CPU_NS_PER_CONNECTION, CPU_NS_PER_DATAGRAM, DATAGRAM_BYTES_GUARANTEED, DATAGRAM_BYTES_MAX,
        DATAGRAM_BYTES_QUEUED_MAX, DATAGRAMS_QUEUED_MAX, EGRESS_LINGER, EPHEMERAL_PORTS,
        EXTERNAL_CLIENT_IDLE_MAX, EXTERNAL_CLIENTS_MAX, EXTERNAL_PIPES_BYTES, FIRST_BYTES_MAX,
        FLOWS_PER_SOCKET_MAX, IDLE_QUEUE_CHUNKS_MAX, LOOK_UP_ADDRESSES_MAX,
        LOOKED_UP_ADDRESSES_MAX, MEMORY_BYTES_PER_CONNECTION, NAMES_PER_ADDRESS_MAX,
        NEXT_ADDRESS_DELAY, PIPE_BYTES_DEFAULT, PIPE_BYTES_MAX, PIPE_BYTES_MIN, PIPES_SHARE,
        READY_POLL_INTERVAL, REFUSAL_RULES_MAX, REFUSALS_MAX, REFUSALS_PERIOD, ROUND_INTERVAL_MIN,
        STICKY_BACKENDS_MAX, WAKERS_MAX, WRITE_BYTES_MAX,
    };
}

mod node_addresses {
    use minicloud_node::addresses::{Addresses, DnsListen};
}

mod node_api {
    use minicloud_node::api::{Api, NodeApi};
}

mod node_api_usage {
    use minicloud_node::api::usage::{LocalFacts, Query, QueryAnswer, QueryService, ask};
}

mod node_backup {
    use minicloud_node::backup::{
        Contents, FORMAT_VERSION, Part, PartReader, Source, Unpacker, VolumeData, not_a_backup,
        read, summary_at_start, write,
    };
}

mod node_consensus_bootstrap {
    use minicloud_node::consensus::bootstrap::{ClusterOptions, FIRST_NODE, prepare, write_log};
}

mod node_consensus_cluster {
    use minicloud_node::consensus::cluster::{
        Cluster, ClusterError, ClusterSlot, Leadership, ManagerStatus, ProposeError,
    };
}

mod node_consensus_events {
    use minicloud_node::consensus::events::{Begin, Events, Read, Reader};
}

mod node_consensus_raft {
    use minicloud_node::consensus::raft::{
        Ballot, Closed, Entry, Gate, LeaderTerm, LogId, Member, Membership, Network, Proposal,
        Raft, RaftService, Reply, Runtime, Snapshot, SnapshotMeta, StoreError, StoredMembership,
        Tuning, Vote, check_pair, config, seed_elections,
    };
}

mod node_consensus_raft_log {
    use minicloud_node::consensus::raft::log::{FILE, LogStore, create};
}

mod node_consensus_raft_machine {
    use minicloud_node::consensus::raft::machine::{FILE, Machine, SnapshotState, WeakMachine};
}

mod node_consensus_raft_promise {
    use minicloud_node::consensus::raft::promise::Promise;
}

mod node_consensus_raft_recover {
    use minicloud_node::consensus::raft::recover::{apply, force_new_cluster, restore};
}

mod node_consensus_replicated {
    use minicloud_node::consensus::replicated::ReplicatedState;
}

mod node_consensus_token {
    use minicloud_node::consensus::token::{Secret, Token, TokenError, role_of};
}

mod node_disk {
    use minicloud_node::disk::{
        FileError, at, create_dir, read_if_exists, remove_dir, remove_file, remove_tree,
        write_atomic,
    };
}

mod node_disk_database_file {
    use minicloud_node::disk::database_file::DatabaseFile;
}

mod node_disk_room {
    use minicloud_node::disk::room::{DiskRoom, Room, is_full, wait_on_this_thread};
}

mod node_env {
    use minicloud_node::env::{Clock, Disk, Env, Random, Writer};
}

mod node_limits {
    use minicloud_node::limits::{
        ACCEPT_RETRY_DELAY, ACCEPTED_DATAGRAM_BYTES_MAX, ACME_ANSWER_BYTES_MAX,
        ACME_ATTEMPT_TIMEOUT, ACME_CHALLENGE_WAIT_MAX, ACME_ORDERS_AT_ONCE_MAX,
        ACME_POLL_DELAY_FIRST, ACME_POLL_DELAY_MAX, ACME_REQUEST_TIMEOUT, ACME_RETRY_AFTER_DEFAULT,
        ACME_SETTING_BYTES_MAX, ACME_TOKEN_BYTES_MAX, API_BODY_BYTES_MAX, API_CONNECTIONS_MAX,
        API_DRAIN_MAX, API_FIRST_BYTE_TIMEOUT, API_STALE_TRIES_MAX, APPEND_BYTES_MAX,
        APPEND_ENTRIES_MAX, AUTHORITY_LIFE, BACKUP_FOLDER_DEPTH_MAX, BACKUP_LINK_BYTES_MAX,
        BALLOTS_QUEUED_MAX, CATCH_UP_TIMEOUT, CAUGHT_UP_ENTRIES_MAX, CERTIFICATE_BACKDATE,
        CERTIFICATE_CLOCK_SKEW_MAX, CERTIFICATE_FETCH_DELAY_MAX, CERTIFICATE_LIFE,
        CERTIFICATE_REQUEST_BYTES_MAX, CERTIFICATE_SLEEP_MAX, CERTIFICATE_WRITE_RETRY_DELAY,
        CERTIFICATES_PER_ANSWER_MAX, CHANGE_BYTES_MAX, CHECKPOINT_INTERVAL,
        CLIENT_END_CHECK_INTERVAL, CLIENT_KEEP_ALIVE, CLIENT_SMALL_WRITE_BYTES,
        CLOCK_DIFFERENCE_MAX, COMMAND_BYTES_MAX, CONNECT_TIMEOUT, CONSOLE_BUFFER_BYTES,
        CONSOLE_CLIENT_WAIT, CREDENTIAL_HELPER_BYTES_MAX, CREDENTIAL_HELPER_TIMEOUT, CSR_BYTES_MAX,
        DATA_DIR_LOCK_POLL_INTERVAL, DATA_DIR_LOCK_TIMEOUT, DATAGRAM_BYTES_SAFE,
        DATAGRAMS_UNVERIFIED_MAX, DATAGRAMS_WAITING_MAX, DISK_FREE_BYTES_MIN,
        DISK_RESERVE_BYTES_MAX, DISK_SHARE, DNS_PACKET_BYTES_MAX, DNS_TCP_CONNECTIONS_MAX,
        DNS_TCP_TIMEOUT, EGRESS_BUFFER_BYTES_MIN, EGRESS_CLOSE_CHECK_INTERVAL,
        EGRESS_CONNECT_TIMEOUT, EGRESS_DISCARDED_BYTES_MAX, EGRESS_FLOW_PAUSE, EGRESS_SOCKETS_MAX,
        ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MIN, EVENT_DETAIL_BYTES_MAX, EVENTS_KEPT_MAX,
        FETCHES_MAX, FILE_CATCH_UP_MAX, FILES_RETRY_DELAY, FILES_TIMEOUT, FILES_WAIT_MAX,
        FRAME_BYTES_MAX, HALT_GRACE_MAX, HANDSHAKES_MAX, HANDSHAKES_VALIDATED_MAX,
        HEALTH_START_INTERVAL_MAX, HEARTBEAT_GRACE_AFTER_RECOVERY, HELLO_TIMEOUT,
        HTTPS_ATTEMPTS_MAX, HTTPS_BUFFER_BYTES_MAX, HTTPS_CLOSE_TIMEOUT, HTTPS_CONNECTING_MAX,
        HTTPS_CONNECTION_WINDOW_BYTES, HTTPS_DISCARD_TIMEOUT, HTTPS_FIRST_REQUEST_TIMEOUT,
        HTTPS_FREE_TIMEOUT, HTTPS_FULL_CHECK_INTERVAL, HTTPS_HEAD_BYTES_MAX, HTTPS_IDLE_TIMEOUT,
        HTTPS_MEMORY_BYTES_MAX, HTTPS_MEMORY_CHECKS, HTTPS_MEMORY_KEPT_PERCENT,
        HTTPS_POOL_IDLE_MAX, HTTPS_POOL_LINKS_MAX, HTTPS_RELAY_TIMEOUT,
        HTTPS_SETTINGS_POLL_INTERVAL, HTTPS_SETTINGS_WAIT, HTTPS_STREAM_WINDOW_BYTES,
        HTTPS_STREAMS_MAX, HTTPS_SWEEP_INTERVAL, HTTPS_TASK_STREAMS_MAX, HTTPS_UPLOAD_PAUSE_MAX,
        HTTPS_WARNING_INTERVAL, IMAGE_BYTES_MAX, IMAGE_GRACE, IMAGE_PEERS_ASKED_MAX,
        IMAGE_READ_TIMEOUT, IMAGE_REPLICATION_TIMEOUT, IMAGE_SWEEP_INTERVAL,
        IMAGES_UNUSED_BYTES_MAX, INGRESS_BACKLOG, INGRESS_CONNECTIONS_MAX, INGRESS_RETRY_DELAY,
        INGRESS_UDP_QUEUE_BYTES, INGRESS_UDP_READ_BYTES, INITIAL_RTT, JOIN_CONNECTIONS_MAX,
        JOIN_REQUEST_BYTES_MAX, JOIN_REQUEST_TIMEOUT, JOIN_TIMEOUT, JOIN_TOKEN_WAIT,
        JOIN_WINDOW_BYTES, JOINS_MAX, KILL_WAIT, LARGE_DATAGRAM_BYTES_MAX, LARGE_DATAGRAMS_MAX,
        LOCAL_STREAM_BYTES, LOG_BATCH_BYTES, LOG_BATCH_OPS_MAX, LOG_BATCH_PAUSE,
        LOG_BUFFER_BYTES_MAX, LOG_CACHE_BYTES_MAX, LOG_END_WAIT, LOG_ENTRIES_KEPT,
        LOG_EVENTS_WAITING_MAX, LOG_FILE_BYTES_MAX, LOG_FILES_MAX, LOG_LINE_BYTES_MAX,
        LOG_QUEUE_OPS_MAX, LOG_RETRY_DELAY, LOG_TOTAL_BYTES_MAX, LOOK_UP_TIMEOUT, LOOK_UPS_MAX,
        LOOK_UPS_PER_SERVICE_MAX, MANAGER_IDLE, MANAGER_KEEP_ALIVE, OPEN_TIMEOUT,
        OWN_ADDRESSES_AGE_MAX, PACKET_BYTES_MAX, PLAN_BYTES_MAX, PLAN_RETRY_DELAY_FIRST,
        PLAN_RETRY_DELAY_MAX, PLAN_WAIT_MIN, PLANS_IN_A_ROW_MAX, PROGRESS_INTERVAL_MIN,
        PROMOTION_WAIT, PROPOSE_RETRY_DELAY, PROPOSE_TIMEOUT, PUBLIC_ADDRESSES_INTERVAL,
        QUERY_TASKS_MAX, QUERY_TIMEOUT, RAFT_HEARTBEAT, RAFT_STREAMS_PER_PEER_MAX, RAFT_TICK,
        RAFT_WAIT_EXACT, REACHABLE_WINDOW, RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX,
        REFUSAL_LINGER, REFUSAL_REPORT_INTERVAL, REGISTRY_CONNECT_TIMEOUT, REGISTRY_PIECE_BYTES,
        REGISTRY_PROBE_TIMEOUT, REGISTRY_READ_TIMEOUT, RENEWAL_CHECK, ROLE_RETRY_DELAY,
        ROLE_RETRY_DELAY_MAX, ROUND_PAUSE_MAX, ROUND_PAUSE_MIN, SEAL_KEY_RETRY_DELAY,
        SEAL_KEY_TIMEOUT, SEAL_KEYS_MAX, SESSION_CATCH_UP_MAX, SESSION_CONNECT_TIMEOUT,
        SESSION_IDLE_TIMEOUT, SESSION_REDIRECTS_MAX, SESSION_RETRY_DELAY_FIRST,
        SESSION_RETRY_DELAY_MAX, SNAPSHOT_ENTRIES, SNAPSHOT_FRAME_BYTES, SNAPSHOT_TIMEOUT,
        SOURCE_WAIT, SPLIT_VOTE_WAIT, STATUS_BACKTRACE_BYTES_MAX, STATUS_BATCH_BYTES_MAX,
        STATUS_BATCH_TASKS_MAX, STATUS_DEBOUNCE, STATUS_MESSAGE_BYTES_MAX, STATUSES_WAITING_MAX,
        STREAM_KIND_TIMEOUT, STREAMS_PER_LINK_MAX, TASK_LINKS_MAX, TASK_STREAMS_PER_LINK_MAX,
        TRANSFER_INTERVAL, TRANSFER_TIMEOUT, UNHEALTHY_GRACE_MAX, VIEW_FRAME_BYTES,
        VOLUME_REMOVAL_WAIT, VOLUME_RETRY_DELAY, WORKER_IDLE, WORKER_KEEP_ALIVE,
    };
}

mod node_manager_certificates {
    use minicloud_node::manager::certificates::{CertificateStore, Issuer};
}

mod node_manager_certificates_chain {
    use minicloud_node::manager::certificates::chain::{Chain, ChainError};
}

mod node_manager_certificates_delivery {
    use minicloud_node::manager::certificates::delivery::{
        Answer, CertificateService, Delivery, Entry, Request,
    };
}

mod node_manager_dispatcher {
    use minicloud_node::manager::dispatcher::{Dispatcher, DispatcherOptions};
}

mod node_manager_files {
    use minicloud_node::manager::files::{
        Answer, Content, Denied, FileHandler, FileRequest, FileService,
    };
}

mod node_manager_join {
    use minicloud_node::manager::join::{
        JoinError, JoinHandler, Joined, Joining, Renewed, join, renew, renew_at_any,
    };
}

mod node_manager_leader {
    use minicloud_node::manager::leader::{Leader, LeaderOptions};
}

mod node_manager_liveness {
    use minicloud_node::manager::liveness::{Assessment, Liveness, LivenessHandle};
}

mod node_manager_seal {
    use minicloud_node::manager::seal::{
        SealError, SealKey, SealKeyError, SealKeyService, SealKeys, get_or_fetch_key,
    };
}

mod node_network_certificates {
    use minicloud_node::network::certificates::{Certificates, Loaded};
}

mod node_network_dns {
    use minicloud_node::network::dns::Dns;
}

mod node_network_gateway {
    use minicloud_node::network::gateway::{SystemGateway, own_public_addresses};
}

mod node_network_https {
    use minicloud_node::network::https::{Arrival, Https, Server, TaskClients};
}

mod node_network_ingress {
    use minicloud_node::network::ingress::{
        Ingress, IngressHandle, IngressOptions, RouteStatus, UnboundPort,
    };
}

mod node_network_overlay {
    use minicloud_node::network::overlay::{
        LargeDatagrams, NodeTransport, Overlay, OverlayService,
    };
}

mod node_network_overlay_pump {
    use minicloud_node::network::overlay::pump::pump;
}

mod node_node {
    use minicloud_node::node::{Addresses, DnsListen, Node, NodeOptions, Start};
}

mod node_node_control {
    use minicloud_node::node::control::{ControlPlane, Stop, endpoints_to};
}

mod node_node_data_dir {
    use minicloud_node::node::data_dir::{
        DataDir, DataDirError, ENTRIES, NODE, NodeFile, STARTING, VOLUMES,
    };
}

mod node_node_member {
    use minicloud_node::node::member::{
        Member, MemberError, create_cluster, force_new_cluster, join, listen, local_address,
        write_joined,
    };
}

mod node_node_restore {
    use minicloud_node::node::restore::{RestoreOptions, restore};
}

mod node_open_files {
    use minicloud_node::open_files::{for_clients, for_egress, for_tasks, raise_limit};
}

mod node_testing {
    use minicloud_node::testing::{
        Behaviour, FakeCluster, FakeExecutor, FakeFiles, FakeImages, FakeManager, FakeStreams,
        NoLogs, TestClock, TestRandom,
    };
}

mod node_transport {
    use minicloud_node::transport::{
        BoxStream, ByteStream, Certified, CloseCode, Incoming, Link, LinkError, LinkKind,
        LinkPurpose, Peer, StreamKind, Transport,
    };
}

mod node_transport_frame {
    use minicloud_node::transport::frame::{
        ENCODING_VERSION, ask, decode, encode, encoded_bytes, expect, read, read_at_most, take,
        to_bytes, write,
    };
}

mod node_transport_hello {
    use minicloud_node::transport::hello::{
        Local, PROTOCOL_MAX, PROTOCOL_MIN, Refusal, receive, send_hello,
    };
}

mod node_transport_identity {
    use minicloud_node::transport::identity::{
        Authority, Fingerprint, Identity, IdentityError, NodeKey, Subject, certificate_from_pem,
        fingerprint, node_name, read_certificate, role_name,
    };
}

mod node_transport_memory_stream {
    use minicloud_node::transport::memory_stream::{pair, pair_with_capacity, peer};
}

mod node_transport_peers {
    use minicloud_node::transport::peers::{PeerError, Peers};
}

mod node_transport_quic {
    use minicloud_node::transport::quic::{
        JoinConnection, Quic, ResetKey, bind_socket, connect_joining_node,
    };
}

mod node_transport_router {
    use minicloud_node::transport::router::{
        Allow, DatagramService, JoinService, MemberLinks, Members, Router, Services,
        ServicesHandle, StreamService,
    };
}

mod node_transport_upgraded_stream {
    use minicloud_node::transport::upgraded_stream::UpgradedStream;
}

mod node_worker_agent {
    use minicloud_node::worker::agent::{
        Agent, AgentOptions, ImageSource, LogSink, RunningTasks, StartedJobs,
    };
}

mod node_worker_certificates {
    use minicloud_node::worker::certificates::CertificateKeeper;
}

mod node_worker_console {
    use minicloud_node::worker::console::Consoles;
}

mod node_worker_executor {
    use minicloud_node::worker::executor::{
        Console, Executor, LogFn, RunBucket, RunFile, RunMount, RunTask, RunningTask, Streams,
        TaskError,
    };
}

mod node_worker_files {
    use minicloud_node::worker::files::{ClusterFiles, FileCache, FileSource};
}

mod node_worker_images {
    use minicloud_node::worker::images::{
        BlobPeers, BlobService, BundledImage, ImageError, ImageReconciler, Images, Named,
        StoredImage, Taken, digest_of, referred,
    };
}

mod node_worker_logs {
    use minicloud_node::worker::logs::{
        Cursor, LogEvent, LogRecord, LogSource, Logs, LogsService, merge, read, read_remote,
    };
}

mod node_worker_oci {
    use minicloud_node::worker::oci::{
        DockerConfig, Found, Helper, HelperError, OciError, Passed, Remote, read_manifest,
    };
}

mod node_worker_oci_route {
    use minicloud_node::worker::oci::route::{inside, is_loopback};
}

mod node_worker_public_addresses {
    use minicloud_node::worker::public_addresses::report_public_addresses;
}

mod node_worker_session {
    use minicloud_node::worker::session::{
        Dial, Manager, OwnDispatcher, PeersDial, Redirect, Session, SessionHandle, SessionOptions,
        SessionStatus, serve_within,
    };
}

mod node_worker_volumes {
    use minicloud_node::worker::volumes::{
        LocalVolumes, VolumeError, VolumeHold, VolumeService, Volumes, remove_requested_volumes,
        request,
    };
}
