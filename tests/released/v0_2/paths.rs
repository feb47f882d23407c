//! Every public path of version 0.2. A path that is gone stops the compiler.
#![allow(unused_imports)]

mod compose {
    use minicloud_compose::{
        Build, Condition, Content, Dependency, Discovery, Error, FileMount, Files, Flavour, Health,
        Loaded, Mode, MountSource, NetworkRef, Node, Place, Probe, Project, ProjectFile,
        ProjectNetwork, ProjectVolume, Pull, Request, Result, Service, Source, Update, VolumeMount,
        Wanted, Warning, discover, load, nearest, parse_env_file, start_order, translate, yaml,
    };
}

mod compose_model {
    use minicloud_compose::model::{
        ActionWord, At, AttachmentModel, BuildModel, Bytes, Compose, ConditionWord, Cores,
        DependencyModel, DeployMode, DeployModel, EndpointWord, EnvFileModel, External, FileModel,
        FileMountModel, HealthModel, IpamModel, IpamPoolModel, KeyValues, LimitsModel,
        Milliseconds, MinicloudModel, ModeWord, Named, NetworkModel, OrderWord, PlacementModel,
        PortModel, PreferenceModel, ProtocolWord, Ratio, ResourceModel, RestartModel, RestartWord,
        ServiceModel, Test, Texts, UpdateModel, VolumeKind, VolumeModel, VolumeMountModel, Words,
        milliseconds,
    };
}

mod core_balance {
    use minicloud_core::balance::pick;
}

mod core_check {
    use minicloud_core::check::{Violation, check};
}

mod core_command {
    use minicloud_core::command::{
        Applied, Change, Command, NewCluster, NewTask, NodeChange, Outcome, Rejection, Request,
    };
}

mod core_event {
    use minicloud_core::event::{Event, Subject, events};
}

mod core_id {
    use minicloud_core::id::{IdSource, Index, ParseIdError, RANDOM_ID_END, Slot};
}

mod core_limits {
    use minicloud_core::limits::{
        ADDRESS_POOL_PREFIX_MAX, ALIASES_MAX, BIND_SOURCE_BYTES_MAX, CONFIG_BYTES_MAX,
        CONNECT_READY_WAIT, FAILURE_WINDOW, FAILURES_PER_NODE_MAX, FILE_NAME_CHARS_MAX,
        FILE_TARGET_BYTES_MAX, FILES_BYTES_MAX, FILES_MAX, FILES_PER_TASK_MAX,
        HEALTH_INTERVAL_DEFAULT, HEALTH_INTERVAL_MIN, HEALTH_PATH_BYTES_MAX,
        HEALTH_RETRIES_DEFAULT, HEALTH_TIMEOUT_DEFAULT, HEARTBEAT_GRACE_NEW_LEADER,
        HEARTBEAT_INTERVAL, HEARTBEAT_TIMEOUT, HOSTNAME_CHARS_MAX, INTERVAL_MAX, MOUNTS_MAX,
        NAME_CHARS_MAX, NETWORKS_PER_SERVICE_MAX, PLAN_CHANGES_MAX, PLAN_CREATES_MAX,
        PORTS_PER_SERVICE_MAX, PREFERENCES_MAX, PUBLISH_PORTS_AUTOMATIC, REPLICAS_MAX,
        REQUEST_ANSWERS_MAX, RESTART_DELAY_FIRST, RESTART_DELAY_MAX, RESTART_RESET_AFTER,
        ROUTE_ACK_WAIT, SEAL_BYTES_MAX, SECRET_BYTES_MAX, STOP_GRACE_DEFAULT, SUBNET_PREFIX,
        SUBNET_PREFIX_MAX, SUBNET_PREFIX_MIN, TASK_HISTORY_PER_SLOT, TASK_MEMORY_DEFAULT_BYTES,
        TASK_MEMORY_MIN_BYTES, TASK_TEXT_BYTES_MAX, UPDATE_MONITOR_DEFAULT,
    };
}

mod core_names {
    use minicloud_core::names::{ZONE, resolve};
}

mod core_plan {
    use minicloud_core::plan::{Plan, Report, is_followed, plan};
}

