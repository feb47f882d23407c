//! An isolated environment for one chapter, with a shell in it.
//!
//! It has its own network, processes and home directory, and no access to other machines. All ports
//! and folders are free, so the book can use the same ones as its readers.
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use super::chapter::{INTERRUPT, Matching, Step};
use super::output;
use crate::support::deadline::Deadline;
use crate::support::programs::{installed, minicloud, run, skip};

/// Timeout of a command. It is long because a build waits for other builds.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(180);
/// Timeout for the output that must appear before Ctrl-C is pressed.
const INTERRUPT_TIMEOUT: Duration = Duration::from_secs(30);
/// The shell prints this and the exit code on a separate line after each command.
const END: &str = "=== end of the command:";
/// Programs that the commands of the book use, and those that create the sandbox.
const PROGRAMS: &[&str] = &[
    "bash",
    "unshare",
    "ip",
    "curl",
    "dig",
    "openssl",
    "redis-cli",
];
/// Shell commands that set up a machine with a network interface.
const SET_UP: &str = "\
set -e
ip link set lo up
ip link add eth0 type veth peer name cable
ip addr add 192.0.2.10/24 dev eth0
ip link set eth0 up
ip link set cable up
hostname laptop
mount -t tmpfs tmpfs /var/lib
cd
set +e
";

pub(super) struct Sandbox {
    shell: Child,
    input: ChildStdin,
    lines: Receiver<String>,
    home: tempfile::TempDir,
    /// Whether a command did not end. The shell cannot run further commands then.
    stuck: bool,
}

/// The output and the exit code of a command. The code is `None` if the command has not ended.
#[derive(Debug)]
pub(super) struct CommandResult {
    pub lines: Vec<String>,
    pub code: Option<i32>,
}

impl Sandbox {
    /// Creates a sandbox. If this machine does not support it, reports why and returns `None`.
    pub(super) fn new(sources: &Path) -> Option<Sandbox> {
        if !installed(PROGRAMS) {
            return None;
        }
        // The sandbox hides the machine's /var/lib.
        if sources.starts_with("/var/lib") {
            skip("the source code is in /var/lib, which the sandbox replaces");
            return None;
        }

        let mut probe = unshare_flags();
        probe.extend(["ip", "link", "set", "lo", "up"]);
        let result = run("unshare", &probe);
        if result.code != Some(0) {
            skip(&format!(
                "this machine does not allow namespaces: {}",
                result.err.trim()
            ));
            return None;
        }

        Some(Sandbox::start(sources))
    }

    fn start(sources: &Path) -> Sandbox {
        let home = tempfile::tempdir().unwrap();
        let programs = home.path().join(".local/bin");
        prepare_home(home.path(), &programs, sources);

        let mut command = Command::new("unshare");
        command.args(unshare_flags());
        // If the tests run in the background of a script, they ignore Ctrl-C. The shell would
        // inherit this and could not change it.
        command.args(["env", "--default-signal=INT"]);
        command.args(["bash", "--noprofile", "--norc"]);
        set_environment(&mut command, home.path(), &programs);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit());

        let mut shell = command.spawn().unwrap();
        let input = shell.stdin.take().unwrap();
        let lines = read_lines(shell.stdout.take().unwrap());

        let mut sandbox = Sandbox {
            shell,
            input,
            lines,
            home,
            stuck: false,
        };
        sandbox.send(SET_UP);
        sandbox
    }

    fn send(&mut self, text: &str) {
        // If the shell has ended, the next command reports that it did not end.
        let _ = self
            .input
            .write_all(text.as_bytes())
            .and_then(|()| self.input.flush());
    }

    pub(super) fn is_stuck(&self) -> bool {
        self.stuck
    }

    pub(super) fn run(&mut self, step: &Step) -> CommandResult {
        let result = if step.is_interrupted() {
            self.run_and_interrupt(step)
        } else {
            self.run_to_end(step)
        };
        self.stuck = result.code.is_none();
        result
    }

    fn run_to_end(&mut self, step: &Step) -> CommandResult {
        let command = quoted(step);
        let print_end = print_end();
        self.send(&format!("eval {command} </dev/null 2>&1; {print_end}"));
        self.read_until(Vec::new(), COMMAND_TIMEOUT, |_| false)
    }

    /// Runs a command, waits for the output above `^C`, and presses Ctrl-C.
    fn run_and_interrupt(&mut self, step: &Step) -> CommandResult {
        // With job control, the command has its own process group, as on a terminal.
        let command = quoted(step);
        self.send(&format!(
            "set -m; eval {command} </dev/null 2>&1 & set +m; job=$!\n"
        ));

        let mut expected: Vec<String> = step
            .expected
            .iter()
            .take_while(|line| *line != INTERRUPT)
            .cloned()
            .collect();
        expected.push("...".to_owned());
        let before = self.read_until(Vec::new(), INTERRUPT_TIMEOUT, |lines| {
            output::matches(&expected, lines, step.matching.in_any_order)
        });

        let print_end = print_end();
        self.send(&format!("kill -INT -- -$job; wait $job; {print_end}"));
        let mut lines = before.lines;
        lines.push(INTERRUPT.to_owned());
        self.read_until(lines, COMMAND_TIMEOUT, |_| false)
    }

    /// Adds output to `lines` until the command ends, `is_enough` returns true, or time runs out.
    fn read_until(
        &mut self,
        mut lines: Vec<String>,
        timeout: Duration,
        is_enough: impl Fn(&[String]) -> bool,
    ) -> CommandResult {
        let mut deadline = Deadline::after(timeout);
        while !is_enough(&lines) && !deadline.has_passed() {
            let Ok(line) = deadline.receive(&self.lines) else {
                break;
            };

            if let Some(code) = line.strip_prefix(END) {
                // The end mark starts with a line break, which can add an empty line.
                lines.pop_if(|line| line.is_empty());
                let code = code.trim().parse().ok();
                return CommandResult { lines, code };
            }
            lines.push(line);
        }
        CommandResult { lines, code: None }
    }

    /// Returns the panic messages in the logs of all nodes in this sandbox.
    pub(super) fn panics(&mut self) -> String {
        let command = "grep -rh --include=minicloud.log 'panicked at' ~ /var/lib || true";
        let result = self.run(&Step {
            line: 0,
            command: command.to_owned(),
            expected: Vec::new(),
            matching: Matching::default(),
        });
        result.lines.join("\n")
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        // When the first process of the sandbox ends, the kernel ends all others.
        let _ = self.shell.kill();
        let _ = self.shell.wait();

        if std::thread::panicking() {
            eprintln!(
                "the home directory of this chapter was {}",
                self.home.path().display()
            );
        }
    }
}

