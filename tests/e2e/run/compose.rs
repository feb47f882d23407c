//! Compose files: projects on a node that `compose up` starts, and stacks on a cluster.
mod config;
mod files;
mod folders;
mod keys;
mod redis;
mod verbs;
mod waiting;

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use rustix::process::{Signal, test_kill_process};

use crate::start::dockercoins::wait_for_mining;
use crate::support::programs::Background;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

const DOCKERCOINS: &str = "\
services:
  rng: {image: rng, ports: ['8001:80']}
  hasher: {image: hasher, ports: ['8002:80']}
  webui: {image: webui, ports: ['8000:80'], depends_on: [redis]}
  redis: {image: redis, volumes: ['data:/data']}
  worker: {image: worker, depends_on: [rng, hasher, redis]}
volumes: {data: {}}
";

/// Writes a compose file and prepares a node for its project. `compose up` starts the node.
fn project(text: &str) -> (Cluster, PathBuf) {
    let mut cluster = Cluster::empty();
    cluster.add_node();
    let file = write_file(&cluster, "compose.yml", text);
    (cluster, file)
}

fn write_file(cluster: &Cluster, name: &str, text: &str) -> PathBuf {
    let path = cluster.folder().join(name);
    std::fs::write(&path, text).unwrap();
    path
}

/// Runs `up` for the project `coins`.
#[track_caller]
fn up(node: &Node, file: &Path, arguments: &str) -> String {
    node.ok(&up_command(node, file, arguments))
}

/// Runs `up -d`, which must fail, and returns the error.
#[track_caller]
fn up_refused(node: &Node, file: &Path) -> String {
    node.refused(&up_command(node, file, "-d"))
}

fn up_command(node: &Node, file: &Path, arguments: &str) -> String {
    format!(
        "compose -p coins -f {} up --address {} {arguments}",
        quote(file),
        node.ip
    )
}

/// Runs another command for the project `coins`.
#[track_caller]
fn compose(node: &Node, command: &str) -> String {
    node.ok(&format!("compose -p coins {command}"))
}

/// Starts a command that runs until it is stopped, such as `up` without `-d`.
fn foreground(node: &Node, command: &str) -> Background {
    let mut command = node.command(command);
    command.stderr(Stdio::null());
    Background::start(command)
}

/// The names of the running tasks of the project.
fn running(node: &Node) -> Vec<String> {
    let mut names = Vec::new();
    for line in compose(node, "ps").lines().skip(1) {
        if line.contains("Running ") {
            names.push(line.split_whitespace().next().unwrap().to_owned());
        }
    }
    names
}

#[test]
fn a_project_can_be_stopped_started_and_taken_down() {
    let (cluster, file) = project(DOCKERCOINS);
    let node = &cluster.nodes[0];
    up(node, &file, "-d --scale worker=2");
    let first = wait_for_mining(node);
    assert_eq!(
        running(node),
        [
            "hasher-1", "redis-1", "rng-1", "webui-1", "worker-1", "worker-2"
        ]
    );
    assert!(compose(node, "top").contains("rng-1"));

    let log = wait_for("both workers log their progress", || {
        let log = compose(node, "logs worker rng");
        log.contains("worker-2  | ").then_some(log)
    });
    assert!(
        log.contains("rng-1     | ") && log.contains("units of work done, updating hash counter"),
        "{log}"
    );
    let last_lines = compose(node, "logs --tail 1 --no-log-prefix worker");
    assert_eq!(last_lines.lines().count(), 2, "one line of each worker");

    up(node, &file, "-d");
    wait_until("one worker is left, as the file says", || {
        running(node).len() == 5
    });

    compose(node, "stop worker");
    assert_eq!(running(node), ["hasher-1", "redis-1", "rng-1", "webui-1"]);
    compose(node, "stop");
    assert!(running(node).is_empty());
    let all = compose(node, "ps -a");
    assert!(
        all.lines()
            .any(|line| line.starts_with("worker-1 ") && line.contains("Stopped")),
        "{all}"
    );

    compose(node, "start");
    assert_eq!(running(node).len(), 5);
    let second = wait_for_mining(node);
    assert!(second >= first, "redis kept its volume: {second}, {first}");
    compose(node, "restart rng");
    wait_for_mining(node);

    compose(node, "down");
    assert!(!node.is_running());
    assert!(node.data_dir.is_dir(), "down keeps the volume");
    up(node, &file, "-d");
    let third = wait_for_mining(node);
    assert!(third >= second, "redis kept its volume: {third}, {second}");
    compose(node, "down -v --purge");
    assert!(!node.data_dir.exists(), "--purge removes everything");
}