mod core_spec {
    use minicloud_core::spec::{
        Availability, Constraint, ConstraintKey, Digest, EndpointMode, FILE_MODE_DEFAULT,
        FailureAction, FileKind, FileReference, FileSpec, Fingerprint, HealthCheck, HealthProbe,
        Image, Labels, Mount, MountKind, NetworkAttachment, NetworkSpec, NodeDescription,
        NodeStatus, ParseConstraintError, ParseDigestError, ParsePlaceholderError,
        ParsePreferenceError, Payload, Placeholder, Placement, PlacementPreference, Protocol,
        PublishMode, PublishedPort, Resources, RestartCondition, RestartPolicy, Role, ServiceMode,
        ServiceSpec, TaskTemplate, UpdateConfig, UpdateOrder, UpdateProgress, UpdateState,
        VolumeSpec, expand, has_placeholder,
    };
}

mod core_state {
    use minicloud_core::state::{
        Answer, Availability, Cluster, ClusterState, EGRESS, File, INGRESS, Network, Node,
        NodeDescription, NodeStatus, Role, Row, RowKey, Service, Slot, Task, UpdateProgress,
        UpdateState, Volume,
    };
}

mod core_task {
    use minicloud_core::task::{
        Exit, Health, LogStream, Step, TaskState, TaskStatus, TaskUsage, next_step,
    };
}

mod core_time {
    use minicloud_core::time::Timestamp;
}

mod core_view {
    use minicloud_core::view::{
        AssignedTask, Backend, NetworkRoute, NodeEndpoint, NodeView, Routes, ServiceRoute,
        ViewDelta, ViewMismatch, assignment, assignment_from, delta, endpoints, endpoints_from,
        host_ports, node_view, node_view_from, routes, routes_from,
    };
}

mod engine {
    use minicloud_engine::{
        Component, ComponentKind, ComponentSource, Engine, EngineError, EngineOptions, EngineStats,
        GuestFile, GuestFileKind, HostMount, LogSink, RunSpec, Task, WasiVersion, is_offered,
    };
}

mod engine_limits {
    use minicloud_engine::limits::{
        BLOCKING_THREADS_MAX, CACHE_FILES_MAX, COMPONENT_BYTES_MAX, COMPONENTS_LOADED_MAX,
        CONNECTIONS_PER_TASK_MAX, CORE_INSTANCES_PER_COMPONENT_MAX, CPU_BURST, DRAIN_LINGER,
        FILE_READ_BYTES, FILE_WRITE_BYTES, HANDLES_MAX, HTTP_BACKLOG, HTTP_CLIENT_TIMEOUT,
        HTTP_HEAD_TIMEOUT, INSTANCES_PER_TASK_MAX, LOG_LINE_BYTES_MAX, POOL_BYTES_PER_SLOT,
        POOL_MAPS_PER_SLOT, POOL_SLOTS_MAX, POOL_SLOTS_MIN, POOL_WARM_SLOTS, RANDOM_BYTES_MAX,
        REQUESTS_ACTIVE_MAX, REQUESTS_QUEUED_MAX, START_TIMEOUT, TABLE_ELEMENTS_MAX,
        TABLE_ELEMENTS_PER_TABLE_MAX, TICK, TICKS_IDLE_MAX, TURN_MIN,
    };
}

mod net {
    use minicloud_net::{
        Connection, Datagram, DatagramHeader, DoorId, Family, Listener, NetError, NoUplink,
        OpenFuture, Passage, PipeReader, PipeWriter, Reservation, RouteTable, StreamHeader, Switch,
        TaskNet, TcpOptions, TcpSocket, UdpClient, UdpDoor, UdpOptions, UdpSocket, UdpSocketHandle,
        UdpTarget, Uplink, Usage, pipe,
    };
}

mod net_limits {
    use minicloud_net::limits::{
        BACKEND_TIMEOUT, BACKENDS_PER_LOOK_MAX, BACKLOG_DEFAULT, BACKLOG_MAX,
        BOUND_PORTS_PER_TASK_MAX, COALESCE_BELOW_BYTES, COALESCED_CHUNK_BYTES_MAX,
        CONNECT_READY_WAIT, CONNECT_TIMEOUT, CONNECTIONS_PER_TASK_MAX, DATAGRAM_BYTES_MAX,
        DATAGRAM_BYTES_QUEUED_MAX, DATAGRAMS_QUEUED_MAX, EPHEMERAL_PORTS, FIRST_BYTES_MAX,
        IDLE_QUEUE_CHUNKS_MAX, LOOK_INTERVAL_MIN, OUTSIDE_CLIENT_IDLE, OUTSIDE_CLIENTS_MAX,
        PIPE_BYTES_DEFAULT, PIPE_BYTES_MIN, READY_POLL_INTERVAL, STICKY_BACKENDS_MAX,
        TASK_BUFFER_BYTES, WAKERS_MAX, WRITE_BYTES_MAX,
    };
}

