//! Keys of the compose specification that have no effect in minicloud: they describe containers,
//! the kernel or Docker itself.
//!
//! These keys are accepted, most of them with a warning that gives the reason. A key that is in
//! neither the model nor this list is an error.

const NO_KERNEL: &str = "a task is a WebAssembly component and has no kernel of its own";
const NO_PRIVILEGE: &str =
    "a component has no privileges to add or drop; it can use only what its service gives it";
const NO_USER: &str = "a component does not run as a user of the machine";
const NO_EXEC: &str = "a component cannot start other programs";
const NO_TERMINAL: &str = "a task has no terminal";
const NO_DEVICES: &str = "a task can use memory and CPU, but no devices";
const CLUSTER_DNS: &str = "only the DNS server of the cluster resolves names";
const NODE_LOGS: &str = "each node keeps the output of its tasks; see 'logs'";
const NO_SIGNAL: &str =
    "a component receives no signals; it is asked to stop, and has stop_grace_period to exit";
const NO_FILES: &str = "the files of a task have a fixed limit; mount a volume";
pub const OWN_NETWORK: &str =
    "the cluster assigns all addresses, and its networks exist only inside its processes";
const NO_DRIVER: &str = "there is only one driver, and it has no options";
const TASK_NAMES: &str =
    "tasks are named after their service and slot; use the service name to reach them";
const NOT_SUPPORTED: &str = "minicloud does not support it";
/// For keys that are ignored without a warning.
const SILENT: &str = "";

