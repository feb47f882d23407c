//! Runs commands on a server over the system's `ssh`, whatever the login shell of the user is and prints.
//!
//! The login shell can be tcsh or fish, so it gets one line with quoted words, which starts `sh`. That marks the
//! start and the end of the output, because login scripts print text too.
use std::io::{self, Write};
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, bail};

use crate::flags::parse;

/// The exit code of `ssh` itself.
const SSH_FAILED: i32 = 255;
const MARK: &str = "\n--minicloud--\n";
/// The messages of `sudo` must be in English.
const WRAPPER: &str = r#"mark() { echo; echo --minicloud--; }; mark; mark >&2; LC_ALL=C "$@"; code=$?; mark; mark >&2; exit $code"#;

pub(super) struct Shell {
    pub destination: String,
    /// The program and its options.
    ssh: Vec<String>,
    /// Has the socket with which all commands share one login.
    control: tempfile::TempDir,
}

/// A command that has run to its end.
pub(super) struct Outcome {
    pub has_succeeded: bool,
    pub output: String,
    pub errors: String,
}

impl Shell {
    /// Does not connect yet.
    pub(super) fn new(destination: &str) -> anyhow::Result<Shell> {
        let ssh = std::env::var("MINICLOUD_SSH").unwrap_or_default();
        let mut ssh = parse::words(&ssh).map_err(|error| anyhow!("MINICLOUD_SSH: {error}"))?;
        if ssh.is_empty() {
            ssh.push("ssh".to_owned());
        }
        Ok(Shell {
            destination: destination.to_owned(),
            ssh,
            control: tempfile::tempdir().context("cannot create a temporary folder")?,
        })
    }

    /// The name or address to which `ssh` connects, after its configuration is applied.
    pub(super) fn host(&self) -> Option<String> {
        let output = self.ssh(&["-G"]).stderr(Stdio::null()).output().ok()?;
        let settings = String::from_utf8_lossy(&output.stdout);
        let host = settings
            .lines()
            .find_map(|line| line.strip_prefix("hostname "));
        host.map(str::to_owned)
    }

    /// Fails if the command has not started, or if its end is unknown.
    pub(super) fn run(&self, words: &[&str], input: &[u8]) -> anyhow::Result<Outcome> {
        let mut line = String::from("sh");
        for word in ["-c", WRAPPER, "sh"].iter().chain(words) {
            line += &format!(" {}", quote(word)?);
        }

        let mut command = self.ssh(&["-T"]);
        command
            .arg(line)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().map_err(|error| {
            anyhow!(
                "cannot run {}: {error}; install the client of OpenSSH",
                self.ssh[0]
            )
        })?;

        let mut stdin = child.stdin.take().context("ssh has no input")?;
        let ended = std::thread::scope(|scope| -> io::Result<_> {
            // If the command ends early, its error says more.
            scope.spawn(move || stdin.write_all(input).ok());
            child.wait_with_output()
        })?;

        let output = String::from_utf8_lossy(&ended.stdout);
        let errors = String::from_utf8_lossy(&ended.stderr);
        let destination = &self.destination;
        let said = last_line(&errors).or_else(|| last_line(&output));
        match (marked(&output), said) {
            (Some(output), _) => Ok(Outcome {
                has_succeeded: ended.status.success(),
                output: output.to_owned(),
                errors: marked(&errors).unwrap_or(&errors).to_owned(),
            }),
            _ if output.contains(MARK) => {
                bail!("the connection to {destination} has ended; repeat this command")
            }
            (_, said) if ended.status.code() == Some(SSH_FAILED) => bail!(
                "{}; check that 'ssh {destination}' works",
                said.unwrap_or("it has failed")
            ),
            (_, said) => bail!(
                "{destination} runs no commands: {}; log in as a user with a shell",
                said.unwrap_or("it ends the session")
            ),
        }
    }

    fn ssh(&self, options: &[&str]) -> Command {
        let mut command = Command::new(&self.ssh[0]);
        command.args(&self.ssh[1..]).args(options);
        command.args(["-o", "ControlMaster=auto", "-o", "ControlPersist=60", "-S"]);
        command.arg(self.control.path().join("ssh"));
        command.args(["--", &self.destination]);
        command
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        let _ = self.ssh(&["-O", "exit"]).output();
    }
}

impl Outcome {
    /// Why the command has failed.
    pub(super) fn reason(&self) -> &str {
        let mut lines = self.errors.lines().rev();
        let own = lines.find_map(|line| line.strip_prefix("error: "));
        own.filter(|text| !text.trim().is_empty())
            .or_else(|| last_line(&self.errors).filter(|line| *line != "error:"))
            .unwrap_or("it has failed without a message; see 'journalctl -u minicloud' there")
    }
}

fn marked(text: &str) -> Option<&str> {
    Some(text.split_once(MARK)?.1.rsplit_once(MARK)?.0)
}

fn last_line(text: &str) -> Option<&str> {
    text.lines().map(str::trim).rfind(|line| !line.is_empty())
}

/// Quotes a word for sh, tcsh and fish. Within single quotes, tcsh expands `!`, and fish `\`.
fn quote(word: &str) -> anyhow::Result<String> {
    if word.contains(char::is_control) {
        bail!("invalid argument {word:?}: remove its control characters");
    }

    let mut quoted = String::from("'");
    for character in word.chars() {
        match character {
            '\'' | '!' | '\\' => quoted += &format!(r"'\{character}'"),
            _ => quoted.push(character),
        }
    }
    Ok(quoted + "'")
}