#[test]
fn a_node_stays_while_another_project_prepares_its_images() {
    let (cluster, path) = project("services: {web: {image: rng}}\n");
    let node = &cluster.nodes[0];
    let registry = TcpListener::bind((node.ip, 0)).unwrap();
    let slow = cluster.folder().join("slow.yml");
    let image = format!("{}/web", registry.local_addr().unwrap());
    std::fs::write(&slow, format!("services: {{web: {{image: '{image}'}}}}")).unwrap();

    let up = format!(
        "compose -p first -f {} up -d --address {}",
        quote(&slow),
        node.ip
    );
    let _first = Background::start(node.command(&up));
    registry.set_nonblocking(true).unwrap();
    let _pull = wait_for("the first project pulls its image", || {
        registry.accept().ok()
    });

    let second = format!("compose -p second -f {}", quote(&path));
    node.ok(&format!("{second} up -d"));
    let down = node.cli(&format!("{second} down"));
    let report = String::from_utf8_lossy(&down.stderr);
    assert!(
        report.contains("a command of the project first uses it"),
        "{report}"
    );
    assert!(node.is_running());
}

#[test]
fn the_last_project_to_go_down_stops_the_node() {
    let (cluster, path) =
        project("services: {web: {image: rng, volumes: ['data:/data']}}\nvolumes: {data: {}}\n");
    let node = &cluster.nodes[0];
    let file = quote(&path);
    for name in ["first", "second"] {
        node.ok(&format!(
            "compose -p {name} -f {file} up -d --address {}",
            node.ip
        ));
    }
    node.ok("service create --name plain rng");

    let down = node.cli("compose -p second down -v --purge");
    let report = String::from_utf8_lossy(&down.stderr);
    assert!(
        down.status.success()
            && report.contains("keeps running, because it also has service first_web and 3 more"),
        "{report}"
    );
    assert!(node.is_running());
    assert_eq!(node.running("first_web").len(), 1);
    assert_eq!(node.running("plain").len(), 1);
    assert_eq!(node.ok("volume ls -q"), "first_data\n");

    node.ok("compose -p first down");
    assert!(node.is_running(), "the node still has a service");
    node.ok("service rm plain");

    node.ok(&format!("compose -p second -f {file} up -d"));
    node.ok("compose -p second down -v --purge");
    assert!(
        node.is_running(),
        "the node has a volume of another project"
    );
    assert_eq!(node.ok("volume ls -q"), "first_data\n");
    node.ok("compose -p first down");
    assert!(!node.is_running());
    assert!(node.data_dir.is_dir(), "down keeps the volume");

    // An `up` that fails leaves the stopped node as it was.
    std::fs::write(&path, "services: {web: {image: no-such-image}}\n").unwrap();
    node.refused(&format!("compose -p first -f {file} up -d"));
    assert!(!node.is_running());
    assert!(node.data_dir.is_dir(), "the volume is still there");
    node.ok("compose -p first down -v --purge");
    assert!(!node.data_dir.exists(), "--purge removes everything");
}

#[test]
fn up_in_the_foreground_shows_the_logs_until_ctrl_c_stops_the_project() {
    let (cluster, file) = project(DOCKERCOINS);
    let node = &cluster.nodes[0];
    let mut up = foreground(node, &up_command(node, &file, ""));

    let mut shown = String::new();
    wait_until("each of these services has written a line", || {
        while let Some(line) = up.pending_line() {
            shown.push_str(&line);
            shown.push('\n');
        }
        ["worker-1  | ", "rng-1     | ", "hasher-1  | "]
            .iter()
            .all(|prefix| shown.contains(prefix))
    });

    let node_process = node.pid().expect("the node runs");
    up.signal(Signal::INT);
    assert_eq!(up.code(), Some(0));
    wait_until("the node has stopped", || {
        test_kill_process(node_process).is_err()
    });

    compose(node, "start");
    assert_eq!(running(node).len(), 5, "Ctrl-C removes no service");
    compose(node, "down -v --purge");
}

