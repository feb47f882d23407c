//! The public fields and variants of the types of version 0.4. A type that loses one stops the compiler. So does one
//! that gains one, unless its pattern has `..` or `_`.

macro_rules! shape {
    ($name:ty => $pattern:pat) => {
        const _: () = {
            type T = $name;
            let _ = |value: &T| match value {
                $pattern => {}
            };
        };
    };
}

shape! {
    minicloud_client::client::ClientError =>
    T::Api { kind: _, message: _, status: _ } | T::NotRunning { 0: _ } | T::Io { 0: _ }
}
shape! {
    minicloud_client::console::Message =>
    T::Input { 0: _ } | T::Output { 0: _, 1: _ } | T::End {} | T::Lost { 0: _ }
}
shape! {
    minicloud_client::image::ImageDefaults =>
    T { args: _, env: _, concurrency: _, http_port: _, ports: _, volumes: _ }
}
shape! { minicloud_client::image::Reference => T { registry: _, path: _, tag: _, manifest: _ } }
shape! { minicloud_client::types::AddCertificate => T { name: _, chain: _, key: _ } }
shape! { minicloud_client::types::AuditQuery => T { since_ms: _, .. } }
shape! { minicloud_client::types::BackupNode => T { hostname: _, role: _, address: _ } }
shape! {
    minicloud_client::types::BackupProgress =>
    T { saved_at_ms: _, oldest_ms: _, upload_percent: _, problem: _, .. }
}
shape! { minicloud_client::types::BackupSchedule => T { plan: _, outcome: _, next_at_ms: _, .. } }
shape! {
    minicloud_client::types::BackupSummary =>
    T { format: _, version: _, cluster_id: _, created_at_ms: _, index: _, nodes: _, services: _, networks: _,
    secrets: _, configs: _, volumes: _, images: _, missing_images: _ }
}
shape! { minicloud_client::types::BackupVolume => T { id: _, name: _, node: _, has_data: _ } }
shape! { minicloud_client::types::Base64 => T { 0: _ } }
shape! {
    minicloud_client::types::BucketAccess =>
    T { url: _, access_key_id: _, secret_access_key: _, session_token: _, region: _, endpoint: _,
    has_bucket_in_host: _, authorities: _, key: _, .. }
}
shape! { minicloud_client::types::Call => T { from: _, to: _, traffic: _, .. } }
shape! {
    minicloud_client::types::CertificateDetail =>
    T { id: _, name: _, source: _, hosts: _, status: _, problem: _, not_before_ms: _, not_after_ms: _,
    renew_at_ms: _, chain: _ }
}
shape! { minicloud_client::types::Changed => T { index: _, warnings: _ } }
shape! { minicloud_client::types::ChangedUser => T { user: _, token: _, address: _, .. } }
shape! { minicloud_client::types::Checked => T { image: _ } }
shape! { minicloud_client::types::Checkup => T { findings: _, now_ms: _, version: _, .. } }
shape! { minicloud_client::types::CopyVolume => T { name: _, labels: _, replication: _, .. } }
shape! { minicloud_client::types::CreateBackup => T { volumes: _, all_volumes: _ } }
shape! { minicloud_client::types::CreateFile => T { name: _, labels: _, data: _ } }
shape! {
    minicloud_client::types::CreateNetwork =>
    T { name: _, driver: _, subnet: _, avoid: _, internal: _, attachable: _, labels: _ }
}
shape! {
    minicloud_client::types::CreateService =>
    T { name: _, image: _, image_name: _, mode: _, replicas: _, max_concurrent: _, networks: _, foreground: _,
    console: _, aliases: _, endpoint_mode: _, ports: _, routes: _, weight: _, env: _, hostname: _, args: _,
    mounts: _, secrets: _, configs: _, keyvalue: _, limit_memory_bytes: _, limit_cpu_millis: _,
    reserve_memory_bytes: _, reserve_cpu_millis: _, concurrency: _, request_timeout_ms: _, http_port: _,
    constraints: _, replicas_max_per_node: _, placement_preferences: _, labels: _, health: _, egress: _,
    stop_grace_ms: _, restart: _, update: _, rollback: _, settings: _ }
}
shape! { minicloud_client::types::CreateUser => T { name: _, grants: _, expires_in_ms: _, .. } }
shape! { minicloud_client::types::CreateVolume => T { name: _, driver: _, labels: _, replication: _ } }
shape! { minicloud_client::types::Created => T { id: _, name: _, index: _, warnings: _ } }
shape! { minicloud_client::types::DamagedFile => T { path: _, offset: _, blocks: _, repaired_on: _, .. } }
shape! { minicloud_client::types::DashboardLogin => T { code: _, url: _, warnings: _, .. } }
shape! { minicloud_client::types::Declared => T { id: _, outcome: _, warnings: _ } }
shape! { minicloud_client::types::DeclaredFile => T { id: _, name: _, outcome: _ } }
shape! { minicloud_client::types::ErrorBody => T { error: _, kind: _ } }
shape! {
    minicloud_client::types::ErrorKind =>
    T::NotFound {} | T::Conflict {} | T::Invalid {} | T::Stale {} | T::Unavailable {} | T::Internal {}
}
shape! { minicloud_client::types::EventLine => T::Event { 0: _ } | T::Missed { missed: _ } }
shape! {
    minicloud_client::types::EventQuery =>
    T { since_ms: _, until_ms: _, from_index: _, types: _, actions: _, services: _, nodes: _ }
}
shape! {
    minicloud_client::types::Explanation =>
    T { subject: _, name: _, severity: _, sentences: _, advice: _, failed_task: _, .. }
}
shape! { minicloud_client::types::ExportVolume => T { path: _, name: _, .. } }
shape! { minicloud_client::types::FileDetail => T { summary: _, services: _, data: _ } }
shape! {
    minicloud_client::types::FileSummary =>
    T { id: _, name: _, labels: _, size_bytes: _, created_at_ms: _, updated_at_ms: _ }
}
shape! { minicloud_client::types::FileUse => T { source: _, target: _, mode: _ } }
shape! { minicloud_client::types::Finding => T { node: _, check: _, severity: _, message: _, .. } }
shape! {
    minicloud_client::types::Forecast =>
    T { lost: _, keeps_quorum: _, moves: _, volume_moves: _, outages: _, warnings: _, .. }
}
shape! { minicloud_client::types::ForecastQuery => T { nodes: _, drain: _, .. } }
shape! {
    minicloud_client::types::HealthChange =>
    T { probe: _, interval_ms: _, timeout_ms: _, retries: _, start_period_ms: _, off: _ }
}
shape! {
    minicloud_client::types::History =>
    T { at_ms: _, requests_per_second: _, errors_per_second: _, latency_ms: _, latency_p95_ms: _, cores_used: _,
    memory_bytes: _, tasks: _, .. }
}
shape! { minicloud_client::types::HistoryQuery => T { service: _, node: _, seconds: _, .. } }
shape! { minicloud_client::types::ImageDetail => T { summary: _, defaults: _, manifest: _, imports: _ } }
shape! { minicloud_client::types::ImageImports => T { all: _, unsupported: _, error: _ } }
shape! { minicloud_client::types::ImageName => T { image: _ } }
shape! { minicloud_client::types::ImageSummary => T { name: _, digest: _, size: _, bundled: _, named_at_ms: _ } }
shape! { minicloud_client::types::ImportImage => T { name: _, defaults: _ } }
shape! { minicloud_client::types::ImportedFiles => T { entries: _, size_bytes: _, warnings: _, .. } }
shape! {
    minicloud_client::types::Info =>
    T { node_id: _, hostname: _, role: _, removed: _, cluster_id: _, leader: _, managers: _, nodes: _,
    nodes_ready: _, services: _, tasks_running: _, egress: _, https: _, acme_email: _, acme_directory: _,
    volume_copies: _, volume_replace_after_ms: _, address: _, listen_address: _, ingress_address: _,
    address_problems: _, dns_address: _, dns_problem: _, metrics_address: _, metrics_problem: _, rebalancing: _,
    monitoring: _, notify: _, route_problems: _, connection_problems: _, data_dir: _, pid: _, version: _ }
}
shape! { minicloud_client::types::InspectImage => T { image: _, imports: _ } }
shape! { minicloud_client::types::JobCount => T { completed: _, total: _ } }
shape! { minicloud_client::types::JoinToken => T { role: _, token: _, address: _ } }
shape! { minicloud_client::types::LeaderSummary => T { id: _, hostname: _, address: _, term: _ } }
shape! { minicloud_client::types::Left => T { warnings: _ } }
shape! { minicloud_client::types::ListFiles => T { path: _, depth: _, .. } }
shape! { minicloud_client::types::LogLine => T { task_id: _, task: _, node: _, at_ms: _, stream: _, text: _ } }
shape! { minicloud_client::types::LogQuery => T { follow: _, tail: _, since_ms: _, until_end: _ } }
shape! { minicloud_client::types::Login => T { username: _, password: _ } }
shape! { minicloud_client::types::ManagerStatus => T::Leader {} | T::Reachable {} | T::Unreachable {} }
shape! { minicloud_client::types::ManagerSummary => T { id: _, hostname: _, address: _, status: _ } }
shape! { minicloud_client::types::Mode => T::Replicated {} | T::Global {} | T::ReplicatedJob {} | T::GlobalJob {} }
shape! { minicloud_client::types::NetworkDetail => T { summary: _, services: _, tasks: _, created_at_ms: _ } }
shape! {
    minicloud_client::types::NetworkSummary =>
    T { id: _, name: _, driver: _, scope: _, subnet: _, internal: _, attachable: _, labels: _ }
}
shape! {
    minicloud_client::types::NodeDetail =>
    T { summary: _, labels: _, description: _, status_at_ms: _, created_at_ms: _, tasks_running: _, version: _ }
}
shape! {
    minicloud_client::types::NodeFacts =>
    T { version: _, tasks_running: _, cores: _, memory_total_bytes: _, cores_used: _, memory_bytes: _,
    disk_free_bytes: _, disk_total_bytes: _, .. }
}
shape! { minicloud_client::types::NodeOverview => T { summary: _, facts: _, .. } }
shape! {
    minicloud_client::types::NodeStats =>
    T { id: _, hostname: _, status: _, tasks_running: _, memory_total_bytes: _, cpu_millis: _, usage: _ }
}
shape! {
    minicloud_client::types::NodeSummary =>
    T { id: _, hostname: _, is_self: _, status: _, availability: _, role: _, manager_status: _, address: _ }
}
shape! { minicloud_client::types::NodeUsage => T { cpu_us: _, uptime_us: _, memory_bytes: _, open_files: _ } }
shape! { minicloud_client::types::Outage => T { subject: _, name: _, tasks: _, summary: _, .. } }
shape! { minicloud_client::types::Outcome => T::Created {} | T::Updated {} | T::Unchanged {} }
shape! {
    minicloud_client::types::Overview =>
    T { now_ms: _, cluster_id: _, manager: _, has_quorum: _, user: _, role: _, nodes: _, services: _, calls: _,
    bottleneck: _, volumes: _, routes: _, certificates: _, problems: _, .. }
}
shape! { minicloud_client::types::PlannedMove => T { id: _, task: _, from: _, to: _, volumes: _, .. } }
shape! { minicloud_client::types::PortProblem => T { node: _, listen: _, error: _ } }
shape! {
    minicloud_client::types::Problem =>
    T { severity: _, kind: _, subject: _, name: _, summary: _, advice: _, .. }
}
shape! { minicloud_client::types::Profile => T { tasks: _, stacks: _, warnings: _, .. } }
shape! { minicloud_client::types::ProfileQuery => T { duration_ms: _, .. } }
shape! {
    minicloud_client::types::Progress =>
    T { running: _, desired: _, job: _, converged: _, verify_ms: _, tasks: _, update_state: _, update_message: _,
    missing_endpoint: _, removed: _, stopping: _, unreachable: _, given_up: _, is_scheduled: _ }
}
shape! { minicloud_client::types::ProgressTask => T { id: _, slot: _, name: _, state: _, node: _, error: _ } }
shape! { minicloud_client::types::PrunedImages => T { digests: _, bytes: _ } }
shape! { minicloud_client::types::Rebalance => T { dry_run: _, .. } }
shape! { minicloud_client::types::RecoverVolume => T { accept_data_loss: _, node: _, .. } }
shape! { minicloud_client::types::RedeemToken => T { token: _, request: _, .. } }
shape! { minicloud_client::types::RedeemedToken => T { user: _, certificate: _, cluster_id: _, .. } }
shape! { minicloud_client::types::RemovedImage => T { name: _, digest: _, deleted: _ } }
shape! { minicloud_client::types::RestartChange => T { condition: _, delay_ms: _, max_attempts: _, window_ms: _ } }
shape! {
    minicloud_client::types::RestoreVolume =>
    T { snapshot: _, backup_of: _, bucket: _, at_ms: _, force: _, .. }
}
shape! { minicloud_client::types::RestoredVolume => T { id: _, name: _, at_ms: _, .. } }
shape! { minicloud_client::types::RollbackService => T { version: _ } }
shape! { minicloud_client::types::RouteOverview => T { host: _, path: _, service: _, url: _, problem: _, .. } }
shape! { minicloud_client::types::RunStarted => T { number: _, .. } }
shape! { minicloud_client::types::ScaleServices => T { services: _ } }
shape! { minicloud_client::types::ScheduleStatus => T { settings: _, is_paused: _, next_at_ms: _, last_run: _, .. } }
shape! {
    minicloud_client::types::ServiceDetail =>
    T { summary: _, spec: _, previous_spec: _, vips: _, update: _, missing_endpoint: _, port_problems: _, urls: _,
    route_warnings: _, routes_pending: _, sizing: _, runs: _, created_at_ms: _, updated_at_ms: _, version: _ }
}
shape! {
    minicloud_client::types::ServiceFacts =>
    T { stack: _, update: _, tasks_updated: _, tasks_sleeping: _, can_roll_back: _, is_own: _, traffic: _,
    requests_queued: _, cores_used: _, memory_bytes: _, .. }
}
shape! { minicloud_client::types::ServiceOverview => T { summary: _, facts: _, .. } }
shape! {
    minicloud_client::types::ServiceSummary =>
    T { id: _, name: _, mode: _, replicas_running: _, replicas_desired: _, job: _, image: _, ports: _, routes: _,
    weight: _, labels: _, autoscale: _, schedule: _ }
}
shape! { minicloud_client::types::ServiceUsage => T { service: _, tasks: _, total: _ } }
shape! { minicloud_client::types::ServiceVip => T { network: _, address: _ } }
shape! {
    minicloud_client::types::SetBackupSchedule =>
    T { bucket: _, schedule: _, timezone: _, retention_ms: _, volumes: _, all_volumes: _, .. }
}
shape! { minicloud_client::types::SetVolumeBackup => T { bucket: _, retention_ms: _, .. } }
shape! { minicloud_client::types::Severity => T::Ok {} | T::Warning {} | T::Problem {} | _ }
shape! {
    minicloud_client::types::SnapshotSummary =>
    T { id: _, name: _, volume: _, created_at_ms: _, node: _, copies: _, copies_in_sync: _, is_complete: _, .. }
}
shape! { minicloud_client::types::Stats => T { nodes: _, tasks: _, leader: _ } }
shape! { minicloud_client::types::StatsQuery => T { of: _ } }
shape! { minicloud_client::types::TagImage => T { source: _, target: _ } }
shape! { minicloud_client::types::TapLine => T::Request { 0: _ } | T::Missed { 0: _ } | T::Warning { 0: _ } | _ }
shape! {
    minicloud_client::types::TappedRequest =>
    T { at_ms: _, caller: _, task: _, node: _, method: _, path: _, status: _, duration_us: _, .. }
}
shape! { minicloud_client::types::TaskMove => T { task: _, from: _, to: _, .. } }
shape! { minicloud_client::types::TaskPage => T { total: _, tasks: _, .. } }
shape! {
    minicloud_client::types::TaskPageQuery =>
    T { service: _, node: _, search: _, all: _, offset: _, limit: _, .. }
}
shape! {
    minicloud_client::types::TaskSummary =>
    T { id: _, name: _, slot: _, image: _, node: _, desired_state: _, current_state: _, error: _, addresses: _,
    networks: _, node_id: _, ports: _, service: _, since_ms: _, exit_code: _, health: _, backtrace: _,
    is_sleeping: _, destination: _ }
}
shape! {
    minicloud_client::types::TaskUsageLine =>
    T { id: _, name: _, node: _, node_id: _, memory_limit_bytes: _, usage: _ }
}
shape! {
    minicloud_client::types::Traffic =>
    T { requests_per_second: _, errors_per_second: _, latency_ms: _, latency_p95_ms: _, .. }
}
shape! { minicloud_client::types::Transfer => T { done_bytes: _, total_bytes: _, image: _, error: _, warnings: _ } }
shape! { minicloud_client::types::TransferImage => T { image: _, login: _, known_will_do: _ } }
shape! { minicloud_client::types::UpdateCluster => T { egress: _, https: _, acme: _ } }
shape! {
    minicloud_client::types::UpdateConfigChange =>
    T { parallelism: _, delay_ms: _, order: _, monitor_ms: _, failure_action: _, max_failure_permille: _ }
}
shape! { minicloud_client::types::UpdateFile => T { labels_add: _, labels_rm: _ } }
shape! {
    minicloud_client::types::UpdateService =>
    T { version: _, image: _, image_name: _, mode: _, replicas: _, max_concurrent: _, networks_add: _,
    networks_rm: _, endpoint_mode: _, ports_add: _, ports_rm: _, routes_add: _, routes_rm: _, weight: _,
    weight_rm: _, env_add: _, env_rm: _, hostname: _, args: _, mounts_add: _, mounts_rm: _, secrets_add: _,
    secrets_rm: _, configs_add: _, configs_rm: _, keyvalue_add: _, keyvalue_rm: _, limit_memory_bytes: _,
    limit_cpu_millis: _, reserve_memory_bytes: _, reserve_cpu_millis: _, concurrency: _, request_timeout_ms: _,
    http_port: _, constraints_add: _, constraints_rm: _, replicas_max_per_node: _, placement_preferences_add: _,
    placement_preferences_rm: _, labels_add: _, labels_rm: _, health: _, egress: _, stop_grace_ms: _, restart: _,
    update: _, rollback: _, settings: _, force: _ }
}
shape! {
    minicloud_client::types::UpdateSettings =>
    T { egress: _, https: _, acme: _, route_clients: _, volumes: _, monitoring: _, notify: _, rebalance: _,
    rebalance_after_ms: _, .. }
}
shape! {
    minicloud_client::types::UpdateUser =>
    T { role: _, stacks: _, hosts: _, ports: _, expires_in_ms: _, revoke: _, new_token: _, .. }
}
shape! {
    minicloud_client::types::UpgradeProgress =>
    T { version: _, phase: _, passed: _, nodes: _, activity: _, failure: _, .. }
}
shape! {
    minicloud_client::types::UserSummary =>
    T { name: _, grants: _, expires_at_ms: _, logins: _, has_token: _, created_at_ms: _, .. }
}
shape! {
    minicloud_client::types::VerifiedVolume =>
    T { nodes: _, compared_bytes: _, repaired_blocks: _, undecided_blocks: _, files: _, .. }
}
shape! { minicloud_client::types::VerifyVolume => T { trust: _, .. } }
shape! { minicloud_client::types::Version => T { version: _, api_version: _, os: _, arch: _ } }
shape! { minicloud_client::types::VolumeBackup => T { url: _, retention_ms: _, progress: _, .. } }
shape! {
    minicloud_client::types::VolumeCopy =>
    T { node: _, state: _, behind_since_ms: _, behind_bytes: _, repair_percent: _, repair_traffic_bytes: _,
    problem: _, .. }
}
shape! {
    minicloud_client::types::VolumeDetail =>
    T { summary: _, services: _, created_at_ms: _, min_copies: _, spread: _, copy_details: _, backup: _ }
}
shape! {
    minicloud_client::types::VolumeFile =>
    T { path: _, kind: _, size_bytes: _, modified_at_ms: _, target: _, .. }
}
shape! { minicloud_client::types::VolumeMove => T { volume: _, from: _, to: _, .. } }
shape! { minicloud_client::types::VolumeOverview => T { summary: _, copy_details: _, .. } }
shape! { minicloud_client::types::VolumePath => T { path: _, .. } }
shape! {
    minicloud_client::types::VolumeSummary =>
    T { id: _, name: _, driver: _, node: _, size_bytes: _, labels: _, copies: _, copies_in_sync: _, is_incomplete: _
    }
}
shape! { minicloud_client::types::WhyQuery => T { name: _, .. } }
shape! { minicloud_compose::Build => T { folder: _, args: _, image: _, always: _, at: _ } }
shape! { minicloud_compose::Condition => T::Started {} | T::Healthy {} | T::Completed {} }
shape! { minicloud_compose::Content => T::File { 0: _ } | T::Text { 0: _ } }
shape! { minicloud_compose::Dependency => T { key: _, condition: _, required: _ } }
shape! { minicloud_compose::Discovery => T { files: _, ignored: _ } }
shape! { minicloud_compose::Error => T { at: _, message: _ } }
shape! { minicloud_compose::FileMount => T { name: _, target: _ } }
shape! { minicloud_compose::Flavour => T::Compose {} | T::Stack {} }
shape! { minicloud_compose::Health => T { probe: _, interval_ms: _, timeout_ms: _, retries: _, start_period_ms: _ } }
shape! {
    minicloud_compose::Loaded =>
    T { name: _, folder: _, compose: _, tree: _, env: _, included_values: _, warnings: _ }
}
shape! {
    minicloud_compose::Mode =>
    T::Replicated { replicas: _ } | T::Global {} | T::ReplicatedJob { completions: _ } | T::GlobalJob {}
}
shape! { minicloud_compose::MountSource => T::Volume { 0: _ } | T::Host { path: _, make: _ } }
shape! { minicloud_compose::NetworkRef => T { network: _, aliases: _ } }
shape! { minicloud_compose::Node => T { kind: _, at: _, mark: _ } }
shape! { minicloud_compose::Place => T { file: _, line: _, column: _ } }
shape! { minicloud_compose::Probe => T::Http { port: _, path: _ } | T::Tcp { port: _ } }
shape! {
    minicloud_compose::Project =>
    T { name: _, folder: _, services: _, disabled: _, networks: _, volumes: _, secrets: _, configs: _, warnings: _ }
}
shape! { minicloud_compose::ProjectFile => T { key: _, name: _, content: _, labels: _, at: _ } }
shape! {
    minicloud_compose::ProjectNetwork =>
    T { key: _, name: _, external: _, internal: _, attachable: _, subnet: _, labels: _, at: _ }
}
shape! { minicloud_compose::ProjectVolume => T { key: _, name: _, external: _, labels: _, at: _ } }
shape! { minicloud_compose::Pull => T::Always {} | T::Missing {} | T::Never {} }
shape! {
    minicloud_compose::Request =>
    T { folder: _, files: _, project_folder: _, name: _, env_files: _, env: _, home: _ }
}
shape! {
    minicloud_compose::Service =>
    T { key: _, name: _, at: _, source: _, args: _, env: _, hostname: _, mode: _, max_per_node: _, spread: _,
    constraints: _, networks: _, endpoint_mode: _, ports: _, routes: _, weight: _, egress: _, mounts: _, secrets: _,
    configs: _, keyvalue: _, labels: _, resources: _, restart: _, update: _, rollback: _, health: _,
    stop_grace_ms: _, concurrency: _, request_timeout_ms: _, http_port: _, needs: _, attach: _, pull: _ }
}
shape! { minicloud_compose::Source => T::Image { 0: _ } | T::Build { 0: _ } }
shape! {
    minicloud_compose::Update =>
    T { parallelism: _, delay_ms: _, order: _, monitor_ms: _, failure_action: _, max_failure_permille: _ }
}
shape! { minicloud_compose::VolumeMount => T { source: _, target: _, read_only: _, size_bytes: _, at: _ } }
shape! { minicloud_compose::Wanted => T { profiles: _, services: _, scale: _, builds_stack: _ } }
shape! { minicloud_compose::Warning => T { at: _, message: _ } }
shape! { minicloud_compose::model::ActionValue => T::Pause {} | T::Continue {} | T::Rollback {} }
shape! { minicloud_compose::model::AttachmentModel => T { aliases: _ } }
shape! { minicloud_compose::model::BuildModel => T { context: _, args: _ } }
shape! { minicloud_compose::model::Bytes => T { 0: _ } }
shape! {
    minicloud_compose::model::Compose =>
    T { version: _, name: _, services: _, networks: _, volumes: _, secrets: _, configs: _ }
}
shape! {
    minicloud_compose::model::ConditionWord =>
    T::ServiceStarted {} | T::ServiceHealthy {} | T::ServiceCompletedSuccessfully {}
}
shape! { minicloud_compose::model::Cores => T { 0: _ } }
shape! { minicloud_compose::model::DependencyModel => T { condition: _, required: _ } }
shape! {
    minicloud_compose::model::DeployMode =>
    T::Replicated {} | T::Global {} | T::ReplicatedJob {} | T::GlobalJob {}
}
shape! {
    minicloud_compose::model::DeployModel =>
    T { mode: _, replicas: _, endpoint_mode: _, labels: _, placement: _, resources: _, restart_policy: _,
    update_config: _, rollback_config: _ }
}
shape! { minicloud_compose::model::DevelopModel => T { watch: _, .. } }
shape! { minicloud_compose::model::EndpointValue => T::Vip {} | T::Dnsrr {} }
shape! { minicloud_compose::model::EnvFileModel => T { path: _, required: _, format: _ } }
shape! { minicloud_compose::model::External => T { external: _, name: _ } }
shape! { minicloud_compose::model::ExtraHosts => T { 0: _, .. } }
shape! {
    minicloud_compose::model::FileModel =>
    T { name: _, file: _, environment: _, content: _, external: _, labels: _ }
}
shape! { minicloud_compose::model::FileMountModel => T { source: _, target: _ } }
shape! { minicloud_compose::model::FormatValue => T::Raw {} }
shape! {
    minicloud_compose::model::HealthModel =>
    T { test: _, interval: _, timeout: _, retries: _, start_period: _, disable: _ }
}
shape! { minicloud_compose::model::IpamModel => T { config: _ } }
shape! { minicloud_compose::model::IpamPoolModel => T { subnet: _ } }
shape! { minicloud_compose::model::KeyValues => T { 0: _ } }
shape! { minicloud_compose::model::LimitsModel => T { limits: _, reservations: _ } }
shape! { minicloud_compose::model::Milliseconds => T { 0: _ } }
shape! {
    minicloud_compose::model::MinicloudModel =>
    T { keyvalue: _, egress: _, egress_ca: _, concurrency: _, instances: _, request_timeout: _, http_port: _,
    idle_timeout: _, autoscale: _, autoscale_cpu: _, schedule: _, timezone: _, overlap: _, time_limit: _,
    catch_up: _, update_max_error_rate: _, update_max_latency: _ }
}
shape! { minicloud_compose::model::ModeValue => T::Ingress {} | T::Host {} }
shape! {
    minicloud_compose::model::NetworkModel =>
    T { name: _, driver: _, external: _, internal: _, attachable: _, ipam: _, labels: _ }
}
shape! { minicloud_compose::model::OrderValue => T::StartFirst {} | T::StopFirst {} }
shape! { minicloud_compose::model::OverlapValue => T::Skip {} | T::Queue {} | T::Replace {} | _ }
shape! { minicloud_compose::model::PlacementModel => T { constraints: _, preferences: _, max_replicas_per_node: _ } }
shape! { minicloud_compose::model::PortModel => T { target: _, published: _, host_ip: _, protocol: _, mode: _ } }
shape! { minicloud_compose::model::PreferenceModel => T { spread: _ } }
shape! { minicloud_compose::model::ProtocolValue => T::Tcp {} | T::Udp {} }
shape! { minicloud_compose::model::Ratio => T { 0: _ } }
shape! { minicloud_compose::model::ResourceModel => T { cpus: _, memory: _ } }
shape! { minicloud_compose::model::RestartModel => T { condition: _, delay: _, max_attempts: _, window: _ } }
shape! { minicloud_compose::model::RestartValue => T::None {} | T::OnFailure {} | T::Any {} }
shape! {
    minicloud_compose::model::ServiceModel =>
    T { attach: _, build: _, command: _, configs: _, cpus: _, depends_on: _, deploy: _, develop: _, env_file: _,
    environment: _, expose: _, extra_hosts: _, healthcheck: _, tmpfs: _, hostname: _, image: _, label_file: _,
    labels: _, links: _, mem_limit: _, mem_reservation: _, network_mode: _, networks: _, ports: _, profiles: _,
    pull_policy: _, restart: _, scale: _, secrets: _, stop_grace_period: _, volumes: _, routes: _, weight: _,
    minicloud: _ }
}
shape! { minicloud_compose::model::Test => T::Shell { 0: _ } | T::List { 0: _ } }
shape! { minicloud_compose::model::TmpfsModel => T { size: _, .. } }
shape! {
    minicloud_compose::model::UpdateModel =>
    T { parallelism: _, delay: _, order: _, monitor: _, failure_action: _, max_failure_ratio: _ }
}
shape! {
    minicloud_compose::model::VolumeKind =>
    T::Volume {} | T::Bind {} | T::Tmpfs {} | T::Npipe {} | T::Cluster {} | T::Image {}
}
shape! { minicloud_compose::model::VolumeModel => T { name: _, driver: _, external: _, labels: _, minicloud: _ } }
shape! {
    minicloud_compose::model::VolumeMountModel =>
    T { kind: _, source: _, target: _, read_only: _, bind: _, volume: _, tmpfs: _ }
}
shape! { minicloud_compose::model::WatchModel => T { path: _, action: _, ignore: _, include: _, .. } }
shape! { minicloud_compose::model::Words => T { 0: _ } }
shape! {
    minicloud_core::access::AccessCommand =>
    T::CreateAuthority { 0: _ } | T::PutUser { 0: _ } | T::RemoveUser { 0: _ } | T::LogIn { secret_hash: _ }
    | T::Audit { entry: _, command: _ } | _
}
shape! {
    minicloud_core::access::AuditEntry =>
    T { index: _, at_ms: _, user: _, from: _, action: _, object: _, outcome: _, detail: _, .. }
}
shape! { minicloud_core::access::AuditOutcome => T::Allowed {} | T::Refused {} | _ }
shape! { minicloud_core::access::Grants => T { role: _, stacks: _, hosts: _, ports: _, .. } }
shape! { minicloud_core::access::PendingLogin => T { secret_hash: _, expires_at: _, .. } }
shape! {
    minicloud_core::access::User =>
    T { id: _, name: _, grants: _, expires_at: _, token: _, generation: _, logins: _, created_at: _, version: _, ..
    }
}
shape! { minicloud_core::access::UserAuthority => T { certificate: _, key: _, .. } }
shape! { minicloud_core::access::UserRole => T::Viewer {} | T::Deployer {} | T::Administrator {} | _ }
shape! {
    minicloud_core::automation::Automation =>
    T { autoscale: _, schedule: _, update_max_error_ppm: _, update_max_latency_ms: _, .. }
}
shape! {
    minicloud_core::automation::AutomationChange =>
    T { autoscale: _, autoscale_cpu_percent: _, schedule: _, timezone: _, overlap: _, time_limit_ms: _,
    catches_up: _, update_max_error_rate: _, update_max_latency_ms: _, .. }
}
shape! {
    minicloud_core::automation::AutomationCommand =>
    T::Size { service: _, replicas: _, decision: _ } | T::Judge { service: _, template_version: _, failure: _ }
    | T::Run { service: _ } | T::Pause { service: _, is_paused: _ } | T::Move { 0: _ } | T::Rebalance {
    is_automatic: _, delay_ms: _ } | T::ScheduleBackups { 0: _ } | T::BackedUp { version: _, outcome: _ } | _
}
shape! { minicloud_core::automation::Autoscale => T { min: _, max: _, cpu_percent: _, .. } }
shape! { minicloud_core::automation::BackupOutcome => T { last: _, problem: _, .. } }
shape! {
    minicloud_core::automation::BackupPlan =>
    T { url: _, schedule: _, retention_ms: _, volumes: _, all_volumes: _, .. }
}
shape! {
    minicloud_core::automation::Decision =>
    T::Resize { replicas: _, reason: _ } | T::Blocked { 0: _ } | T::Calm {} | _
}
shape! { minicloud_core::automation::Overlap => T::Skip {} | T::Queue {} | T::Replace {} | _ }
shape! { minicloud_core::automation::Rebalancing => T { is_automatic: _, delay_ms: _, .. } }
shape! {
    minicloud_core::automation::Run =>
    T { number: _, trigger: _, template_version: _, state: _, started_at: _, ended_at: _, task: _, exit_code: _, ..
    }
}
shape! { minicloud_core::automation::RunCause => T::Schedule {} | T::CatchUp {} | T::Manual {} | _ }
shape! {
    minicloud_core::automation::RunState =>
    T::Running {} | T::Complete {} | T::Failed {} | T::TimedOut {} | T::Replaced {} | T::Stopped {} | _
}
shape! {
    minicloud_core::automation::RunStep =>
    T::Expect { 0: _ } | T::Due { trigger: _, next_at: _ } | T::Skip { reason: _, next_at: _ } | T::Start {}
    | T::End { state: _, task: _, exit_code: _ } | _
}
shape! {
    minicloud_core::automation::Runs =>
    T { revision: _, is_paused: _, next_at: _, waiting: _, skipped: _, skip_reason: _, history: _, .. }
}
shape! { minicloud_core::automation::RunsChange => T { service: _, version: _, revision: _, step: _, .. } }
shape! {
    minicloud_core::automation::Sample =>
    T { running: _, is_starting: _, active: _, waiting: _, cores: _, waits_for: _, may_wait_for_others: _,
    are_nodes_busy: _, room: _, .. }
}
shape! { minicloud_core::automation::SavedBackup => T { url: _, at: _, bytes: _, .. } }
shape! {
    minicloud_core::automation::Schedule =>
    T { expression: _, timezone: _, overlap: _, time_limit_ms: _, skips_missed: _, .. }
}
shape! { minicloud_core::automation::ScheduledBackups => T { plan: _, access: _, version: _, outcome: _, .. } }
shape! { minicloud_core::automation::Sizing => T { at: _, reason: _, is_blocked: _, .. } }
shape! { minicloud_core::automation::Trigger => T { cause: _, due_at: _, .. } }
shape! { minicloud_core::certificate::Acme => T { settings: _, account: _, paused_until: _, refilled_at: _ } }
shape! { minicloud_core::certificate::AcmeAccount => T { url: _, key: _ } }
shape! { minicloud_core::certificate::AcmeChange => T { email: _, directory: _, roots: _ } }
shape! { minicloud_core::certificate::AcmeSettings => T { email: _, directory: _, roots: _ } }
shape! {
    minicloud_core::certificate::Cause =>
    T::Outage {} | T::RateLimit { 0: _ } | T::Refusal {} | T::Validation {}
}
shape! {
    minicloud_core::certificate::Certificate =>
    T { id: _, name: _, source: _, issued: _, order: _, challenge_kind: _, failure: _, version: _, renewal: _ }
}
shape! {
    minicloud_core::certificate::CertificateChange =>
    T::Put { 0: _ } | T::Remove { 0: _ } | T::Configure { 0: _ } | T::SetAccount { settings: _, replaces: _,
    account: _ }
}
shape! { minicloud_core::certificate::Challenge => T { token: _, key_authorization: _ } }
shape! { minicloud_core::certificate::ChallengeKind => T::Http {} | T::TlsAlpn {} }
shape! {
    minicloud_core::certificate::Failure =>
    T { reason: _, refusals: _, outages: _, retry_at: _, is_rate_limit: _ }
}
shape! {
    minicloud_core::certificate::Issued =>
    T { chain: _, key: _, hosts: _, origin: _, not_before: _, not_after: _, obtained_at: _ }
}
shape! { minicloud_core::certificate::Obstacle => T::Wildcard {} | T::AcmeOff {} | T::NoNode {} }
shape! { minicloud_core::certificate::Order => T { url: _, key: _, challenge: _ } }
shape! { minicloud_core::certificate::Renewal => T { at: _, window: _, check_at: _, outages: _, .. } }
shape! {
    minicloud_core::certificate::RenewalAnswer =>
    T::Window { start: _, end: _, retry_after: _ } | T::Outage {} | T::RateLimit { 0: _ } | T::Unavailable {} | _
}
shape! { minicloud_core::certificate::RenewalChecks => T { due: _, wake_at: _, .. } }
shape! { minicloud_core::certificate::Schedule => T { steps: _, wake_at: _ } }
shape! { minicloud_core::certificate::SealedKey => T { id: _, data: _, sealed_with: _ } }
shape! { minicloud_core::certificate::Source => T::Own {} | T::Acme {} | T::Local {} | T::Authority {} }
shape! {
    minicloud_core::certificate::Step =>
    T::Create { 0: _ } | T::Sign { 0: _ } | T::Order { 0: _ } | T::Remove { 0: _ }
}
shape! { minicloud_core::check::Violation => T { 0: _ } }
shape! { minicloud_core::command::Applied => T { index: _, node: _, skipped: _ } }
shape! {
    minicloud_core::command::Change =>
    T::SetSubnet { network: _, subnet: _ } | T::RemoveEgressNetwork {} | T::SetEndpoint { service: _, version: _,
    vips: _, ports: _ } | T::CreateTask { 0: _ } | T::SetAddresses { task: _, addresses: _ } | T::AssignTask {
    task: _, node: _ } | T::SetDesired { task: _, desired: _ } | T::SetObserved { task: _, status: _ }
    | T::SetWaiting { task: _, reason: _ } | T::RemoveTask { task: _ } | T::RemoveService { service: _ }
    | T::BindVolume { volume: _, node: _ } | T::CreateVolume { volume: _, spec: _ } | T::ChangeCopySet { 0: _ }
    | T::SetUpdate { service: _, version: _, update: _ } | T::UndoUpdate { service: _, version: _, message: _ }
    | T::ChangeRuns { 0: _ } | T::SetDestination { task: _, node: _ }
}
shape! {
    minicloud_core::command::Command =>
    T::CreateCluster { 0: _ } | T::RaiseClusterVersion { version: _ } | T::ForceNewCluster { manager: _, epoch: _ }
    | T::RestoreCluster { 0: _ } | T::RotateJoinSecret { role: _, secret_hash: _ } | T::UpdateEgress { 0: _ }
    | T::UpdateHttps { 0: _ } | T::UpdateRouteClients { 0: _ } | T::ChangeCertificate { 0: _ } | T::ChangeAccess {
    0: _ } | T::ChangeMonitoring { 0: _ } | T::SetUpgrade { 0: _ } | T::AddNode { hostname: _, role: _,
    availability: _, address: _ } | T::UpdateNode { node: _, change: _ } | T::DescribeNode { node: _, hostname: _,
    address: _, description: _ } | T::SetPublicAddresses { node: _, addresses: _ } | T::SetNodeStatus { nodes: _ }
    | T::RemoveNode { node: _, force: _ } | T::CreateNetwork { id: _, spec: _ } | T::RemoveNetwork { id: _ }
    | T::CreateVolume { id: _, spec: _ } | T::RemoveVolume { id: _ } | T::ForgetVolumes { node: _, volumes: _ }
    | T::ChangeCopies { 0: _ } | T::SetSealKey { fingerprint: _, replaces: _ } | T::CreateFile { id: _, spec: _ }
    | T::LabelFile { id: _, labels: _ } | T::RemoveFile { id: _ } | T::CreateService { id: _, spec: _ }
    | T::UpdateService { id: _, version: _, spec: _ } | T::RollbackService { id: _, version: _ }
    | T::ScaleServices { replicas: _ } | T::RemoveService { id: _ } | T::Automate { 0: _ } | T::ReportStatus {
    node: _, tasks: _ } | T::ApplyPlan { changes: _ }
}
shape! {
    minicloud_core::command::NewCluster =>
    T { id: _, ca_certificate: _, ca_key: _, worker_secret_hash: _, manager_secret_hash: _, address_pool: _,
    ingress_network: _, egress_network: _ }
}
shape! {
    minicloud_core::command::NewTask =>
    T { id: _, service: _, version: _, slot: _, template: _, desired: _, start_at: _, failures: _, restarts: _,
    restarts_since: _, lost_nodes: _ }
}
shape! { minicloud_core::command::NodeChange => T { availability: _, role: _, labels_add: _, labels_remove: _ } }
shape! {
    minicloud_core::command::Rejection =>
    T::NotFound { 0: _ } | T::Conflict { 0: _ } | T::Invalid { 0: _ } | T::Stale { 0: _ }
}
shape! { minicloud_core::command::Request => T { at: _, key: _, command: _ } }
shape! {
    minicloud_core::command::RestoredCluster =>
    T { hostname: _, availability: _, address: _, epoch: _, volumes: _, keep_workers: _ }
}
shape! { minicloud_core::copies::ContinuousBackup => T { url: _, retention_ms: _, access: _, .. } }
shape! { minicloud_core::copies::CopiesChange => T { copies: _, min_copies: _, spread: _, .. } }
shape! {
    minicloud_core::copies::CopiesCommand =>
    T::Configure { volume: _, change: _ } | T::SetDefaults { 0: _ } | T::Report { node: _, proposals: _ }
    | T::Recover { volume: _, version: _, node: _ } | T::Bind { volume: _, node: _ } | T::BeginFill { 0: _ }
    | T::FinishFill { 0: _ } | T::SetBackup { volume: _, backup: _ } | _
}
shape! {
    minicloud_core::copies::CopySet =>
    T { version: _, epoch: _, leader: _, in_sync: _, behind: _, discarded: _, required: _, successor: _,
    is_handing_over: _, was_released: _, was_copied: _, was_recovered: _, missed: _, .. }
}
shape! { minicloud_core::copies::CopySettings => T { copies: _, min_copies: _, spread: _, .. } }
shape! {
    minicloud_core::copies::CopyStep =>
    T::Admit { 0: _ } | T::Evict { 0: _ } | T::Invalidate { 0: _ } | T::Renew {} | T::Resign {} | T::Release {}
    | T::Miss { 0: _ } | T::Add { 0: _ } | T::Discard { 0: _ } | T::Promote { 0: _ } | T::MoveTo { 0: _ }
    | T::HandOver {} | T::Recover { 0: _ } | _
}
shape! { minicloud_core::copies::DiskFault => T::Full {} | T::Broken {} | _ }
shape! { minicloud_core::copies::Fill => T { volume: _, name: _, node: _, labels: _, copies: _, .. } }
shape! { minicloud_core::copies::Filled => T { volume: _, size_bytes: _, replaces: _, restarts_tasks: _, .. } }
shape! { minicloud_core::copies::Proposal => T { volume: _, version: _, step: _, .. } }
shape! { minicloud_core::copies::VolumeDefaults => T { copies: _, replace_after_ms: _, .. } }
shape! { minicloud_core::copies::VolumeDefaultsChange => T { copies: _, replace_after_ms: _, .. } }
shape! { minicloud_core::copies::protocol::CopyState => T { epoch: _, data: _, .. } }
shape! {
    minicloud_core::copies::protocol::Data =>
    T::Missing {} | T::Folder {} | T::Incomplete {} | T::Complete { committed: _, position: _ } | _
}
shape! { minicloud_core::copies::protocol::Greeting => T::Resume { 0: _ } | T::Repair {} | T::Wait {} | _ }
shape! { minicloud_core::copies::protocol::Origin => T { epoch: _, base: _, position: _, .. } }
shape! {
    minicloud_core::copies::protocol::Start =>
    T::Promote {} | T::Continue {} | T::Propose { 0: _ } | T::Wait {} | _
}
shape! {
    minicloud_core::egress::Scope =>
    T::Public {} | T::Loopback {} | T::LinkLocal {} | T::Private {} | T::Reserved {} | T::Node {}
}
shape! {
    minicloud_core::event::Event =>
    T { index: _, number: _, at_ms: _, subject: _, action: _, id: _, name: _, service: _, node: _, detail: _ }
}
shape! {
    minicloud_core::event::Subject =>
    T::Cluster {} | T::Node {} | T::Service {} | T::Task {} | T::Network {} | T::Volume {} | T::Secret {}
    | T::Config {} | T::Certificate {}
}
shape! { minicloud_core::http_table::HttpTarget => T { service: _, port: _, follows_http_port: _, protocol: _ } }
shape! { minicloud_core::http_table::PathRoute => T { path: _, targets: _ } }
shape! { minicloud_core::id::CertificateId => T { 0: _ } }
shape! { minicloud_core::id::ClusterId => T { 0: _ } }
shape! { minicloud_core::id::FileId => T { 0: _ } }
shape! { minicloud_core::id::Index => T { 0: _ } }
shape! { minicloud_core::id::NetworkId => T { 0: _ } }
shape! { minicloud_core::id::NodeId => T { 0: _ } }
shape! { minicloud_core::id::ParseIdError => T { 0: _ } }
shape! { minicloud_core::id::RequestKey => T { 0: _ } }
shape! { minicloud_core::id::ServiceId => T { 0: _ } }
shape! { minicloud_core::id::SessionId => T { 0: _ } }
shape! { minicloud_core::id::Slot => T::Replica { 0: _ } | T::Node { 0: _ } }
shape! { minicloud_core::id::TaskId => T { 0: _ } }
shape! { minicloud_core::id::UserId => T { 0: _ } }
shape! { minicloud_core::id::VolumeId => T { 0: _ } }
shape! {
    minicloud_core::image_sections::Sections<'static> =>
    T { code: _, files: _, is_reusable: _, is_single: _, .. }
}
shape! { minicloud_core::monitoring::Alert => T { kind: _, subject: _, name: _, .. } }
shape! {
    minicloud_core::monitoring::MonitoringChange =>
    T { otlp_endpoint: _, traces_per_second: _, access_log: _, dashboard_host: _, .. }
}
shape! {
    minicloud_core::monitoring::MonitoringCommand =>
    T::Configure { 0: _ } | T::SetWebhook { 0: _ } | T::SetAlerts { 0: _ } | T::OfferLogin { id: _, user: _,
    code_hash: _ } | T::LogIn { code_hash: _, token_hash: _ } | T::LogOut { 0: _ } | _
}
shape! {
    minicloud_core::monitoring::MonitoringSettings =>
    T { otlp_endpoint: _, traces_per_second: _, access_log: _, dashboard_host: _, .. }
}
shape! {
    minicloud_core::monitoring::Session =>
    T { id: _, user: _, secret_hash: _, is_logged_in: _, expires_at: _, .. }
}
shape! { minicloud_core::monitoring::Webhook => T { origin: _, url: _, alerts: _, .. } }
shape! {
    minicloud_core::pem::PemError =>
    T::Damaged { 0: _ } | T::Incomplete { 0: _ } | T::Unsupported { label: _, line: _ } | _
}
shape! { minicloud_core::plan::Move => T { task: _, from: _, to: _, .. } }
shape! { minicloud_core::plan::Plan => T { changes: _, report: _, wake_at: _ } }
shape! { minicloud_core::plan::Report => T { tasks: _, services: _, networks: _ } }
shape! { minicloud_core::spec::Availability => T::Active {} | T::Pause {} | T::Drain {} }
shape! { minicloud_core::spec::Bucket => T { spec: _, password: _ } }
shape! { minicloud_core::spec::BucketSpec => T { name: _, server: _, password_secret: _, prefix: _ } }
shape! { minicloud_core::spec::Constraint => T { key: _, equal: _, value: _ } }
shape! {
    minicloud_core::spec::ConstraintKey =>
    T::NodeId {} | T::Hostname {} | T::Role {} | T::Os {} | T::Arch {} | T::Label { 0: _ }
}
shape! { minicloud_core::spec::Digest => T { 0: _ } }
shape! { minicloud_core::spec::DiskProblem => T::Hanging {} | T::Failed {} | _ }
shape! { minicloud_core::spec::Egress => T { rules: _, authorities: _ } }
shape! { minicloud_core::spec::EgressChange => T { rules: _, authorities_clear: _, authorities_add: _ } }
shape! {
    minicloud_core::spec::EgressRule =>
    T::None {} | T::Default {} | T::Public {} | T::Name { pattern: _, port: _ } | T::Range { range: _, port: _ }
}
shape! { minicloud_core::spec::EndpointMode => T::Vip {} | T::Dnsrr {} }
shape! { minicloud_core::spec::FailureAction => T::Pause {} | T::Continue {} | T::Rollback {} }
shape! { minicloud_core::spec::FileKind => T::Secret {} | T::Config {} }
shape! { minicloud_core::spec::FileReference => T { id: _, name: _, target: _, mode: _ } }
shape! { minicloud_core::spec::FileSpec => T { kind: _, name: _, labels: _, data: _, size_bytes: _, sealed_with: _ } }
shape! {
    minicloud_core::spec::HealthCheck =>
    T { probe: _, interval_ms: _, timeout_ms: _, retries: _, start_period_ms: _ }
}
shape! { minicloud_core::spec::HealthProbe => T::Http { path: _, port: _ } | T::Tcp { port: _ } }
shape! { minicloud_core::spec::HttpRoute => T { host: _, path: _, port: _, protocol: _, rules: _ } }
shape! { minicloud_core::spec::HttpVersion => T::Http1 {} | T::Http2 {} }
shape! { minicloud_core::spec::HttpsChange => T { http_port: _, https_port: _, nodes: _ } }
shape! { minicloud_core::spec::HttpsSettings => T { ports: _, nodes: _, clients: _ } }
shape! { minicloud_core::spec::Image => T { name: _, digest: _ } }
shape! { minicloud_core::spec::Instances => T::Auto {} | T::AtMost { 0: _ } | _ }
shape! { minicloud_core::spec::Mount => T { kind: _, source: _, target: _, read_only: _, size_bytes: _, copies: _ } }
shape! { minicloud_core::spec::MountKind => T::Volume {} | T::Bind {} }
shape! { minicloud_core::spec::NetworkAttachment => T { network: _, aliases: _ } }
shape! { minicloud_core::spec::NetworkSpec => T { name: _, labels: _, subnet: _, internal: _, attachable: _ } }
shape! {
    minicloud_core::spec::NodeDescription =>
    T { version: _, os: _, arch: _, memory_bytes: _, cpu_millis: _, tasks_max: _, ingress: _, disk_problem: _ }
}
shape! { minicloud_core::spec::NodeStatus => T::Unknown {} | T::Ready {} | T::Down {} }
shape! {
    minicloud_core::spec::ParseBucketError =>
    T::Name {} | T::Url {} | T::Option {} | T::Password {} | T::UserWithoutPassword {} | T::TooLong {}
}
shape! { minicloud_core::spec::ParsePlaceholderError => T::Unknown { 0: _ } | T::Open { 0: _ } }
shape! {
    minicloud_core::spec::Placeholder =>
    T::ServiceName {} | T::ServiceId {} | T::ServiceLabel { 0: _ } | T::NodeId {} | T::NodeHostname {}
    | T::TaskId {} | T::TaskName {} | T::TaskSlot {} | T::Text { 0: _ }
}
shape! { minicloud_core::spec::Placement => T { replicas_max_per_node: _, preferences: _ } }
shape! { minicloud_core::spec::PlacementPreference => T { label: _ } }
shape! { minicloud_core::spec::Protocol => T::Tcp {} | T::Udp {} }
shape! { minicloud_core::spec::PublishMode => T::Ingress {} | T::Host {} }
shape! { minicloud_core::spec::PublishedPort => T { published: _, target: _, protocol: _, mode: _, address: _ } }
shape! { minicloud_core::spec::RedisUrl => T { tls: _, user: _, host: _, port: _, database: _ } }
shape! {
    minicloud_core::spec::Resources =>
    T { limit_memory_bytes: _, limit_cpu_millis: _, reserve_memory_bytes: _, reserve_cpu_millis: _ }
}
shape! { minicloud_core::spec::RestartCondition => T::None {} | T::OnFailure {} | T::Any {} }
shape! { minicloud_core::spec::RestartPolicy => T { condition: _, delay_ms: _, max_attempts: _, window_ms: _ } }
shape! { minicloud_core::spec::Role => T::Manager {} | T::Worker {} }
shape! { minicloud_core::spec::RouteClients => T { trusted_proxies: _, proxy_protocol: _, rate_limit: _, .. } }
shape! { minicloud_core::spec::RouteClientsChange => T { trusted_proxies: _, proxy_protocol: _, rate_limit: _, .. } }
shape! { minicloud_core::spec::RoutePorts => T { http: _, https: _ } }
shape! { minicloud_core::spec::RouteRules => T { redirect: _, allow: _, users: _, .. } }
shape! { minicloud_core::spec::RouteUser => T { name: _, hash: _, .. } }
shape! {
    minicloud_core::spec::ServiceChange =>
    T { hostname: _, limit_memory_bytes: _, limit_cpu_millis: _, reserve_memory_bytes: _, reserve_cpu_millis: _,
    concurrency: _, request_timeout_ms: _, http_port: _, replicas_max_per_node: _, stop_grace_ms: _, health: _,
    egress: _, restart: _, update: _, rollback: _, settings: _, .. }
}
shape! {
    minicloud_core::spec::ServiceMode =>
    T::Replicated { replicas: _ } | T::Global {} | T::ReplicatedJob { total: _, max_concurrent: _ }
    | T::GlobalJob {}
}
shape! {
    minicloud_core::spec::ServiceSpec =>
    T { name: _, labels: _, mode: _, task: _, networks: _, endpoint_mode: _, ports: _, routes: _, weight: _,
    update: _, rollback: _, automation: _ }
}
shape! {
    minicloud_core::spec::TaskTemplate =>
    T { image: _, args: _, env: _, hostname: _, mounts: _, secrets: _, configs: _, keyvalue: _, http_port: _,
    concurrency: _, request_timeout_ms: _, resources: _, restart: _, constraints: _, placement: _, health: _,
    stop_grace_ms: _, egress: _, force_update: _, console: _, settings: _ }
}
shape! {
    minicloud_core::spec::UpdateConfig =>
    T { parallelism: _, delay_ms: _, order: _, monitor_ms: _, failure_action: _, max_failure_permille: _ }
}
shape! { minicloud_core::spec::UpdateOrder => T::StartFirst {} | T::StopFirst {} }
shape! {
    minicloud_core::spec::UpdateProgress =>
    T { state: _, started_at: _, started: _, completed_at: _, message: _ }
}
shape! {
    minicloud_core::spec::UpdateState =>
    T::Updating {} | T::Paused {} | T::Completed {} | T::RollbackStarted {} | T::RollbackPaused {}
    | T::RollbackCompleted {}
}
shape! { minicloud_core::spec::VolumeSpec => T { name: _, labels: _, node: _ } }
shape! { minicloud_core::spec::settings::ChangeError => T::Invalid { 0: _ } | T::NotFound { 0: _ } | _ }
shape! {
    minicloud_core::spec::settings::SettingsChange =>
    T { hosts_add: _, hosts_rm: _, tmpfs_add: _, idle_timeout_ms: _, instances: _, automation: _, .. }
}
shape! { minicloud_core::spec::settings::Shown => T::Text { 0: _ } | T::List { 0: _ } | _ }
shape! {
    minicloud_core::spec::settings::TaskSettings =>
    T { hosts: _, tmpfs: _, idle_timeout_ms: _, instances: _, .. }
}
shape! { minicloud_core::state::Answer => T { key: _, index: _, outcome: _ } }
shape! {
    minicloud_core::state::Cluster =>
    T { settings: _, created_at: _, epoch: _, seal_key: _, version: _, cluster_version: _, egress: _, https: _,
    acme: _, volume_defaults: _, user_authority: _, upgrade: _, monitoring: _, webhook: _, rebalancing: _,
    backups: _ }
}
shape! {
    minicloud_core::state::ClusterState =>
    T { index: _, cluster: _, nodes: _, services: _, tasks: _, templates: _, networks: _, volumes: _, files: _,
    certificates: _, answers: _, users: _, .. }
}
shape! { minicloud_core::state::File => T { id: _, spec: _, created_at: _, updated_at: _, version: _ } }
shape! { minicloud_core::state::Mistake => T { setting: _, entry: _, message: _, .. } }
shape! { minicloud_core::state::Network => T { id: _, spec: _, subnet: _, cursor: _, created_at: _, version: _ } }
shape! {
    minicloud_core::state::Node =>
    T { id: _, hostname: _, role: _, availability: _, status: _, status_at: _, address: _, labels: _,
    description: _, public_addresses: _, created_at: _, version: _, role_version: _ }
}
shape! { minicloud_core::state::ProvenVersion => T { spec: _, template_version: _ } }
shape! {
    minicloud_core::state::Row =>
    T::Cluster { 0: _ } | T::Node { 0: _ } | T::Service { 0: _ } | T::Task { 0: _ } | T::Network { 0: _ }
    | T::Volume { 0: _ } | T::Answer { 0: _ } | T::File { 0: _ } | T::Template { 0: _ } | T::Certificate { 0: _ }
    | T::User { 0: _ } | T::Audit { 0: _ } | T::Session { 0: _ }
}
shape! {
    minicloud_core::state::RowKey =>
    T::Cluster {} | T::Node { 0: _ } | T::Service { 0: _ } | T::Task { 0: _ } | T::Network { 0: _ } | T::Volume {
    0: _ } | T::Answer { 0: _ } | T::File { 0: _ } | T::Template { 0: _, 1: _ } | T::Certificate { 0: _ }
    | T::User { 0: _ } | T::Audit { 0: _, 1: _ } | T::Session { 0: _ }
}
shape! {
    minicloud_core::state::Service =>
    T { id: _, spec: _, previous_spec: _, template_version: _, previous_template_version: _, proven: _, vips: _,
    ports: _, routed_since: _, allocated: _, update: _, approved: _, sizing: _, runs: _, removing: _, created_at: _,
    updated_at: _, version: _ }
}
shape! {
    minicloud_core::state::Setting =>
    T::Name {} | T::Labels {} | T::Replicas {} | T::ReplicasPerNode {} | T::Preferences {} | T::Networks {}
    | T::Ports {} | T::Routes {} | T::Weight {} | T::Update {} | T::Rollback {} | T::UpdateDelay {}
    | T::RollbackDelay {} | T::UpdateMonitor {} | T::RollbackMonitor {} | T::RollbackFailureAction {} | T::Args {}
    | T::Env {} | T::Hostname {} | T::Mounts {} | T::Secrets {} | T::Configs {} | T::Buckets {} | T::EgressRules {}
    | T::EgressAuthorities {} | T::HealthProbe {} | T::HealthInterval {} | T::HealthTimeout {}
    | T::HealthStartPeriod {} | T::HealthRetries {} | T::HttpPort {} | T::Concurrency {} | T::RequestTimeout {}
    | T::MemoryLimit {} | T::StopGrace {} | T::RestartDelay {} | T::Subnet {} | T::Content {} | T::IdleTimeout {}
    | T::Autoscale {} | T::AutoscaleCpu {} | T::Schedule {} | T::UpdateLimits {} | _
}
shape! { minicloud_core::state::SharedTemplate => T { service: _, version: _, template: _ } }
shape! {
    minicloud_core::state::Task =>
    T { id: _, service: _, slot: _, own_template: _, template_version: _, node: _, desired: _, status: _,
    addresses: _, start_at: _, failures: _, restarts: _, restarts_since: _, lost_nodes: _, running_at: _,
    ended_at: _, ended_unasked: _, destination: _, stayed: _, created_at: _, created: _, desired_at: _, version: _ }
}
shape! {
    minicloud_core::state::Volume =>
    T { id: _, spec: _, node: _, created_at: _, version: _, removing: _, size_bytes: _, copies: _, copy_set: _,
    is_filling: _, backup: _ }
}
shape! {
    minicloud_core::task::Exit =>
    T::Completed {} | T::Failed { code: _ } | T::Trapped { message: _, backtrace: _ } | T::Stopped {}
}
shape! { minicloud_core::task::Health => T::Starting {} | T::Healthy {} | T::Unhealthy {} }
shape! { minicloud_core::task::HostMount => T { host: _, guest: _, read_only: _, size_bytes: _ } }
shape! { minicloud_core::task::LogStream => T::Stdout {} | T::Stderr {} }
shape! {
    minicloud_core::task::Step =>
    T::Accept {} | T::Prepare {} | T::Start {} | T::StartAt { 0: _ } | T::Stop {} | T::Report { 0: _ } | T::Keep {}
    | T::Forget {}
}
shape! {
    minicloud_core::task::TaskState =>
    T::New {} | T::Pending {} | T::Assigned {} | T::Accepted {} | T::Preparing {} | T::Ready {} | T::Starting {}
    | T::Running {} | T::Complete {} | T::Shutdown {} | T::Failed {} | T::Rejected {} | T::Remove {}
    | T::Orphaned {}
}
shape! {
    minicloud_core::task::TaskStatus =>
    T { state: _, at: _, message: _, exit_code: _, backtrace: _, health: _ }
}
shape! {
    minicloud_core::task::TaskUsage =>
    T { memory_bytes: _, cpu_us: _, requests: _, active: _, queued: _, concurrency: _, saturated_us: _,
    uptime_us: _, connections: _, received_bytes: _, sent_bytes: _, egress_received_bytes: _, egress_sent_bytes: _,
    is_sleeping: _, instances: _ }
}
shape! { minicloud_core::time::LeaderClock => T { now: _, leading_for: _ } }
shape! { minicloud_core::time::Timestamp => T { 0: _ } }
shape! { minicloud_core::upgrade::Action => T::Wait { 0: _ } | T::Order { 0: _, 1: _ } | T::Set { 0: _ } | _ }
shape! {
    minicloud_core::upgrade::Order =>
    T::Fetch {} | T::Try {} | T::Pass {} | T::Revert {} | T::Keep {} | T::Discard {} | _
}
shape! {
    minicloud_core::upgrade::Phase =>
    T::Distributing {} | T::Advancing {} | T::Finishing {} | T::Done {} | T::Returning {} | T::Failed {} | _
}
shape! {
    minicloud_core::upgrade::ProgramStatus =>
    T { has_program: _, runs_program: _, version: _, has_passed: _, is_healthy: _, failure: _, .. }
}
shape! { minicloud_core::upgrade::Step => T { node: _, restores: _, restarts: _, .. } }
shape! {
    minicloud_core::upgrade::Upgrade =>
    T { id: _, program: _, version: _, source: _, phase: _, step: _, passed: _, failure: _, changed_at: _,
    revision: _, .. }
}
shape! { minicloud_core::version::ClusterVersion => T { major: _, minor: _ } }
shape! {
    minicloud_core::view::AssignedTask =>
    T { id: _, service: _, service_name: _, slot: _, hostname: _, template: _, desired: _, start_at_ms: _,
    start_in_ms: _, addresses: _, volumes: _, volume_sizes: _, host_ports: _, version: _ }
}
shape! { minicloud_core::view::Backend => T { task: _, slot: _, node: _, addresses: _, old_http_port: _ } }
shape! { minicloud_core::view::HeldVolume => T { id: _, size_bytes: _, set: _, backup: _, .. } }
shape! { minicloud_core::view::HttpsView => T { ports: _, authority: _, certificates: _, challenges: _, clients: _ } }
shape! {
    minicloud_core::view::NetworkRoute =>
    T { id: _, name: _, subnet: _, internal: _, attachable: _, ingress: _, egress: _ }
}
shape! {
    minicloud_core::view::NodeEndpoint =>
    T { id: _, hostname: _, role: _, address: _, live: _, task_addresses: _, public_addresses: _, answers_routes: _,
    is_drained: _ }
}
shape! { minicloud_core::view::NodeView => T { index: _, tasks: _, routes: _, nodes: _, volumes: _ } }
shape! {
    minicloud_core::view::Routes =>
    T { index: _, networks: _, services: _, egress: _, https: _, monitoring: _ }
}
shape! { minicloud_core::view::ServedRoute => T { route: _, port: _, weight: _, since: _ } }
shape! {
    minicloud_core::view::ServiceRoute =>
    T { id: _, name: _, endpoint_mode: _, vips: _, aliases: _, ports: _, backends: _, expects_tasks: _,
    http_routes: _ }
}
shape! {
    minicloud_core::view::ViewDelta =>
    T { from: _, to: _, tasks_put: _, tasks_dropped: _, networks_put: _, networks_dropped: _, services_put: _,
    services_dropped: _, nodes_put: _, nodes_dropped: _, egress: _, https: _, volumes_put: _, volumes_dropped: _,
    monitoring: _ }
}
shape! { minicloud_core::view::ViewMismatch => T { have: _, from: _ } }
shape! { minicloud_daemon::DaemonRequest => T { data_dir: _, start: _, reopen: _, .. } }
shape! { minicloud_engine::CompilerCommand => T { program: _, args: _ } }
shape! { minicloud_engine::ComponentKind => T::Http { 0: _ } | T::Command { 0: _ } }
shape! { minicloud_engine::ComponentSource => T::Bytes { 0: _ } | T::File { 0: _ } }
shape! { minicloud_engine::Console => T { input: _, output: _ } }
shape! {
    minicloud_engine::EngineError =>
    T::NotAComponent { reason: _ } | T::CoreModule {} | T::UnknownImports { names: _, imports: _ }
    | T::Incompatible { reason: _ } | T::NothingToRun {} | T::WrongDigest { expected: _, found: _ } | T::TooLarge {
    bytes: _, limit: _ } | T::TooComplex { reason: _ } | T::Compiler { reason: _ } | T::Unreadable { path: _,
    reason: _ } | T::Volume { guest: _, host: _, reason: _ } | T::Listen { port: _, error: _ } | T::StartFailed {
    message: _, backtrace: _ } | T::StartTimeout { seconds: _ } | T::Full { reason: _ } | T::Cache { path: _,
    reason: _ } | T::Setup { reason: _ } | T::Closed {}
}
shape! {
    minicloud_engine::EngineOptions =>
    T { cache_dir: _, memory_bytes: _, guest_threads: _, background_niceness: _, descriptors_max: _, compiler: _ }
}
shape! { minicloud_engine::EngineStats => T { compiled: _, from_cache: _ } }
shape! { minicloud_engine::GuestBucket => T { spec: _, password: _ } }
shape! { minicloud_engine::GuestFile => T { kind: _, path: _, content: _ } }
shape! { minicloud_engine::GuestFileKind => T::Secret {} | T::Config {} }
shape! {
    minicloud_engine::RunSpec =>
    T { task: _, service: _, slot: _, node: _, hostname: _, args: _, env: _, memory_bytes: _, cpu_millis: _,
    http_port: _, concurrency: _, request_timeout: _, settings: _, mounts: _, recorders: _, scratch: _, files: _,
    buckets: _, log: _, console: _ }
}
shape! { minicloud_engine::WasiVersion => T::P2 {} | T::P3 {} }
shape! { minicloud_heap::CountingAllocator => T {} }
shape! {
    minicloud_mount::Effect<'static> =>
    T::Wrote { file: _, offset: _, bytes: _ } | T::WroteUnknown { file: _, offset: _, count: _ } | T::Changed { 0: _
    } | T::Touched { 0: _ } | T::Opened { at: _, file: _ } | T::Created { 0: _ } | T::Linked { 0: _ } | T::Renamed {
    from: _, to: _ } | T::Removed { 0: _ } | _
}
shape! { minicloud_mount::Need => T::Nothing {} | T::Entry {} | _ }
shape! { minicloud_mount::NoRoom => T::Full {} | T::Unmeasurable { 0: _ } | _ }
shape! { minicloud_net::Connection => T { reader: _, writer: _, local: _, remote: _ } }
shape! { minicloud_net::Datagram => T { payload: _, source: _ } }
shape! { minicloud_net::DatagramHeader => T { network: _, source: _, destination: _, task: _, passage: _ } }
shape! { minicloud_net::Family => T::V4 {} | T::V6 {} }
shape! { minicloud_net::Lease => T { task: _, node: _, .. } }
shape! {
    minicloud_net::NetError =>
    T::Refused {} | T::TimedOut {} | T::Unreachable {} | T::Denied {} | T::Reset {} | T::Aborted {} | T::Broken {}
    | T::AddressInUse {} | T::AddressNotBindable {} | T::InvalidState {} | T::InvalidArgument {}
    | T::NameNotFound {} | T::ResolverFailed {} | T::NotConnected {} | T::WouldBlock {} | T::DatagramTooLarge {}
    | T::TooManySockets {}
}
shape! { minicloud_net::NoUplink => T {} }
shape! { minicloud_net::Passage => T::Within {} | T::Inward { 0: _ } | T::Outward { 0: _ } | T::Refusal {} }
shape! { minicloud_net::RouteEntry => T::Http {} | T::Tls {} | T::Direct {} }
shape! { minicloud_net::RouteTable => T { http: _, client_epoch: _, .. } }
shape! {
    minicloud_net::StreamHeader =>
    T { network: _, source: _, destination: _, task: _, capacity_bytes: _, first_bytes: _, routed: _ }
}
shape! {
    minicloud_net::TcpOptions =>
    T { keep_alive: _, keep_alive_idle_ns: _, keep_alive_interval_ns: _, keep_alive_count: _, hop_limit: _,
    receive_buffer_bytes: _, send_buffer_bytes: _ }
}
shape! { minicloud_net::UdpClient => T { address: _, local_ip: _ } }
shape! { minicloud_net::UdpOptions => T { hop_limit: _, receive_buffer_bytes: _, send_buffer_bytes: _ } }
shape! { minicloud_net::UdpPortId => T { 0: _ } }
shape! { minicloud_net::UdpTarget => T::Service { service: _, port: _ } | T::Task { task: _, port: _ } }
shape! {
    minicloud_net::Usage =>
    T { connections: _, received_bytes: _, sent_bytes: _, egress_received_bytes: _, egress_sent_bytes: _ }
}
shape! { minicloud_net::monitor::Counts => T { duration_us: _, queued_us: _, errors: _, buckets: _, .. } }
shape! { minicloud_net::monitor::Entrance => T::Network {} | T::Route {} | T::PublishedPort {} | T::Private {} | _ }
shape! {
    minicloud_net::monitor::Flow =>
    T::Served { 0: _ } | T::Published { 0: _ } | T::Call { from: _, to: _ } | T::Route { 0: _ } | T::Refused { 0: _
    } | _
}
shape! {
    minicloud_net::monitor::Interest =>
    T::Service { id: _, per_second: _ } | T::Routes {} | T::Spans { traces_per_second: _ } | _
}
shape! {
    minicloud_net::monitor::Point =>
    T { side: _, service: _, task: _, client: _, is_outside: _, parent: _, .. }
}
shape! {
    minicloud_net::monitor::RequestRecord =>
    T { side: _, service: _, task: _, client: _, method: _, host: _, path: _, status: _, began_us: _,
    duration_us: _, span: _, .. }
}
shape! { minicloud_net::monitor::Side => T::Task {} | T::TaskOfRoute {} | T::Route {} | T::Caller {} | _ }
shape! { minicloud_net::monitor::Span => T { trace: _, id: _, parent: _, .. } }
shape! { minicloud_node::addresses::InterfaceAddress => T { interface: _, network: _, is_short_lived: _, .. } }
shape! {
    minicloud_node::api::NodeApi =>
    T { cluster: _, clock: _, random: _, peers: _, seal_keys: _, images: _, executor: _, logs: _, consoles: _,
    volumes: _, switch: _, session: _, facts: _, hostname: _, addresses: _, dns: _, data_dir: _, stop: _ }
}
shape! { minicloud_node::api::usage::LocalFacts => T { running: _, ingress: _, certificates: _, started: _ } }
shape! {
    minicloud_node::api::usage::Query =>
    T::Usage { tasks: _ } | T::Ports {} | T::Stats { tasks: _ } | T::Routes { hosts: _ }
}
shape! {
    minicloud_node::api::usage::QueryAnswer =>
    T::Usage { 0: _ } | T::Ports { 0: _ } | T::Routes { status: _, has_certificates: _ } | T::Stats { node: _,
    tasks: _ }
}
shape! { minicloud_node::api::usage::QueryService => T { 0: _ } }
shape! {
    minicloud_node::backup::Contents =>
    T { summary: _, state: _, seal_key: _, image_names: _, components: _, volumes: _ }
}
shape! { minicloud_node::backup::Part => T::State {} | T::SealKey {} | T::Images {} | T::Volume { 0: _ } }
shape! { minicloud_node::backup::VolumeData => T::ThisNode { 0: _ } | T::OtherNode { 0: _, 1: _ } }
shape! { minicloud_node::buckets::Restored => T { staged: _, at: _, size_bytes: _, .. } }
shape! {
    minicloud_node::consensus::bootstrap::ClusterOptions =>
    T { hostname: _, availability: _, address: _, address_pool: _ }
}
shape! { minicloud_node::consensus::cluster::ClusterError => T::Store { 0: _ } | T::Raft { 0: _ } }
shape! { minicloud_node::consensus::cluster::Leadership => T { leader: _, leading: _, term: _ } }
shape! {
    minicloud_node::consensus::cluster::ManagerStatus =>
    T { node: _, address: _, leader: _, voter: _, reachable: _ }
}
shape! {
    minicloud_node::consensus::cluster::ProposeError =>
    T::Rejected { 0: _ } | T::Unavailable { 0: _ } | T::Unknown { 0: _ }
}
shape! { minicloud_node::consensus::events::Begin => T::Now {} | T::Time { 0: _ } | T::Index { 0: _ } }
shape! { minicloud_node::consensus::events::Read => T::Event { 0: _ } | T::Missed { 0: _ } }
shape! { minicloud_node::consensus::raft::Ballot => T { term: _, voter: _, candidate: _, last_log_id: _ } }
shape! { minicloud_node::consensus::raft::Member => T { address: _ } }
shape! { minicloud_node::consensus::raft::Proposal => T { 0: _ } }
shape! { minicloud_node::consensus::raft::Reply => T { 0: _ } }
shape! {
    minicloud_node::consensus::raft::StoreError =>
    T::InUse { 0: _ } | T::Damaged { path: _, reason: _ } | T::Version { path: _, found: _, expected: _ } | T::Io {
    path: _, error: _ }
}
shape! {
    minicloud_node::consensus::raft::Tuning =>
    T { election_timeout: _, snapshot_entries: _, log_entries_kept: _, append_entries_max: _ }
}
shape! { minicloud_node::consensus::raft::TypeConfig => T {  } }
shape! { minicloud_node::consensus::raft::machine::SnapshotState => T { 0: _ } }
shape! { minicloud_node::consensus::raft::promise::Promise => T { vote: _, confirmed: _ } }
shape! { minicloud_node::consensus::token::Token => T { authority: _, secret: _ } }
shape! { minicloud_node::consensus::token::TokenError => T::Prefix {} | T::Version { 0: _ } | T::Shape {} }
shape! { minicloud_node::disk::FileError => T::Damaged { path: _, reason: _ } | T::Io { path: _, error: _ } }
shape! { minicloud_node::disk::room::Room => T::None {} | T::Little {} | T::Enough {} }
shape! { minicloud_node::env::Env => T { clock: _, random: _, disk: _ } }
shape! {
    minicloud_node::manager::certificates::CertificateStore =>
    T { cluster: _, peers: _, keys: _, clock: _, random: _ }
}
shape! { minicloud_node::manager::certificates::chain::Chain => T { hosts: _, not_before: _, warning: _, .. } }
shape! {
    minicloud_node::manager::certificates::chain::ChainError =>
    T::Certificate {} | T::Key {} | T::Mismatch {} | T::Expired { 0: _ } | T::Usage {}
}
shape! { minicloud_node::manager::certificates::delivery::CertificateService => T { cluster: _, peers: _, keys: _ } }
shape! { minicloud_node::manager::certificates::delivery::Delivery => T { added: _, dropped: _ } }
shape! { minicloud_node::manager::certificates::delivery::Entry => T { source: _, issued: _, .. } }
shape! { minicloud_node::manager::certificates::delivery::Request => T { index: _, known: _ } }
shape! { minicloud_node::manager::dispatcher::DispatcherOptions => T { replicated: _, liveness: _, clock: _ } }
shape! { minicloud_node::manager::files::Denied => T::Refused { 0: _ } | T::Later { 0: _ } }
shape! { minicloud_node::manager::files::FileHandler => T { cluster: _, peers: _, keys: _ } }
shape! { minicloud_node::manager::files::FileRequest => T { task: _, files: _, index: _ } }
shape! { minicloud_node::manager::files::FileService => T { 0: _ } }
shape! {
    minicloud_node::manager::join::JoinError =>
    T::Refused { 0: _ } | T::Unreachable { 0: _ } | T::Identity { 0: _ }
}
shape! { minicloud_node::manager::join::Joined => T { identity: _, epoch: _, address: _, managers: _, seal_key: _ } }
shape! {
    minicloud_node::manager::join::Joining =>
    T { token: _, managers: _, hostname: _, availability: _, listen: _, advertise: _ }
}
shape! { minicloud_node::manager::join::Renewed => T { identity: _, seal_key: _ } }
shape! { minicloud_node::manager::leader::LeaderOptions => T { replicated: _, liveness: _, clock: _, random: _ } }
shape! { minicloud_node::manager::liveness::Assessment => T { changes: _, next_check_at: _ } }
shape! { minicloud_node::manager::seal::SealError => T::Damaged {} | T::Version { 0: _ } }
shape! {
    minicloud_node::manager::seal::SealKeyError =>
    T::Lost {} | T::TooFew { kept: _, managers: _ } | T::Disk { 0: _ } | T::Propose { 0: _ }
}
shape! { minicloud_node::manager::seal::SealKeyService => T { keys: _, cluster: _ } }
shape! {
    minicloud_node::network::certificates::Loaded =>
    T { key: _, hosts: _, source: _, obtained_at: _, not_after: _ }
}
shape! { minicloud_node::network::https::Arrival => T { stream: _, client: _, entry: _, revoked: _, port_closed: _ } }
shape! { minicloud_node::network::https::Server => T { runtime: _, .. } }
shape! { minicloud_node::network::https::TaskClients => T { https: _, peers: _, view: _ } }
shape! {
    minicloud_node::network::ingress::IngressOptions =>
    T { address: _, port_offset: _, switch: _, https: _, view: _ }
}
shape! {
    minicloud_node::network::ingress::RouteStatus =>
    T { index: _, https_port: _, has_https_fallback: _, fallback: _, errors: _ }
}
shape! { minicloud_node::network::ingress::UnboundPort => T { service: _, task: _, listen: _, error: _ } }
shape! { minicloud_node::network::overlay::LargeDatagrams => T { 0: _ } }
shape! { minicloud_node::node::Addresses => T { listen: _, advertise: _, ingress: _, dns: _, port_offset: _ } }
shape! { minicloud_node::node::DnsListen => T::Off {} | T::At { 0: _ } | T::IfFree { 0: _ } }
shape! { minicloud_node::node::MetricsListen => T::Loopback {} | T::At { 0: _ } | T::Off {} | _ }
shape! { minicloud_node::node::NodeOptions => T { data_dir: _, executor: _, bundled: _, has_space: _ } }
shape! {
    minicloud_node::node::Reopen =>
    T { addresses: _, is_advertise_chosen: _, manager: _, forget_refusal: _, metrics: _, .. }
}
shape! { minicloud_node::node::Settings => T { addresses: _, copy_of: _, .. } }
shape! {
    minicloud_node::node::Start =>
    T::CreateCluster { addresses: _, availability: _, address_pool: _, hostname: _ } | T::Join { addresses: _,
    availability: _, manager: _, token: _, hostname: _ } | T::Open {}
}
shape! { minicloud_node::node::control::Stop => T { serving: _, tasks: _ } }
shape! {
    minicloud_node::node::data_dir::DataDirError =>
    T::InUse { path: _, pid: _ } | T::Empty { 0: _ } | T::Occupied { path: _, node: _ } | T::Version { path: _,
    found: _ } | T::File { 0: _ }
}
shape! {
    minicloud_node::node::data_dir::NodeFile =>
    T { version: _, node: _, role: _, cluster: _, epoch: _, listen: _, advertise: _, managers: _, contacts: _,
    promise: _ }
}
shape! {
    minicloud_node::node::member::Member =>
    T { env: _, dir: _, file: _, transport: _, peers: _, cluster: _, seal_keys: _, .. }
}
shape! {
    minicloud_node::node::member::MemberError =>
    T::DataDir { 0: _ } | T::File { 0: _ } | T::Listen { address: _, error: _ } | T::Identity { 0: _ }
    | T::NotAManager {} | T::Store { 0: _ } | T::Join { 0: _ } | T::Cluster { 0: _ }
}
shape! {
    minicloud_node::node::restore::RestoreOptions =>
    T { addresses: _, availability: _, hostname: _, keep_workers: _ }
}
shape! {
    minicloud_node::testing::Behaviour =>
    T { start_delay: _, start_error: _, exit: _, drain: _, deaf: _, port: _ }
}
shape! { minicloud_node::testing::NoLogs => T {} }
shape! { minicloud_node::transport::Certified => T { node: _, role: _, issued: _, expired: _ } }
shape! {
    minicloud_node::transport::CloseCode =>
    T::Shutdown {} | T::CertificateRequired {} | T::WrongCluster {} | T::WrongEpoch {} | T::Protocol {}
    | T::NotAMember {} | T::Garbage {}
}
shape! { minicloud_node::transport::Lane => T::Control {} | T::Data {} }
shape! {
    minicloud_node::transport::LinkError =>
    T::Unreachable { address: _, reason: _ } | T::Refused { code: _, reason: _ } | T::Lost { 0: _ }
}
shape! { minicloud_node::transport::LinkPurpose => T::Control {} | T::Bulk {} | T::Connections { 0: _ } }
shape! { minicloud_node::transport::Peer => T { node: _, role: _, address: _ } }
shape! {
    minicloud_node::transport::StreamKind =>
    T::Raft {} | T::Dispatcher {} | T::Forward {} | T::Overlay {} | T::Logs {} | T::Blob {} | T::Query {}
    | T::Join {} | T::Datagram {} | T::SealKey {} | T::File {} | T::Volume {} | T::Console {} | T::Certificate {}
    | T::Https {} | T::Copies {} | T::Leases {} | T::VolumeWork {} | T::Bucket {} | T::Api {} | T::Program {}
    | T::Checkup {} | T::Monitor {} | T::Dashboard {} | T::Inspection {}
}
shape! { minicloud_node::transport::hello::Refusal => T { code: _, reason: _ } }
shape! {
    minicloud_node::transport::identity::Identity =>
    T { certified: _, cluster: _, certificate: _, authority: _, not_before: _, not_after: _, .. }
}
shape! {
    minicloud_node::transport::identity::IdentityError =>
    T::Make { 0: _ } | T::Certificate { 0: _ } | T::Key { 0: _ } | T::Request { 0: _ }
}
shape! { minicloud_node::transport::identity::Subject => T { node: _, role: _, cluster: _, issued: _ } }
shape! { minicloud_node::transport::identity::Untimely => T { valid_at: _, .. } }
shape! {
    minicloud_node::transport::peers::PeerError =>
    T::UnknownNode { 0: _ } | T::Link { 0: _ } | T::Timeout { 0: _ } | T::Full { 0: _ }
}
shape! { minicloud_node::transport::quic::ResetKey => T { 0: _ } }
shape! { minicloud_node::transport::router::Allow => T::Managers {} | T::RaftMembers {} | T::Members {} }
shape! { minicloud_node::transport::users::Carrier => T::Udp {} | T::Tcp {} | _ }
shape! { minicloud_node::transport::users::Unverified => T { 0: _, .. } }
shape! { minicloud_node::transport::users::UserCertificate => T { user: _, generation: _, .. } }
shape! {
    minicloud_node::worker::agent::AgentOptions =>
    T { node: _, clock: _, session: _, executor: _, images: _, files: _, logs: _, consoles: _, volumes: _,
    started_jobs: _, switch: _, on_view: _ }
}
shape! {
    minicloud_node::worker::certificates::CertificateKeeper =>
    T { certificates: _, view: _, peers: _, cluster: _, keys: _ }
}
shape! { minicloud_node::worker::executor::Console => T { input: _, output: _ } }
shape! {
    minicloud_node::worker::executor::Launch =>
    T { assigned: _, node: _, digest: _, component: _, mounts: _, recorders: _, files: _, buckets: _, .. }
}
shape! { minicloud_node::worker::executor::RunBucket => T { spec: _, password: _ } }
shape! { minicloud_node::worker::executor::RunFile => T { id: _, kind: _, target: _, mode: _, content: _ } }
shape! {
    minicloud_node::worker::executor::RunTask =>
    T { id: _, service: _, slot: _, node: _, hostname: _, digest: _, component: _, args: _, env: _, memory_bytes: _,
    cpu_millis: _, http_port: _, concurrency: _, request_timeout: _, mounts: _, files: _, buckets: _ }
}
shape! { minicloud_node::worker::executor::Streams => T { log: _, console: _ } }
shape! { minicloud_node::worker::executor::TaskError => T { message: _ } }
shape! { minicloud_node::worker::files::ClusterFiles => T { peers: _, session: _, cluster: _, keys: _, held: _ } }
shape! { minicloud_node::worker::images::BlobService => T { 0: _ } }
shape! {
    minicloud_node::worker::images::BundledImage =>
    T { name: _, defaults: _, digest: _, size_bytes: _, component: _ }
}
shape! {
    minicloud_node::worker::images::ImageError =>
    T::NotFound { digest: _, last: _ } | T::Store { 0: _ } | T::Invalid { 0: _ } | T::TooFewCopies { stored: _,
    wanted: _, reason: _ }
}
shape! { minicloud_node::worker::images::ImageReconciler => T { images: _, cluster: _, view: _ } }
shape! { minicloud_node::worker::images::Named => T { digest: _, named_at_ms: _, defaults: _, manifest: _ } }
shape! {
    minicloud_node::worker::images::StoredImage =>
    T { name: _, digest: _, size_bytes: _, named_at_ms: _, bundled: _ }
}
shape! { minicloud_node::worker::images::Taken => T { image: _, path: _, is_new: _ } }
shape! { minicloud_node::worker::logs::Cursor => T { last_ms: _, .. } }
shape! { minicloud_node::worker::logs::LogEvent => T::Line { 0: _, 1: _ } | T::CaughtUp {} | T::Problem { 0: _ } }
shape! { minicloud_node::worker::logs::LogRecord => T { at_ms: _, stream: _, text: _ } }
shape! { minicloud_node::worker::logs::LogsService => T { 0: _ } }
shape! { minicloud_node::worker::oci::Found => T { manifest: _, defaults: _, warnings: _, .. } }
shape! { minicloud_node::worker::oci::Helper => T { program: _, server: _ } }
shape! {
    minicloud_node::worker::oci::HelperError =>
    T::Missing { 0: _ } | T::Failed { program: _, reason: _ } | T::Silent { program: _ } | T::IdentityToken {
    program: _, server: _ }
}
shape! {
    minicloud_node::worker::oci::OciError =>
    T::NoRegistry { 0: _ } | T::PullNamesNoRegistry { 0: _ } | T::Unreachable { registry: _, reason: _ }
    | T::NotFound { image: _, reason: _ } | T::Unauthorized { registry: _ } | T::Untrusted { registry: _, reason: _
    } | T::Refused { registry: _, reason: _ } | T::NoComponent { 0: _ } | T::TooLarge { 0: _ }
}
shape! { minicloud_node::worker::session::Manager => T { node: _, address: _ } }
shape! { minicloud_node::worker::session::PeersDial => T { peers: _, own: _ } }
shape! { minicloud_node::worker::session::Redirect => T { 0: _ } }
shape! {
    minicloud_node::worker::session::SessionOptions =>
    T { node: _, hostname: _, address: _, description: _, dial: _, managers: _, managers_file: _, clock: _,
    random: _ }
}
shape! {
    minicloud_node::worker::session::SessionStatus =>
    T::Looking {} | T::Waiting { 0: _ } | T::Connected { 0: _ }
}
shape! {
    minicloud_node::worker::volumes::VolumeError =>
    T::Held { volume: _, task: _ } | T::Io { doing: _, path: _, error: _ }
}
shape! { minicloud_node::worker::volumes::VolumeService => T { 0: _ } }
shape! { minicloud_node_base::client_limit::Permit => T { replaces_another: _, .. } }
shape! { minicloud_node_monitor::alerts::Notice => T { alert: _, problem: _, .. } }
shape! { minicloud_node_monitor::answers::Verdict => T::Approve {} | T::Fail { 0: _ } | _ }
shape! {
    minicloud_node_monitor::diagnosis::Situation =>
    T { state: _, now: _, load: _, missing_managers: _, desired: _, uncertified: _, webhook_problem: _, .. }
}
shape! { minicloud_node_monitor::history::Subject => T::Cluster {} | T::Node { 0: _ } | T::Service { 0: _ } | _ }
shape! { minicloud_node_monitor::load::Load => T { nodes: _, services: _, calls: _, .. } }
shape! { minicloud_node_monitor::load::NodeLoad => T { report: _, cores: _, served: _, .. } }
shape! { minicloud_node_monitor::load::Rates => T { requests: _, errors: _, open: _, queued: _, .. } }
shape! {
    minicloud_node_monitor::load::ServiceLoad =>
    T { served: _, incoming: _, cores: _, tasks: _, sleeping: _, instances: _, memory_bytes: _,
    task_memory_bytes_max: _, queued: _, .. }
}
shape! { minicloud_node_monitor::metrics::Raft => T { term: _, voters: _, has_leader: _, is_leader: _, .. } }
shape! { minicloud_node_monitor::otlp::Exporter => T { logs: _, dropped: _, .. } }
shape! { minicloud_node_monitor::post::Failure => T { reason: _, status: _, .. } }
shape! {
    minicloud_node_monitor::report::Disk =>
    T { free_bytes: _, total_bytes: _, is_full: _, warning_bytes: _, .. }
}
shape! {
    minicloud_node_monitor::report::Report =>
    T { started_at: _, usage: _, disk: _, flows: _, services: _, volumes: _, https_port: _, route_problems: _,
    export_problem: _, dropped: _, .. }
}
shape! {
    minicloud_node_monitor::report::ServiceReport =>
    T { cpu_us: _, received_bytes: _, sent_bytes: _, tasks: _, sleeping: _, instances: _, memory_bytes: _,
    task_memory_bytes_max: _, queued: _, port_problems: _, .. }
}
shape! { minicloud_node_monitor::report::VolumeReport => T { problem: _, backup: _, .. } }
shape! { minicloud_node_volumes::CopiesService => T { 0: _ } }
shape! { minicloud_node_volumes::CopyStatus => T { copy: _, problem: _, followers: _, backup: _, .. } }
shape! { minicloud_node_volumes::Finding => T { path: _, offset: _, blocks: _, repaired: _, .. } }
shape! {
    minicloud_node_volumes::FollowerStatus =>
    T { behind_bytes: _, repair: _, repair_traffic_bytes: _, problem: _, .. }
}
shape! { minicloud_node_volumes::LeaseService => T { 0: _ } }
shape! {
    minicloud_node_volumes::Verified =>
    T { nodes: _, compared_bytes: _, repaired_blocks: _, undecided_blocks: _, findings: _, .. }
}
