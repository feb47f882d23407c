//! Flags and commands of Docker that minicloud does not have. Each is an error that gives the
//! reason or the replacement; none is ignored.

const NO_KERNEL: &str = "a task is a WebAssembly component and has no kernel of its own";
const NO_PRIVILEGE: &str =
    "a component has no privileges to add or drop; it can use only what its service gives it";
const NO_USER: &str = "a component does not run as a user of the machine";
const NO_TERMINAL: &str =
    "a task has no terminal; see 'service logs -f' for its output, and 'run -i' for input";
const NO_HEALTH_COMMAND: &str =
    "a component cannot run commands; use --health-http PATH or --health-tcp PORT";
const NO_DEVICES: &str = "a task can use memory and CPU, but no devices";
const CLUSTER_DNS: &str = "only the DNS server of the cluster resolves names";
const NODE_LOGS: &str = "each node keeps the output of its tasks; see 'service logs'";
const COMPOSE_TIMEOUT: &str =
    "set stop_grace_period in the compose file to limit the time that a task may take to stop";
const NO_SIGNAL: &str = "a component receives no signals; use --stop-grace-period to limit the time that it may take to stop";

/// Flags that cannot apply to a component, and the reason.
const UNSUPPORTED_FLAGS: &[(&str, &str)] = &[
    ("--cap-add", NO_PRIVILEGE),
    ("--cap-drop", NO_PRIVILEGE),
    ("--privileged", NO_PRIVILEGE),
    ("--security-opt", NO_PRIVILEGE),
    ("--credential-spec", NO_PRIVILEGE),
    ("--user", NO_USER),
    ("-u", NO_USER),
    ("--group", NO_USER),
    ("--group-add", NO_USER),
    ("--sysctl", NO_KERNEL),
    ("--sysctl-add", NO_KERNEL),
    ("--ulimit", NO_KERNEL),
    ("--ulimit-add", NO_KERNEL),
    ("--limit-pids", NO_KERNEL),
    ("--pids-limit", NO_KERNEL),
    ("--isolation", NO_KERNEL),
    ("--init", NO_KERNEL),
    ("--oom-score-adj", NO_KERNEL),
    ("--memory-swap", NO_KERNEL),
    ("--memory-swappiness", NO_KERNEL),
    ("--shm-size", NO_KERNEL),
    ("--pid", NO_KERNEL),
    ("--ipc", NO_KERNEL),
    ("--device", NO_DEVICES),
    ("--gpus", NO_DEVICES),
    ("--generic-resource", NO_DEVICES),
    ("--tty", NO_TERMINAL),
    ("-t", NO_TERMINAL),
    ("--interactive", NO_TERMINAL),
    ("-i", NO_TERMINAL),
    ("--health-cmd", NO_HEALTH_COMMAND),
    ("--dns", CLUSTER_DNS),
    ("--dns-option", CLUSTER_DNS),
    ("--dns-search", CLUSTER_DNS),
    ("--log-driver", NODE_LOGS),
    ("--log-opt", NODE_LOGS),
    ("--stop-signal", NO_SIGNAL),
    (
        "--container-label",
        "a task has no labels of its own; use --label to label the service",
    ),
    (
        "--with-registry-auth",
        "the node that receives the command pulls the image, and the other nodes get it from the cluster",
    ),
    (
        "--no-resolve-image",
        "an image is always resolved to its digest, so that every task runs the same component",
    ),
];

/// Flags that have another name in minicloud.
const RENAMED_FLAGS: &[(&str, &str)] = &[
    (
        "--volume",
        "--mount type=volume,source=NAME,target=PATH or type=bind,source=/PATH,target=PATH",
    ),
    (
        "-v",
        "--mount type=volume,source=NAME,target=PATH or type=bind,source=/PATH,target=PATH",
    ),
    ("--memory", "--limit-memory"),
    ("-m", "--limit-memory"),
    ("--cpus", "--limit-cpu"),
    ("--restart", "--restart-condition none, on-failure or any"),
];

/// Flags that are planned.
const PLANNED_FLAGS: &[&str] = &["--read-only"];