/// Type in the model, key, and reason why the key has no effect. An empty reason causes no warning.
const KEYS: &[(&str, &str, &str)] = &[
    ("WatchModel", "exec", NO_EXEC),
    ("WatchModel", "initial_sync", SILENT),
    ("WatchModel", "target", SILENT),
    ("ServiceModel", "annotations", SILENT),
    ("ServiceModel", "blkio_config", NO_KERNEL),
    ("ServiceModel", "cap_add", NO_PRIVILEGE),
    ("ServiceModel", "cap_drop", NO_PRIVILEGE),
    ("ServiceModel", "cgroup", NO_KERNEL),
    ("ServiceModel", "cgroup_parent", NO_KERNEL),
    ("ServiceModel", "container_name", TASK_NAMES),
    ("ServiceModel", "cpu_count", NO_KERNEL),
    ("ServiceModel", "cpu_percent", NO_KERNEL),
    ("ServiceModel", "cpu_period", NO_KERNEL),
    ("ServiceModel", "cpu_quota", NO_KERNEL),
    ("ServiceModel", "cpu_rt_period", NO_KERNEL),
    ("ServiceModel", "cpu_rt_runtime", NO_KERNEL),
    (
        "ServiceModel",
        "cpu_shares",
        "CPU time is shared fairly; set a limit with cpus or deploy.resources",
    ),
    ("ServiceModel", "cpuset", NO_KERNEL),
    ("ServiceModel", "credential_spec", NO_PRIVILEGE),
    ("ServiceModel", "device_cgroup_rules", NO_DEVICES),
    ("ServiceModel", "devices", NO_DEVICES),
    ("ServiceModel", "dns", CLUSTER_DNS),
    ("ServiceModel", "dns_opt", CLUSTER_DNS),
    ("ServiceModel", "dns_search", CLUSTER_DNS),
    ("ServiceModel", "domainname", CLUSTER_DNS),
    ("ServiceModel", "external_links", CLUSTER_DNS),
    ("ServiceModel", "gpus", NO_DEVICES),
    ("ServiceModel", "group_add", NO_USER),
    ("ServiceModel", "init", NO_KERNEL),
    ("ServiceModel", "ipc", NO_KERNEL),
    ("ServiceModel", "isolation", NO_KERNEL),
    ("ServiceModel", "logging", NODE_LOGS),
    ("ServiceModel", "log_driver", NODE_LOGS),
    ("ServiceModel", "log_opt", NODE_LOGS),
    ("ServiceModel", "mac_address", OWN_NETWORK),
    ("ServiceModel", "mem_swappiness", NO_KERNEL),
    ("ServiceModel", "memswap_limit", NO_KERNEL),
    ("ServiceModel", "models", NOT_SUPPORTED),
    ("ServiceModel", "net", OWN_NETWORK),
    ("ServiceModel", "oom_kill_disable", NO_KERNEL),
    ("ServiceModel", "oom_score_adj", NO_KERNEL),
    ("ServiceModel", "pid", NO_KERNEL),
    ("ServiceModel", "pids_limit", NO_KERNEL),
    (
        "ServiceModel",
        "platform",
        "a component runs on every platform",
    ),
    ("ServiceModel", "post_start", NO_EXEC),
    (
        "ServiceModel",
        "pre_start",
        "run each step as a service, and depend on it with the condition service_completed_successfully",
    ),
    ("ServiceModel", "pre_stop", NO_EXEC),
    ("ServiceModel", "privileged", NO_PRIVILEGE),
    ("ServiceModel", "provider", NOT_SUPPORTED),
    ("ServiceModel", "pull_refresh_after", SILENT),
    ("ServiceModel", "read_only", SILENT),
    ("ServiceModel", "runtime", NO_KERNEL),
    ("ServiceModel", "security_opt", NO_PRIVILEGE),
    ("ServiceModel", "shm_size", NO_KERNEL),
    ("ServiceModel", "stdin_open", NO_TERMINAL),
    ("ServiceModel", "stop_signal", NO_SIGNAL),
    ("ServiceModel", "storage_opt", NO_FILES),
    ("ServiceModel", "sysctls", NO_KERNEL),
    ("ServiceModel", "tty", NO_TERMINAL),
    ("ServiceModel", "ulimits", NO_KERNEL),
    ("ServiceModel", "use_api_socket", NO_PRIVILEGE),
    ("ServiceModel", "user", NO_USER),
    ("ServiceModel", "userns_mode", NO_USER),
    ("ServiceModel", "uts", NO_KERNEL),
    ("ServiceModel", "volume_driver", NO_DRIVER),
    (
        "ServiceModel",
        "volumes_from",
        "list the volumes of the other service under volumes",
    ),
    ("BuildModel", "additional_contexts", NOT_SUPPORTED),
    ("BuildModel", "cache_from", SILENT),
    ("BuildModel", "cache_to", SILENT),
    ("BuildModel", "entitlements", NO_PRIVILEGE),
    ("BuildModel", "extra_hosts", CLUSTER_DNS),
    ("BuildModel", "isolation", NO_KERNEL),
    ("BuildModel", "labels", SILENT),
    ("BuildModel", "network", NO_KERNEL),
    ("BuildModel", "no_cache", SILENT),
    ("BuildModel", "no_cache_filter", SILENT),
    (
        "BuildModel",
        "platforms",
        "a component runs on every platform",
    ),
    ("BuildModel", "privileged", NO_PRIVILEGE),
    ("BuildModel", "provenance", SILENT),
    ("BuildModel", "pull", SILENT),
    ("BuildModel", "sbom", SILENT),
    ("BuildModel", "secrets", NOT_SUPPORTED),
    ("BuildModel", "shm_size", NO_KERNEL),
    ("BuildModel", "ssh", NOT_SUPPORTED),
    ("BuildModel", "tags", "add more names with 'minicloud tag'"),
    ("BuildModel", "ulimits", NO_KERNEL),
    ("AttachmentModel", "driver_opts", NO_DRIVER),
    ("AttachmentModel", "gw_priority", OWN_NETWORK),
    ("AttachmentModel", "interface_name", OWN_NETWORK),
    ("AttachmentModel", "ipv4_address", OWN_NETWORK),
    ("AttachmentModel", "ipv6_address", OWN_NETWORK),
    ("AttachmentModel", "link_local_ips", OWN_NETWORK),
    ("AttachmentModel", "mac_address", OWN_NETWORK),
    ("AttachmentModel", "priority", SILENT),
    ("ResourceModel", "pids", NO_KERNEL),
    ("ResourceModel", "devices", NO_DEVICES),
    ("ResourceModel", "generic_resources", NO_DEVICES),
    (
        "DependencyModel",
        "restart",
        "a service is not restarted together with its dependencies",
    ),
    ("PortModel", "name", SILENT),
    ("PortModel", "app_protocol", SILENT),
    ("VolumeMountModel", "consistency", SILENT),
    ("TmpfsModel", "mode", SILENT),
    (
        "VolumeOptionsModel",
        "labels",
        "set labels where the volume is declared",
    ),
    ("VolumeOptionsModel", "nocopy", SILENT),
    (
        "VolumeOptionsModel",
        "subpath",
        "the whole volume is mounted; use a separate volume",
    ),
    ("BindModel", "propagation", NO_KERNEL),
    ("BindModel", "recursive", NO_KERNEL),
    ("BindModel", "selinux", SILENT),
    ("VolumeMountModel", "image", NOT_SUPPORTED),
    ("VolumeMountModel", "cluster", NOT_SUPPORTED),
    ("NetworkModel", "driver_opts", NO_DRIVER),
    ("NetworkModel", "enable_ipv4", OWN_NETWORK),
    ("NetworkModel", "enable_ipv6", OWN_NETWORK),
    ("VolumeModel", "driver_opts", NO_DRIVER),
    ("IpamModel", "driver", SILENT),
    ("IpamModel", "options", NO_DRIVER),
    ("IpamPoolModel", "gateway", OWN_NETWORK),
    ("IpamPoolModel", "ip_range", OWN_NETWORK),
    ("IpamPoolModel", "aux_addresses", OWN_NETWORK),
    ("FileModel", "driver", NO_DRIVER),
    ("FileModel", "driver_opts", NO_DRIVER),
    (
        "FileModel",
        "template_driver",
        "the content is used as it is",
    ),
    ("FileMountModel", "uid", NO_USER),
    ("FileMountModel", "gid", NO_USER),
    ("FileMountModel", "mode", NO_USER),
    ("HealthModel", "start_interval", NOT_SUPPORTED),
    ("Compose", "models", NOT_SUPPORTED),
];

/// Returns why a key of the type `model` has no effect, or `None` if the key is unknown.
///
/// An empty reason means that no warning is needed.
pub fn reason(model: &str, key: &str) -> Option<&'static str> {
    KEYS.iter()
        .find(|(known_model, known_key, _)| *known_model == model && *known_key == key)
        .map(|(_, _, reason)| *reason)
}

/// All keys of the type `model` that have no effect.
pub fn keys(model: &str) -> impl Iterator<Item = &'static str> {
    KEYS.iter()
        .filter(move |(known_model, _, _)| *known_model == model)
        .map(|(_, key, _)| *key)
}