mod node_agent {
    use minicloud_node::agent::{Agent, AgentOptions, ImageSource, LogSink, RunningTasks};
}

mod node_api {
    use minicloud_node::api::{Api, NodeApi};
}

mod node_api_socket {
    use minicloud_node::api::socket::{SOCKET_NAME, bind, connect, path};
}

mod node_api_types {
    use minicloud_node::api::types::{
        Base64, Changed, Checked, CreateFile, CreateNetwork, CreateService, CreateVolume, Created,
        Declared, DeclaredFile, ErrorBody, ErrorKind, EventLine, EventQuery, FileDetail,
        FileSummary, FileUse, HealthChange, ImageDetail, ImageName, ImageSummary, ImportImage,
        Info, JobCount, JoinToken, LeaderSummary, LogLine, LogQuery, ManagerStatus, ManagerSummary,
        Mode, NetworkDetail, NetworkSummary, NodeDetail, NodeStats, NodeSummary, NodeUsage,
        Outcome, PortProblem, Progress, ProgressTask, PrunedImages, RemovedImage, RestartChange,
        RollbackService, ScaleServices, ServiceDetail, ServiceSummary, ServiceUsage, ServiceVip,
        Stats, StatsQuery, TagImage, TaskSummary, TaskUsageLine, Transfer, TransferImage,
        UpdateConfigChange, UpdateFile, UpdateService, Version, VolumeDetail, VolumeSummary,
    };
}

mod node_client {
    use minicloud_node::client::{Client, ClientError, Lines, NetworkStream};
}

mod node_cluster {
    use minicloud_node::cluster::{
        Cluster, ClusterError, ClusterSlot, Leadership, ManagerStatus, ProposeError,
    };
}

mod node_data_dir {
    use minicloud_node::data_dir::{DataDir, DataDirError, NODE, NodeFile, write_atomic};
}

mod node_dispatcher {
    use minicloud_node::dispatcher::{Dispatcher, DispatcherOptions};
}

mod node_dns {
    use minicloud_node::dns::Dns;
}

mod node_env {
    use minicloud_node::env::{Clock, Disk, Env, Random, Writer};
}

mod node_events {
    use minicloud_node::events::{Begin, Events, Read, Reader};
}

mod node_executor {
    use minicloud_node::executor::{
        Executor, LogFn, RunFile, RunMount, RunTask, RunningTask, TaskError,
    };
}

mod node_files {
    use minicloud_node::files::{
        ClusterFiles, Content, Denied, FileDesk, FileService, FileSource, Held, Wanted,
    };
}

mod node_founding {
    use minicloud_node::founding::{FOUNDER, Founding, prepare, write_log};
}

mod node_frame {
    use minicloud_node::frame::{
        ENCODING_VERSION, ask, decode, encode, expect, read, to_bytes, write,
    };
}

mod node_hello {
    use minicloud_node::hello::{Local, PROTOCOL_MAX, PROTOCOL_MIN, Refusal, introduce, receive};
}

mod node_identity {
    use minicloud_node::identity::{
        Authority, Fingerprint, Identity, IdentityError, NodeKey, Subject, certificate_from_pem,
        fingerprint, node_name, read_certificate, role_name,
    };
}

mod node_images {
    use minicloud_node::images::{
        BlobPeers, BlobService, BundledImage, ImageDefaults, ImageError, ImageKeeper, Images,
        Named, ParseReferenceError, Reference, StoredImage, Taken, digest_of, referred,
    };
}

mod node_ingress {
    use minicloud_node::ingress::{Ingress, IngressHandle, IngressOptions};
}

mod node_join {
    use minicloud_node::join::{JoinDesk, JoinError, Joined, Joining, Renewed, join, renew};
}