/// Top-level commands of Docker, and their replacement.
const COMMANDS: &[(&str, &str)] = &[
    (
        "swarm",
        "use 'minicloud init', 'join', 'join-token' or 'leave'",
    ),
    (
        "ps",
        "use 'minicloud service ps SERVICE' or 'minicloud node ps'",
    ),
    ("ls", "use 'minicloud service ls'"),
    ("logs", "use 'minicloud service logs SERVICE'"),
    ("scale", "use 'minicloud service scale SERVICE=REPLICAS'"),
    (
        "inspect",
        "use 'minicloud service inspect', or 'node', 'network' or 'volume inspect'",
    ),
    (
        "rm",
        "use 'minicloud service rm', or 'node', 'network' or 'volume rm'",
    ),
    (
        "kill",
        "use 'minicloud service rm' or 'minicloud service scale SERVICE=0'",
    ),
    ("restart", "use 'minicloud service update --force SERVICE'"),
    (
        "exec",
        "use 'minicloud compose exec SVC COMMAND', or 'minicloud run IMAGE COMMAND'",
    ),
    (
        "attach",
        "a task has no terminal; see 'minicloud service logs -f' for its output",
    ),
    (
        "container",
        "minicloud runs tasks instead of containers; see 'minicloud service ps' and 'minicloud node ps'",
    ),
    (
        "logout",
        "minicloud uses the logins in Docker's config file (~/.docker/config.json) for registries; to forget a cluster, use 'minicloud context rm NAME'",
    ),
    (
        "create",
        "use 'minicloud service create IMAGE', or 'minicloud run IMAGE' for one task in the foreground",
    ),
    ("rmi", "use 'minicloud image rm IMAGE'"),
    (
        "history",
        "a component has no layers; see 'minicloud image inspect IMAGE'",
    ),
    (
        "search",
        "use 'curl REGISTRY/v2/_catalog' to list the images of a registry",
    ),
    (
        "save",
        "use 'minicloud push REGISTRY/IMAGE' to distribute an image through a registry",
    ),
    (
        "load",
        "use 'minicloud build -t NAME FILE.wasm' or 'minicloud pull REGISTRY/IMAGE'",
    ),
    (
        "export",
        "use 'minicloud push REGISTRY/IMAGE' to distribute an image through a registry",
    ),
    ("import", "use 'minicloud build -t NAME FILE.wasm'"),
    (
        "commit",
        "a task cannot become an image; use 'minicloud build -t NAME PATH'",
    ),
    (
        "cp",
        "mount a directory of the node with --mount type=bind,source=/PATH,target=/PATH",
    ),
    (
        "diff",
        "a task has no file system of its own; see 'minicloud service inspect' for its mounts",
    ),
    (
        "wait",
        "use 'minicloud run IMAGE', which exits with the exit code of the task, or 'minicloud service ps SERVICE'",
    ),
    (
        "pause",
        "a task cannot be paused; use 'minicloud service scale SERVICE=0'",
    ),
    (
        "unpause",
        "a task cannot be paused; use 'minicloud service scale SERVICE=REPLICAS'",
    ),
    ("port", "use 'minicloud service ls'"),
    (
        "rename",
        "a service cannot be renamed; use 'minicloud service create --name NAME'",
    ),
    ("builder", "use 'minicloud build -t NAME PATH'"),
    ("buildx", "use 'minicloud build -t NAME PATH'"),
    ("manifest", "use 'minicloud image inspect IMAGE'"),
    ("plugin", "networks and volumes are built in"),
];

/// Subcommands of Docker's other commands, and their replacement.
const SUBCOMMANDS: &[(&str, &str, &str)] = &[
    ("system", "info", "use 'minicloud info'"),
    ("system", "events", "use 'minicloud events'"),
    ("system", "prune", "use 'minicloud image prune'"),
    (
        "system",
        "df",
        "use 'minicloud images' and 'minicloud volume ls'",
    ),
    (
        "context",
        "create",
        "use 'minicloud login --name NAME TOKEN ADDRESS'",
    ),
    ("image", "build", "use 'minicloud build -t NAME PATH'"),
    ("image", "push", "use 'minicloud push IMAGE'"),
    ("image", "pull", "use 'minicloud pull IMAGE'"),
    ("image", "tag", "use 'minicloud tag IMAGE NAME'"),
    (
        "image",
        "history",
        "a component has no layers; see 'minicloud image inspect IMAGE'",
    ),
    (
        "image",
        "save",
        "use 'minicloud push REGISTRY/IMAGE' to distribute an image through a registry",
    ),
    (
        "image",
        "load",
        "use 'minicloud build -t NAME FILE.wasm' or 'minicloud pull REGISTRY/IMAGE'",
    ),
    ("image", "import", "use 'minicloud build -t NAME FILE.wasm'"),
    (
        "network",
        "prune",
        "use 'minicloud network ls -q' to list the networks, and 'minicloud network rm NETWORK' to remove one",
    ),
    (
        "network",
        "connect",
        "use 'minicloud service update --network-add NETWORK SERVICE'",
    ),
    (
        "network",
        "disconnect",
        "use 'minicloud service update --network-rm NETWORK SERVICE'",
    ),
];

