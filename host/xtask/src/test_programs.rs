//! Compiles test programs, runs them, and counts their results.
//!
//! `cargo test` would run one program after the other, although most tests wait for timers. It would
//! also count a test as passed that has skipped itself.
mod output;

use std::ffi::OsString;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};

use crate::cargo_message::value;
use crate::report::Tally;
use crate::run;

/// A program reports its progress after this many tests.
const PROGRESS_TESTS: usize = 50;
/// How long the output of a program is read after its end.
const LAST_LINES_TIMEOUT: Duration = Duration::from_secs(5);

/// The compiled program of a test.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TestProgram {
    path: PathBuf,
    /// The directory of its package. Tests expect to run there.
    package: PathBuf,
    variables: Vec<(&'static str, OsString)>,
}

/// What a program prints while it runs.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Shown {
    Nothing,
    Progress,
    /// The tests run one after the other, and show their output.
    Everything,
}

#[derive(Clone, Copy)]
enum Pipe {
    Output,
    Error,
}

impl TestProgram {
    /// Reads a message of Cargo. Returns `None` if it is not about a test program.
    fn from_message(message: &str) -> Option<TestProgram> {
        let (_, profile) = message.split_once("\"profile\":{")?;
        let (profile, _) = profile.split_once('}')?;
        if !profile.contains("\"test\":true") {
            return None;
        }

        let manifest = Path::new(value(message, "manifest_path")?);
        Some(TestProgram {
            path: value(message, "executable")?.into(),
            package: manifest.parent()?.to_owned(),
            variables: Vec::new(),
        })
    }

    /// The name of the test target, or that of the crate for unit tests.
    pub(crate) fn name(&self) -> &str {
        let file = self.path.file_name().and_then(|name| name.to_str());
        let file = file.unwrap_or_default();
        file.rsplit_once('-').map_or(file, |(name, _)| name)
    }

    /// Adds a variable to the environment of the tests.
    pub(crate) fn set_variable(&mut self, name: &'static str, value: impl Into<OsString>) {
        self.variables.push((name, value.into()));
    }

    /// Returns the names of the tests that these options select.
    pub(crate) fn list(&self, options: &[&str]) -> anyhow::Result<Vec<String>> {
        let listed = Command::new(&self.path)
            .args(["--list", "--format=terse"])
            .args(options)
            .output();
        let listed = listed.with_context(|| format!("cannot start {}", self.path.display()))?;

        let text = String::from_utf8_lossy(&listed.stdout);
        let names = text.lines().filter_map(|line| line.strip_suffix(": test"));
        Ok(names.map(str::to_owned).collect())
    }

    /// Runs the tests. Prints one line if all pass, and otherwise the output of those that fail.
    pub(crate) fn run(&self, options: &[&str], shown: Shown) -> anyhow::Result<Tally> {
        self.run_with(Command::new(&self.path), options, shown)
    }

    /// Like [`TestProgram::run`], with a low priority.
    pub(crate) fn run_in_background(&self, options: &[&str]) -> anyhow::Result<Tally> {
        let mut command = Command::new("nice");
        command.args(["-n", "15"]).arg(&self.path);
        self.run_with(command, options, Shown::Nothing)
    }

    fn run_with(
        &self,
        mut command: Command,
        options: &[&str],
        shown: Shown,
    ) -> anyhow::Result<Tally> {
        let started = Instant::now();
        command.args(options).current_dir(&self.package);
        command.envs(self.variables.iter().cloned());
        if shown == Shown::Everything {
            command.args(["--nocapture", "--test-threads", "1"]);
        }

        let mut child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .with_context(|| format!("cannot start {}", self.path.display()))?;
        let (out, err) = self.read(&mut child, shown)?;
        let status = child.wait()?;

        let mut tally = output::tally(&out, &err);
        if !status.success() {
            if shown != Shown::Everything {
                eprintln!("{err}{}", output::without_successes(&out));
            }
            if tally.failed.is_empty() {
                tally.failed.push(format!("{}: {status}", self.name()));
            }
        }

        let (name, seconds) = (self.name(), started.elapsed().as_secs());
        let (passed, failed) = (tally.passed, tally.failed.len());
        if passed + failed > 0 {
            eprintln!("{name}: {passed} passed and {failed} failed in {seconds} s");
        }
        Ok(tally)
    }