fn quoted(step: &Step) -> String {
    shlex::try_quote(&step.command).unwrap().into_owned()
}

fn print_end() -> String {
    format!("printf '\\n{END} %d\\n' $?\n")
}

/// Reads the output in a separate thread, so that waiting for a line can have a timeout.
fn read_lines(output: ChildStdout) -> Receiver<String> {
    let (sender, lines) = channel();
    std::thread::spawn(move || {
        let mut output = BufReader::new(output);
        let mut line = Vec::new();
        while output
            .read_until(b'\n', &mut line)
            .is_ok_and(|bytes| bytes > 0)
        {
            let text = String::from_utf8_lossy(&line);
            let text = text.trim_end_matches(['\n', '\r']).to_owned();
            line.clear();
            if sender.send(text).is_err() {
                return;
            }
        }
    });
    lines
}

/// Returns the flags of `unshare`. Without root privileges, the sandbox needs its own user
/// namespace, in which the user is root.
fn unshare_flags() -> Vec<&'static str> {
    let mut flags = vec![
        "--net",
        "--mount",
        "--uts",
        "--pid",
        "--fork",
        "--mount-proc",
        "--kill-child",
    ];
    if !rustix::process::geteuid().is_root() {
        flags.push("--map-root-user");
    }
    flags
}

/// Creates a home directory with minicloud in `programs` and the source code in `~/minicloud`.
fn prepare_home(home: &Path, programs: &Path, sources: &Path) {
    use std::os::unix::fs::symlink;

    std::fs::create_dir_all(programs).unwrap();
    symlink(minicloud(), programs.join("minicloud")).unwrap();
    symlink(sources, home.join("minicloud")).unwrap();
    std::fs::create_dir(home.join("tmp")).unwrap();
    // On a terminal, curl shows no progress meter either.
    std::fs::write(home.join(".curlrc"), "no-progress-meter\n").unwrap();
}

/// Sets the environment variables of a user who has just logged in and has Rust installed.
fn set_environment(shell: &mut Command, home: &Path, programs: &Path) {
    for name in [
        "XDG_DATA_HOME",
        "XDG_RUNTIME_DIR",
        "MINICLOUD_DATA_DIR",
        "CARGO_TARGET_DIR",
        "http_proxy",
        "HTTP_PROXY",
        "ALL_PROXY",
    ] {
        shell.env_remove(name);
    }

    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut folders = vec![programs.to_owned()];
    folders.extend(std::env::split_paths(&path));
    shell
        .env("HOME", home)
        .env("TMPDIR", home.join("tmp"))
        .envs([crate::support::small_disk::NO_WARNING])
        .env("PATH", std::env::join_paths(folders).unwrap())
        .current_dir(home);

    shell
        .env("CARGO_HOME", folder_of_user("CARGO_HOME", ".cargo"))
        .env("RUSTUP_HOME", folder_of_user("RUSTUP_HOME", ".rustup"));
    // All chapters share the cache of compiled components.
    if std::env::var_os("MINICLOUD_CACHE_DIR").is_none() && !rustix::process::geteuid().is_root() {
        let cache = folder_of_user("XDG_CACHE_HOME", ".cache").join("minicloud");
        shell.env("MINICLOUD_CACHE_DIR", cache);
    }
}

/// Returns the folder in this environment variable, or `default` in the home directory of the user
/// who runs the tests.
fn folder_of_user(variable: &str, default: &str) -> PathBuf {
    match std::env::var_os(variable) {
        Some(folder) => PathBuf::from(folder),
        None => PathBuf::from(std::env::var_os("HOME").unwrap_or_default()).join(default),
    }
}