/// Subcommands of `docker compose`, and their replacement.
const COMPOSE_SUBCOMMANDS: &[(&str, &str)] = &[
    (
        "attach",
        "a task has no terminal; see 'minicloud compose logs -f SVC' for its output",
    ),
    (
        "cp",
        "mount a directory of this machine in the compose file: volumes: ['./files:/files']",
    ),
    ("create", "use 'minicloud compose up -d'"),
    ("events", "use 'minicloud events'"),
    ("images", "use 'minicloud images'"),
    ("kill", "use 'minicloud compose stop'"),
    ("ls", "use 'minicloud service ls'"),
    ("pause", "use 'minicloud compose stop'"),
    ("port", "use 'minicloud compose ps'"),
    (
        "push",
        "use 'minicloud push IMAGE' for each image that 'minicloud compose config --images' lists",
    ),
    ("rm", "use 'minicloud compose down'"),
    ("scale", "use 'minicloud compose up -d --scale SVC=N'"),
    ("stats", "use 'minicloud compose top' or 'minicloud stats'"),
    ("unpause", "use 'minicloud compose start'"),
    ("wait", "use 'minicloud compose ps'"),
];

/// Top-level commands that are planned.
const PLANNED_COMMANDS: &[&str] = &["ca", "unlock", "unlock-key"];

/// Explains a flag that clap does not know. Returns `None` for a flag that Docker does not have
/// either. `is_compose` is set for the flags of `compose` subcommands.
pub(super) fn flag(flag: &str, is_compose: bool) -> Option<String> {
    let name = flag.split('=').next().unwrap_or(flag);
    if is_compose && ["-t", "--timeout"].contains(&name) {
        return Some(format!("{name} is not supported: {COMPOSE_TIMEOUT}"));
    }

    if let Some(reason) = find(UNSUPPORTED_FLAGS, name) {
        return Some(format!("{name} is not supported: {reason}"));
    }
    if let Some(replacement) = find(RENAMED_FLAGS, name) {
        return Some(format!("unknown flag {name}: use {replacement}"));
    }
    PLANNED_FLAGS
        .contains(&name)
        .then(|| format!("{name} is not supported yet"))
}

/// Explains a top-level command that clap does not know. Returns `None` for a command that Docker
/// does not have either.
pub(super) fn command(name: &str) -> Option<String> {
    if let Some(replacement) = find(COMMANDS, name) {
        return Some(format!("unknown command 'minicloud {name}': {replacement}"));
    }
    PLANNED_COMMANDS
        .contains(&name)
        .then(|| format!("'minicloud {name}' is not supported yet"))
}

/// Explains a subcommand that clap does not know. Returns `None` for one that Docker does not have
/// either.
pub(super) fn subcommand(command: &str, name: &str) -> Option<String> {
    let replacement = if command == "compose" {
        find(COMPOSE_SUBCOMMANDS, name)
    } else {
        SUBCOMMANDS
            .iter()
            .find(|(parent, known, _)| *parent == command && *known == name)
            .map(|(_, _, replacement)| *replacement)
    };
    replacement.map(|text| format!("unknown command 'minicloud {command} {name}': {text}"))
}

fn find(table: &'static [(&str, &str)], name: &str) -> Option<&'static str> {
    table
        .iter()
        .find(|(known, _)| *known == name)
        .map(|(_, text)| *text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsupported_flags_have_a_reason() {
        for unsupported in [
            "--cap-add",
            "--sysctl",
            "--ulimit",
            "--privileged",
            "--user",
            "--gpus=all",
        ] {
            assert!(
                flag(unsupported, false)
                    .unwrap()
                    .contains(" is not supported: "),
                "{unsupported}"
            );
        }

        assert_eq!(
            flag("--memory=64m", false).unwrap(),
            "unknown flag --memory: use --limit-memory"
        );
        assert!(
            flag("--health-cmd", false)
                .unwrap()
                .ends_with("use --health-http PATH or --health-tcp PORT")
        );
        assert_eq!(
            flag("--read-only", false).unwrap(),
            "--read-only is not supported yet"
        );
        assert_eq!(flag("--replica", false), None);
    }

    #[test]
    fn commands_have_a_replacement() {
        assert!(command("swarm").unwrap().contains("'minicloud init'"));
        assert_eq!(
            command("unlock").unwrap(),
            "'minicloud unlock' is not supported yet"
        );
        assert!(
            command("rmi")
                .unwrap()
                .ends_with("use 'minicloud image rm IMAGE'")
        );
        assert!(
            subcommand("network", "prune")
                .unwrap()
                .contains("'minicloud network rm NETWORK'")
        );
        assert_eq!(subcommand("volume", "run"), None);
        assert_eq!(command("servise"), None);
    }
}