    /// Returns the standard output and the standard error of the program.
    fn read(&self, child: &mut Child, shown: Shown) -> anyhow::Result<(String, String)> {
        let (sender, lines) = channel();
        send_lines(child.stdout.take(), Pipe::Output, sender.clone());
        send_lines(child.stderr.take(), Pipe::Error, sender);

        let (mut out, mut err, mut ended) = (String::new(), String::new(), 0);
        let mut exited_at = None;
        loop {
            // If the program crashes, the servers of its tests can keep the pipes open.
            if exited_at.is_none() && child.try_wait()?.is_some() {
                exited_at = Some(Instant::now());
            }
            if exited_at.is_some_and(|at| at.elapsed() > LAST_LINES_TIMEOUT) {
                return Ok((out, err));
            }

            let (pipe, line) = match lines.recv_timeout(LAST_LINES_TIMEOUT) {
                Ok(line) => line,
                Err(RecvTimeoutError::Timeout) => continue,
                Err(RecvTimeoutError::Disconnected) => return Ok((out, err)),
            };
            if shown == Shown::Everything || output::is_alarming(&line) {
                eprintln!("{line}");
            }
            if shown == Shown::Progress && output::is_success(&line) {
                ended += 1;
                if ended % PROGRESS_TESTS == 0 {
                    eprintln!("{}: {ended} tests have ended", self.name());
                }
            }

            match pipe {
                Pipe::Output => out.extend([&line, "\n"]),
                Pipe::Error => err.extend([&line, "\n"]),
            }
        }
    }
}

fn send_lines(from: Option<impl Read + Send + 'static>, pipe: Pipe, to: Sender<(Pipe, String)>) {
    let lines = BufReader::new(from.expect("the program has this pipe")).split(b'\n');
    std::thread::spawn(move || {
        for line in lines.map_while(Result::ok) {
            let _ = to.send((pipe, String::from_utf8_lossy(&line).into_owned()));
        }
    });
}

/// Compiles these targets of the workspace in `folder`, and returns their test programs.
///
/// Clippy is the compiler for our own packages, so the build also checks their lints. `cargo clippy`
/// would go through all dependencies a second time, which takes four minutes on 2 cores.
pub(crate) fn build(folder: &str, targets: &[&str]) -> anyhow::Result<Vec<TestProgram>> {
    build_selected(folder, &[&["--workspace"], targets].concat())
}

/// Like [`build`], for any selection of packages, features and targets.
pub(crate) fn build_selected(folder: &str, selection: &[&str]) -> anyhow::Result<Vec<TestProgram>> {
    let messages = ["--no-run", "--message-format", "json-render-diagnostics"];
    let arguments = [&["test"], selection, &messages].concat();
    let mut cargo = with_lints(folder, &arguments);

    // The messages are on standard output. Progress and errors are on standard error.
    let output = cargo.stderr(Stdio::inherit()).output()?;
    if !output.status.success() {
        bail!("the code does not compile, or breaks a lint");
    }
    let messages = String::from_utf8_lossy(&output.stdout);
    Ok(messages
        .lines()
        .filter_map(TestProgram::from_message)
        .collect())
}

/// Prepares Cargo with Clippy as the compiler for our own packages.
pub(crate) fn with_lints(folder: &str, arguments: &[&str]) -> Command {
    let mut cargo = run::command(folder, &run::cargo_program(), arguments);
    cargo.env("RUSTC_WORKSPACE_WRAPPER", "clippy-driver");
    cargo.env("CLIPPY_ARGS", "--deny=warnings");
    cargo
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_of_cargo_name_the_test_programs() {
        let program = r#"{"reason":"compiler-artifact","manifest_path":"/m/host/net/Cargo.toml","target":{"test":true},"profile":{"test":true},"executable":"/m/target/debug/deps/net-1"}"#;
        let expected = TestProgram {
            path: "/m/target/debug/deps/net-1".into(),
            package: "/m/host/net".into(),
            variables: Vec::new(),
        };
        assert_eq!(TestProgram::from_message(program), Some(expected));

        let other_program =
            program.replace(r#""profile":{"test":true}"#, r#""profile":{"test":false}"#);
        assert_eq!(TestProgram::from_message(&other_program), None);
    }
}
