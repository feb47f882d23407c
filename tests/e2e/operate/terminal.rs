//! Tasks and names cannot control the terminal of the user, and pipes get their exact bytes.
use std::io::Read;
use std::process::{Command, Stdio};

use crate::support::programs::{Background, installed};
use crate::support::{Cluster, Node, quote, wait_until};

/// Erases its line, sets the title of the window, and reverses the text after it.
const HOSTILE: &str = "hidden\r\x1b[2K\x1b]0;title\x07\u{9b}\u{202e}visible";
const ESCAPED: &str = r"hidden\r\x1b[2K\x1b]0;title\x07\u009b\u202evisible";
/// The longest that one command may take, for the program `timeout`.
const COMMAND_TIMEOUT: &str = "10m";

/// Runs a command on a pseudo-terminal, which `script` provides. Returns what the terminal receives
/// from standard output and standard error, with LF for CRLF.
fn on_terminal(node: &Node, command: &str) -> String {
    let command = node.command(command);
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words: Vec<String> = words.map(quote).collect();
    let line = format!("stty cols 250 rows 50; exec {}", words.join(" "));

    let mut script = Command::new("timeout");
    script
        .args([COMMAND_TIMEOUT, "script"])
        .args(["--quiet", "--command", &line, "/dev/null"]);
    script.env("SHELL", "/bin/sh").env_remove("NO_COLOR");
    script.stdin(Stdio::piped()).stdout(Stdio::piped());

    let mut script = script.spawn().unwrap();
    let mut text = String::new();
    let mut output = script.stdout.take().unwrap();
    output.read_to_string(&mut text).unwrap();
    script.wait().unwrap();
    text.replace("\r\n", "\n")
}

#[track_caller]
fn assert_escaped(node: &Node, command: &str) -> String {
    let text = on_terminal(node, command);
    assert!(text.contains(ESCAPED), "{command}: {text:?}");
    assert!(!text.contains(['\x07', '\u{9b}']), "{command}: {text:?}");
    text
}

/// Builds the image `noisy`, which prints `text`.
fn build_noisy(cluster: &Cluster, text: &str) {
    let data: String = text.bytes().map(|byte| format!("\\{byte:02x}")).collect();
    let module = format!(
        r#"(module
            (import "wasi_snapshot_preview1" "fd_write"
                (func $write (param i32 i32 i32 i32) (result i32)))
            (memory (export "memory") 1)
            (data (i32.const 16) "{data}")
            (func (export "_start")
                (i32.store (i32.const 0) (i32.const 16))
                (i32.store (i32.const 4) (i32.const {}))
                (drop (call $write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8)))))"#,
        text.len()
    );
    let path = cluster.folder().join("noisy.wat");
    std::fs::write(&path, module).unwrap();
    cluster.nodes[0].ok(&format!("build -t noisy {}", quote(path)));
}

#[test]
fn the_output_of_tasks_keeps_only_its_colours() {
    if !installed(&["script", "timeout"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let written = format!("{HOSTILE}\n\x1b[31mred\nplain\n");
    build_noisy(&cluster, &written);

    let file = cluster.folder().join("compose.yml");
    let services = "services:\n  noisy:\n    image: noisy\n    restart: 'no'\n";
    std::fs::write(&file, services).unwrap();
    let compose = format!("compose -p loud -f {}", quote(file));

    let up = assert_escaped(node, &format!("{compose} up"));
    assert!(up.contains("\x1b[31mred\x1b[0m\n"), "{up:?}");
    node.ok(&format!("{compose} up -d --force-recreate"));
    let logs = "service logs --tail 3 loud_noisy";
    wait_until("the log is complete", || node.ok(logs).contains("plain"));

    for command in [logs, &format!("{compose} logs"), "run --rm noisy"] {
        let text = assert_escaped(node, command);
        assert!(text.contains("\x1b[31mred\x1b[0m\n"), "{command}: {text:?}");
    }
    for command in [logs, &format!("{compose} logs")] {
        assert!(node.ok(command).contains(HOSTILE), "{command}");
        let raw = on_terminal(node, &format!("{command} --raw"));
        assert!(raw.contains(&written), "{command}: {raw:?}");
    }
    assert_eq!(node.ok("run --rm noisy"), written);
    assert_eq!(on_terminal(node, "run --rm --raw noisy"), written);
}

#[test]
fn names_labels_and_errors_are_escaped() {
    if !installed(&["script", "timeout"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let hostile = quote(HOSTILE);

    let content = cluster.folder().join("content");
    std::fs::write(&content, HOSTILE).unwrap();
    node.ok(&format!("config create settings {}", quote(content)));
    node.ok(&format!(
        "service create -d --name web --label com.docker.stack.namespace={hostile} \
         --mount type=bind,source=/missing/{hostile},target=/data --restart-condition none rng"
    ));
    wait_until("the task is rejected", || {
        node.ok("service ps web").contains("Rejected")
    });

    for command in [
        "stack ls",
        "stack ls -q",
        "stack ls --format {{.Name}}",
        r"stack ls --format 'table {{.Name}}\t{{.Services}}'",
        "config inspect -f {{.Spec.Data}} settings",
        "service ps --no-trunc web",
        "service inspect --pretty web",
        "config inspect --pretty settings",
        "events --since 10m --until 0s",
        &format!("stack services {}", quote(format!("no-{HOSTILE}"))),
        &format!("service ls --filter {hostile}"),
    ] {
        let text = assert_escaped(node, command);
        assert!(!text.contains('\x1b'), "{command}: {text:?}");
    }

    let json = on_terminal(node, "stack ls --format json");
    assert!(!json.contains('\u{9b}'), "{json:?}");
    let stacks: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(stacks[0]["name"], HOSTILE);
    assert_eq!(node.ok("stack ls -q"), format!("{HOSTILE}\n"));
}

#[test]
fn the_log_of_a_node_in_the_foreground_has_no_colours_in_a_file() {
    let cluster = Cluster::new();
    let (node, file) = (&cluster.nodes[0], cluster.folder().join("output"));
    node.ok("stop");

    let mut command = node.command("start --foreground");
    command.stderr(std::fs::File::create(&file).unwrap());
    let _process = Background::start(command);
    let log = || std::fs::read_to_string(&file).unwrap();
    wait_until("the node is ready", || log().contains("ready"));
    assert!(!log().contains('\x1b'), "{:?}", log());
}