mod node_leader {
    use minicloud_node::leader::{Leader, LeaderOptions};
}

mod node_limits {
    use minicloud_node::limits::{
        ACCEPT_RETRY_DELAY, API_BODY_BYTES_MAX, API_CONNECTIONS_MAX, API_DRAIN_MAX,
        API_FIRST_BYTE_TIMEOUT, API_STALE_TRIES_MAX, APPEND_BYTES_MAX, APPEND_ENTRIES_MAX,
        AUTHORITY_LIFE, CATCH_UP_TIMEOUT, CERTIFICATE_BACKDATE, CERTIFICATE_LIFE,
        CHECKPOINT_INTERVAL, CLIENT_KEEP_ALIVE, COMMAND_BYTES_MAX, CONNECT_TIMEOUT,
        CREDENTIAL_HELPER_BYTES_MAX, CREDENTIAL_HELPER_TIMEOUT, CSR_BYTES_MAX, DATAGRAM_BYTES_SURE,
        DATAGRAMS_WAITING_MAX, DNS_TCP_ANSWERS_MAX, DNS_TCP_TIMEOUT, DYING_PROCESS_LOOK,
        DYING_PROCESS_WAIT, ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MAX_SLOW, ELECTION_TIMEOUT_MIN,
        ELECTION_TIMEOUT_MIN_SLOW, EVENT_DETAIL_BYTES_MAX, EVENTS_KEPT_MAX, FILE_CATCH_UP_MAX,
        FILES_RETRY_DELAY, FILES_TIMEOUT, FILES_WAIT_MAX, FRAME_BYTES_MAX, HALT_GRACE_MAX,
        HANDSHAKES_MAX, HEALTH_START_INTERVAL_MAX, HELLO_TIMEOUT, IMAGE_BYTES_MAX, IMAGE_GRACE,
        IMAGE_PEERS_ASKED_MAX, IMAGE_REPLICATION_TIMEOUT, IMAGE_SILENCE_MAX, IMAGE_SWEEP_INTERVAL,
        IMAGES_UNUSED_BYTES_MAX, INGRESS_BACKLOG, INGRESS_CONNECTIONS_MAX, INGRESS_RETRY_DELAY,
        INGRESS_UDP_QUEUE_BYTES, INGRESS_UDP_READ_BYTES, INITIAL_RTT, JOIN_TIMEOUT, KILL_WAIT,
        LARGE_DATAGRAM_BYTES_MAX, LARGE_DATAGRAMS_MAX, LOCAL_STREAM_BYTES, LOG_BATCH_OPS_MAX,
        LOG_BUFFER_BYTES_MAX, LOG_CACHE_BYTES_MAX, LOG_END_WAIT, LOG_ENTRIES_KEPT,
        LOG_EVENTS_WAITING_MAX, LOG_FILE_BYTES_MAX, LOG_FILES_MAX, LOG_LINE_BYTES_MAX,
        LOG_QUEUE_OPS_MAX, LOG_RETRY_DELAY, LOG_TOTAL_BYTES_MAX, MANAGER_IDLE, MANAGER_KEEP_ALIVE,
        OPEN_TIMEOUT, PACKET_BYTES_MAX, PLAN_RETRY_DELAY_FIRST, PLAN_RETRY_DELAY_MAX,
        PLAN_WAIT_MIN, PLANS_IN_A_ROW_MAX, PREPARES_MAX, PROGRESS_INTERVAL_MIN, PROMOTION_WAIT,
        PROPOSE_RETRY_DELAY, PROPOSE_TIMEOUT, QUERY_TASKS_MAX, QUERY_TIMEOUT, RAFT_HEARTBEAT,
        RAFT_TICK, RAFT_WAIT_EXACT, REACHABLE_WINDOW, RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX,
        REFUSAL_LINGER, REGISTRY_CONNECT_TIMEOUT, REGISTRY_PIECE_BYTES, REGISTRY_PROBE_TIMEOUT,
        REGISTRY_SILENCE_MAX, RENEWAL_CHECK, REST_MAX, REST_WORTH, ROLE_RETRY_DELAY,
        ROLE_RETRY_DELAY_MAX, SEAL_KEY_RETRY_DELAY, SEAL_KEY_TIMEOUT, SEAL_KEYS_MAX,
        SESSION_CATCH_UP_MAX, SESSION_DIAL_MAX, SESSION_REDIRECTS_MAX, SESSION_RETRY_DELAY_FIRST,
        SESSION_RETRY_DELAY_MAX, SESSION_SILENCE_MAX, SNAPSHOT_ENTRIES, SNAPSHOT_FRAME_BYTES,
        SNAPSHOT_TIMEOUT, STATUS_BACKTRACE_BYTES_MAX, STATUS_BATCH_BYTES_MAX,
        STATUS_BATCH_TASKS_MAX, STATUS_MESSAGE_BYTES_MAX, STATUS_SETTLE, STATUSES_WAITING_MAX,
        STREAM_KIND_TIMEOUT, STREAMS_PER_LINK_MAX, TRANSFER_INTERVAL, TRANSFER_TIMEOUT,
        UNHEALTHY_GRACE_MAX, VIEW_FRAME_BYTES, VOLUME_REMOVAL_WAIT, VOLUME_RETRY_DELAY,
        WORKER_IDLE, WORKER_KEEP_ALIVE,
    };
}