#[test]
fn a_service_waits_for_its_dependency_and_up_ends_with_the_last_task() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let image = guest("test-cli2").display().to_string();
    let text = format!(
        "services:
  first: {{image: '{image}', command: [args, one]}}
  second:
    image: '{image}'
    command: [args, two]
    depends_on: {{first: {{condition: service_completed_successfully}}}}
"
    );
    std::fs::write(&file, text).unwrap();

    let log = up(node, &file, "");
    let (first, second) = (log.find("first-1   | "), log.find("second-1  | "));
    assert!(first.is_some() && first < second, "{log}");
    compose(node, "down");
    assert!(!node.data_dir.exists());
}

#[test]
fn an_invalid_file_starts_nothing() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let error_of = |text: &str| {
        std::fs::write(&file, text).unwrap();
        up_refused(node, &file)
    };

    let typo = error_of("services:\n  worker:\n    image: worker\n    enviroment: {A: 1}\n");
    assert!(
        typo.contains(
            "compose.yml:4:5: unknown key 'enviroment' in a service; did you mean 'environment'?"
        ),
        "{typo}"
    );

    std::fs::write(&file, "services: {worker: {image: worker}}\n").unwrap();
    let scale = node.refused(&up_command(node, &file, "-d --scale wroker=3"));
    assert!(
        scale.contains("no such service: wroker") && scale.contains("did you mean 'worker'?"),
        "{scale}"
    );

    let image = error_of("services: {worker: {image: no-such-image}}\n");
    assert!(image.contains("no-such-image"), "{image}");

    // If one service is invalid, the valid ones are not created either.
    let second_image =
        error_of("services: {a: {image: rng}, b: {image: no-such-image, depends_on: [a]}}\n");
    assert!(
        second_image.contains("service b: no such image: no-such-image")
            && second_image.contains("REGISTRY/no-such-image"),
        "{second_image}"
    );
    assert!(!second_image.contains("created"), "{second_image}");

    let replicas = error_of(
        "services:
  a: {image: rng}
  b: {image: rng, depends_on: [a], deploy: {replicas: 3000000000}}
",
    );
    assert!(
        replicas.contains("compose.yml:3:55: services.b.deploy.replicas: 3000000000 replicas")
            && replicas.contains("the maximum is 20000")
            && !replicas.contains("created"),
        "{replicas}"
    );

    assert!(
        !node.data_dir.exists(),
        "the node that was started for the project is removed"
    );
}

#[test]
fn a_port_that_another_program_uses_is_reported() {
    let (cluster, file) =
        project("services:\n  rng: {image: rng, ports: ['8001:80', '8002:80']}\n");
    let node = &cluster.nodes[0];

    let _other_program = TcpListener::bind((node.ip, 8001)).unwrap();
    let error = up_refused(node, &file);
    assert!(
        error.contains(":8001/tcp of service") && error.contains("another program listens there"),
        "{error}"
    );
    assert!(node.http(8002, "/").is_some(), "the other port works");

    let _other_program = TcpListener::bind((node.ip, 8003)).unwrap();
    let created = node.cli("service create --name again -p 8003:80 rng");
    let warning = String::from_utf8_lossy(&created.stderr);
    assert!(
        created.status.success()
            && warning.contains("warning: port")
            && warning.contains(":8003/tcp"),
        "{created:?}"
    );

    node.ok("service rm again");
    compose(node, "down");
}

/// The example builds four services from source.
#[test]
#[ignore = "compiles Rust for a minute; cargo xtask test --full runs it"]
fn the_dockercoins_example_is_built_and_runs() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/dockercoins/compose.yml");
    up(node, &file, "-d");
    wait_for_mining(node);

    let (_, body) = node.http(8001, "/").unwrap();
    assert_eq!(body, "RNG running on coins_rng-1\n");
    assert!(node.ok("images").contains("coins-worker"));
    compose(node, "down -v --purge");
    assert!(!node.data_dir.exists());
}

#[test]
fn the_error_for_a_dockerfile_says_what_can_be_built() {
    let (cluster, file) = project("services:\n  web:\n    build: ./web\n");
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("web");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("Dockerfile"), "FROM scratch\n").unwrap();

    let error = up_refused(node, &file);
    for part in [
        "service web: Dockerfile:1:",
        "cannot run in WebAssembly",
        "'minicloud build --help' lists the other kinds of projects",
    ] {
        assert!(error.contains(part), "{part}: {error}");
    }
    assert!(!node.data_dir.exists(), "nothing is left of the attempt");
}

