//! Programs that tests run in addition to the nodes. A test is skipped if its programs are not
//! installed.
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use super::deadline::Deadline;
use super::{COMMAND_TIMEOUT, TIMEOUT, wait_for, words};

/// A library that changes the clock of a program. It belongs to Debian's package `faketime`.
pub(crate) const LIBFAKETIME: &str = if cfg!(target_arch = "aarch64") {
    "/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1"
} else {
    "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"
};

pub(crate) const DEVELOPMENT_BUILD: &str = env!("CARGO_BIN_EXE_minicloud");
/// Names another binary for the tests than the development build.
const PROGRAM_VARIABLE: &str = "MINICLOUD_TEST_PROGRAM";

/// The path of the binary under test.
pub(crate) fn minicloud() -> String {
    std::env::var(PROGRAM_VARIABLE).unwrap_or_else(|_| DEVELOPMENT_BUILD.into())
}

/// Whether all of these programs are installed. If not, this reports the test as skipped, and the
/// test must return.
pub(crate) fn installed(programs: &[&str]) -> bool {
    let mut missing = programs.to_vec();
    missing.retain(|program| !is_in_path(program));

    if !missing.is_empty() {
        skip(&format!("not installed: {}", missing.join(", ")));
    }
    missing.is_empty()
}

/// Like [`installed`], for the Go that [`path_with_go`] finds.
pub(crate) fn has_go() -> bool {
    in_target("go/bin/go").exists() || installed(&["go"])
}

/// `cargo xtask test` installs Go if the machine has none, or one that is too old.
pub(crate) fn path_with_go() -> String {
    let usual = std::env::var("PATH").unwrap_or_default();
    format!("{}:{usual}", in_target("go/bin").display())
}

fn is_in_path(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| folder.join(program).is_file())
}

/// Reports that this test is skipped, in a line that `cargo xtask test` counts. With `CI=true`, the
/// test fails instead.
#[track_caller]
pub(crate) fn skip(reason: &str) {
    let is_ci = std::env::var("CI").is_ok_and(|value| value == "true");
    assert!(!is_ci, "no test may be skipped with CI=true: {reason}");

    // `eprintln!` is captured, and shown only for tests that fail.
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("?");
    let line = format!("test {test} skipped: {reason}\n");
    let _ = std::io::stderr().write_all(line.as_bytes());
}

/// A file that `cargo xtask test` installs in the target directory.
pub(crate) fn in_target(path: &str) -> PathBuf {
    let target = Path::new(DEVELOPMENT_BUILD).ancestors().nth(2);
    target
        .expect("the program is in the folder of a profile")
        .join(path)
}

/// The exit code and the output of a program.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// `None` if a signal ended the program.
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

/// Runs a program with these arguments and waits until it ends.
#[track_caller]
pub(crate) fn run(program: &str, arguments: &[&str]) -> Outcome {
    let mut command = Command::new(program);
    command.args(arguments);
    finish(command, b"")
}

/// Runs a command line and waits until it ends.
#[track_caller]
pub(crate) fn run_command(command: &str) -> Outcome {
    run_with_input(command, b"")
}

/// Runs a command line with this standard input and waits until it ends.
#[track_caller]
pub(crate) fn run_with_input(command: &str, input: &[u8]) -> Outcome {
    let words = words(command);
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]);
    finish(command, input)
}

/// Runs a command line and returns its standard output. The test fails unless the exit code is 0.
#[track_caller]
pub(crate) fn output(command: &str) -> String {
    let outcome = run_command(command);
    assert_eq!(outcome.code, Some(0), "{command}: {outcome:?}");
    outcome.out
}

#[track_caller]
pub(crate) fn finish(mut command: Command, input: &[u8]) -> Outcome {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap_or_else(|error| panic!("cannot start {command:?}: {error}"));

    let mut stdin = child.stdin.take().expect("standard input is a pipe");
    let input = input.to_owned();
    let writer = std::thread::spawn(move || stdin.write_all(&input));
    let output = child.wait_with_output().expect("the program ends");
    // The write fails if the program ends before it has read everything, which is not an error.
    let _ = writer.join();

    Outcome {
        code: output.status.code(),
        out: String::from_utf8_lossy(&output.stdout).into_owned(),
        err: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

/// A program that runs in the background. It is killed when dropped.
pub(crate) struct Background {
    child: Child,
    lines: Receiver<String>,
}

impl Background {
    /// Starts the program and reads its standard output line by line.
    pub(crate) fn start(mut command: Command) -> Background {
        let mut child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the program starts");

        let stdout = child.stdout.take().expect("standard output is a pipe");
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            for line in BufReader::new(stdout).lines().map_while(Result::ok) {
                if sender.send(line).is_err() {
                    return;
                }
            }
        });
        Background { child, lines }
    }

    /// The next line, if the program has already written one.
    pub(crate) fn pending_line(&self) -> Option<String> {
        self.lines.try_recv().ok()
    }

    /// Waits for the next line. Returns `None` if the program has closed its output.
    #[track_caller]
    pub(crate) fn next_line(&self) -> Option<String> {
        self.next_line_within(TIMEOUT)
    }

    #[track_caller]
    fn next_line_within(&self, timeout: Duration) -> Option<String> {
        match Deadline::after(timeout).receive(&self.lines) {
            Ok(line) => Some(line),
            Err(RecvTimeoutError::Disconnected) => None,
            Err(RecvTimeoutError::Timeout) => panic!("the program wrote no line in {timeout:?}"),
        }
    }

    /// Waits for the next line that contains `text`. The test fails if the program ends first.
    #[track_caller]
    pub(crate) fn line_with(&self, text: &str) -> String {
        self.find_line(text, TIMEOUT)
    }

    /// Like [`Background::line_with`], if a node must compile components first. With an empty cache, that can take minutes.
    #[track_caller]
    pub(crate) fn line_after_compiling(&self, text: &str) -> String {
        self.find_line(text, COMMAND_TIMEOUT)
    }

    #[track_caller]
    fn find_line(&self, text: &str, timeout: Duration) -> String {
        while let Some(line) = self.next_line_within(timeout) {
            if line.contains(text) {
                return line;
            }
        }
        panic!("the program ended without a line that contains '{text}'")
    }

    /// Sends a signal to the program, but not to its children.
    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("the program runs");
    }

    /// Waits until the program ends and returns its exit code.
    #[track_caller]
    pub(crate) fn code(&mut self) -> Option<i32> {
        let status = wait_for("the program ends", || {
            self.child.try_wait().expect("the program is our child")
        });
        status.code()
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The processes that any thread of `parent` has started.
pub(crate) fn children(parent: Pid) -> Vec<Pid> {
    let line = format!("PPid:\t{}\n", parent.as_raw_nonzero());
    let mut children = Vec::new();
    for process in std::fs::read_dir("/proc").unwrap().flatten() {
        let status = std::fs::read_to_string(process.path().join("status"));
        if status.is_ok_and(|status| status.contains(&line))
            && let Ok(number) = process.file_name().to_string_lossy().parse()
        {
            children.extend(Pid::from_raw(number));
        }
    }
    children
}