mod node_liveness {
    use minicloud_node::liveness::{Assessment, Liveness, LivenessHandle};
}

mod node_logs {
    use minicloud_node::logs::{
        LogEvent, LogRecord, LogSource, Logs, LogsService, Told, merge, read, read_remote,
    };
}

mod node_member {
    use minicloud_node::member::{Member, MemberError, found, join, listen};
}

mod node_node {
    use minicloud_node::node::{Addresses, DnsDoor, Node, NodeOptions, Start};
}

mod node_oci {
    use minicloud_node::oci::{
        DockerConfig, Found, Helper, HelperError, Login, OciError, Passed, Remote,
    };
}

mod node_oci_route {
    use minicloud_node::oci::route::{inside, is_loopback};
}

mod node_overlay {
    use minicloud_node::overlay::{Carrier, LargeDatagrams, Overlay, OverlayService};
}

mod node_overlay_pump {
    use minicloud_node::overlay::pump::pump;
}

mod node_peers {
    use minicloud_node::peers::{PeerError, Peers};
}

mod node_quic {
    use minicloud_node::quic::{Newcomer, Quic, ResetKey, bind_socket, connect_newcomer};
}

mod node_raft {
    use minicloud_node::raft::{
        Entry, LeaderTerm, LogId, Member, Membership, Network, Proposal, Raft, RaftService, Reply,
        Runtime, Snapshot, SnapshotMeta, StoreError, StoredMembership, Tuning, Vote, check_pair,
        config, seed_elections,
    };
}

mod node_raft_log {
    use minicloud_node::raft::log::{FILE, LogStore, found};
}

mod node_raft_machine {
    use minicloud_node::raft::machine::{FILE, Machine, SnapshotState, WeakMachine};
}

mod node_replicated {
    use minicloud_node::replicated::ReplicatedState;
}

mod node_router {
    use minicloud_node::router::{
        Allow, DatagramService, JoinService, Members, Router, Services, ServicesHandle,
        StreamService,
    };
}

mod node_seal {
    use minicloud_node::seal::{
        SealError, SealKey, SealKeyError, SealKeyService, SealKeys, have_key,
    };
}

mod node_session {
    use minicloud_node::session::{
        Dial, Manager, OwnDispatcher, PeersDial, Session, SessionHandle, SessionOptions,
        SessionStatus, serve_within,
    };
}

mod node_testing {
    use minicloud_node::testing::{
        Behaviour, FakeCluster, FakeExecutor, FakeFiles, FakeImages, FakeManager, FakeStreams,
        NoLogs, TestClock, TestRandom,
    };
}

mod node_token {
    use minicloud_node::token::{Secret, Token, TokenError, role_of};
}

mod node_transport {
    use minicloud_node::transport::{
        BoxStream, ByteStream, Certified, CloseCode, Incoming, Lane, Link, LinkError, Peer,
        StreamKind, Transport,
    };
}

mod node_usage {
    use minicloud_node::usage::{LocalFacts, Query, QueryAnswer, QueryService, UnboundPort, ask};
}

mod node_volumes {
    use minicloud_node::volumes::{LocalVolumes, VolumeError, VolumeHold, Volumes, remove_leaving};
}