#[test]
fn a_stack_is_deployed_changed_and_removed() {
    let cluster = Cluster::with_workers(2);
    let node = &cluster.nodes[0];
    let path = write_file(&cluster, "stack.yml", DOCKERCOINS);
    let file = quote(&path);

    let deployed = node.ok(&format!("stack deploy -c {file} coins"));
    assert!(
        deployed.contains("Creating service coins_worker")
            && deployed.contains("Stack coins converged"),
        "{deployed}"
    );
    wait_for_mining(node);

    let stacks = node.ok("stack ls");
    assert!(
        stacks
            .lines()
            .any(|line| line.split_whitespace().eq(["coins", "5"])),
        "{stacks}"
    );
    assert!(node.ok("stack services coins").contains("coins_redis"));
    let shown = node.ok(&format!("stack config -c {file}"));
    assert!(
        shown.contains("services:") && shown.contains("image: hasher"),
        "{shown}"
    );

    let before = stack_tasks(node);
    assert_eq!(before.len(), 5);
    let unchanged = node.ok(&format!("stack deploy -c {file} --detach=false coins"));
    assert_eq!(
        unchanged.matches("Unchanged: service").count(),
        5,
        "{unchanged}"
    );
    assert_eq!(stack_tasks(node), before, "no task is replaced");

    let changed = DOCKERCOINS
        .replace(
            "worker, depends_on",
            "worker, deploy: {replicas: 3}, depends_on",
        )
        .replace("image: hasher", "image: hasher, labels: [a=b]");
    // The service `page` replaces `webui` and publishes the same port, which `webui` still has.
    std::fs::write(&path, changed.replace("  webui:", "  page:")).unwrap();
    let pruned = node.ok(&format!("stack deploy -c {file} --prune coins"));
    for part in [
        "Removing service coins_webui",
        "Creating service coins_page",
        "Updating service coins_worker",
        "Unchanged: service coins_rng",
    ] {
        assert!(pruned.contains(part), "{part}: {pruned}");
    }
    assert_eq!(node.running("coins_worker").len(), 3);

    let impossible = changed.replace(
        "image: rng",
        "image: rng, deploy: {placement: {constraints: ['node.labels.moon==full']}}",
    );
    std::fs::write(&path, impossible).unwrap();
    let error = node.refused(&format!(
        "stack deploy -c {file} --timeout 2s --prune coins"
    ));
    assert!(
        error.contains("stack coins has not converged") && error.contains("no suitable node"),
        "{error}"
    );

    node.ok("stack rm coins");
    assert_eq!(node.ok("service ls -q"), "");
    let error = node.refused("stack ps coins");
    assert!(error.contains("no such stack: coins"), "{error}");
    assert!(
        node.ok("volume ls").contains("coins_data"),
        "the volume is kept"
    );
}

/// The sorted ids of the tasks of the stack `coins`.
fn stack_tasks(node: &Node) -> Vec<String> {
    let mut ids: Vec<String> = node
        .rows("stack ps coins")
        .iter()
        .map(|task| task["id"].to_string())
        .collect();
    ids.sort();
    ids
}

#[test]
fn a_partly_deployed_stack_can_be_removed() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("network create --subnet 10.77.0.0/16 other");
    let path = write_file(
        &cluster,
        "stack.yml",
        "networks:
  wide: {ipam: {config: [{subnet: 10.78.0.0/16}]}}
  within: {ipam: {config: [{subnet: 10.77.5.0/24}]}}
services:
  rng: {image: rng, networks: [wide, within]}
",
    );

    let error = node.refused(&format!("stack deploy -c {} half", quote(path)));
    assert!(error.contains("overlaps"), "{error}");
    node.ok("stack rm half");
    assert!(!node.ok("network ls").contains("half_"));
    let error = node.refused("stack rm half");
    assert!(error.contains("no such stack: half"), "{error}");
}

#[test]
fn a_stack_with_an_invalid_service_creates_nothing() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    for (wrong, expected) in [
        (
            "rng, stop_grace_period: 90000h",
            "services.later.stop_grace_period: ",
        ),
        ("rng, ports: ['81:80', '81:82']", "services.later.ports: "),
        ("no-such-image", "service later: no such image"),
    ] {
        let text = format!(
            "services:\n  rng: {{image: rng}}\n  later: {{depends_on: [rng], image: {wrong}}}\n"
        );
        let path = write_file(&cluster, "stack.yml", &text);

        let error = node.refused(&format!("stack deploy -c {} half", quote(path)));
        assert!(error.contains(expected), "{error}");
        assert_eq!(node.ok("stack ls -q"), "");
        assert!(!node.ok("network ls").contains("half_"));
    }
}
