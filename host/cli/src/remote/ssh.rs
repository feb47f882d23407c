//! Installs minicloud on a server over the system's `ssh`, and runs commands there as root.
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, bail};
use sha2::{Digest, Sha256};

use crate::flags::parse;
use crate::input::program;
use crate::terminal::shell::shell_word;

/// The exit code of `ssh` itself.
const SSH_FAILED: i32 = 255;

const PROBE: &str = r#"echo "platform $(uname -s) $(uname -m)"; echo "user $(id -u)"
[ -d /run/systemd/system ] && echo systemd
[ -x /usr/bin/minicloud ] && echo package
sudo -n true 2>/dev/null && echo sudo
true"#;

/// Its argument is the SHA-256 of the binary, which comes on standard input.
const RECEIVE: &str = r#"set -e; mkdir -p /usr/local/bin; file=$(mktemp /usr/local/bin/.minicloud.XXXXXX)
trap 'rm -f "$file"' EXIT; cat >"$file"; chmod 755 "$file"
[ "$(sha256sum <"$file")" = "$1  -" ] || { echo "the binary has arrived damaged; try again" >&2; exit 1; }
"$file" --version | grep -q '^minicloud ' || { echo "the file is no binary of minicloud that runs there; name one with --binary" >&2; exit 1; }
sync "$file"; mv -f "$file" /usr/local/bin/minicloud; sync /usr/local/bin"#;

pub struct Server {
    destination: String,
    /// The program and its options.
    ssh: Vec<String>,
    /// Has the socket with which all commands share one login.
    control: tempfile::TempDir,
    needs_sudo: bool,
    program: &'static str,
}

impl Server {
    /// Installs the binary and the service. A server that has the package keeps its binary.
    pub fn prepare(destination: &str, binary: Option<&Path>) -> anyhow::Result<Server> {
        if let Some(binary) = binary {
            program::open(binary)?;
        }

        let ssh = std::env::var("MINICLOUD_SSH").unwrap_or_default();
        let mut ssh = parse::words(&ssh).map_err(|error| anyhow!("MINICLOUD_SSH: {error}"))?;
        if ssh.is_empty() {
            ssh.push("ssh".to_owned());
        }
        let mut server = Server {
            destination: destination.to_owned(),
            ssh,
            control: tempfile::tempdir().context("cannot create a temporary folder")?,
            needs_sudo: false,
            program: "/usr/bin/minicloud",
        };

        let facts = server.run(&["sh", "-c", PROBE], b"")?;
        let has = |fact: &str| facts.lines().any(|line| line.trim() == fact);
        if !has("systemd") {
            bail!(
                "{destination} does not run systemd; copy the binary there, and start the node by hand"
            );
        }
        server.needs_sudo = !has("user 0");
        if server.needs_sudo && !has("sudo") {
            bail!(
                "{destination} needs root; log in as root, or let this user run sudo without a password"
            );
        }
        let node = server.run(
            &[
                "sh",
                "-c",
                "[ -e /var/lib/minicloud/node.json ] && echo node; true",
            ],
            b"",
        )?;
        if node.lines().any(|line| line == "node") {
            bail!(
                "{destination} already has a node; to replace it, run 'minicloud leave' there first"
            );
        }
        if has("package") && binary.is_none() {
            return Ok(server);
        }

        let arch = std::env::consts::ARCH;
        if binary.is_none() && !has(&format!("platform Linux {arch}")) {
            bail!(
                "{destination} is no Linux machine with {arch}; name a binary for it with --binary"
            );
        }
        server.install(&binary.map_or_else(|| PathBuf::from("/proc/self/exe"), Path::to_owned))?;
        Ok(server)
    }

    fn install(&mut self, binary: &Path) -> anyhow::Result<()> {
        let content = std::fs::read(binary);
        let content = content.with_context(|| format!("cannot read {}", binary.display()))?;
        eprintln!(
            "Copying minicloud to {} ({} MiB)",
            self.destination,
            content.len() >> 20
        );

        let digest = hex::encode(Sha256::digest(&content));
        self.run(&["sh", "-c", RECEIVE, "sh", &digest], &content)?;
        self.program = "/usr/local/bin/minicloud";
        self.minicloud(&["system", "install"], "").map(drop)
    }

    /// Runs a command for the node of the server, and returns its output. Secrets belong in `input`, because
    /// other users of the server can see the arguments.
    pub fn minicloud(&self, args: &[&str], input: &str) -> anyhow::Result<String> {
        let program = [self.program, "--context", super::context::LOCAL];
        self.run(&[&program, args].concat(), input.as_bytes())
    }

    /// The name or address to which `ssh` connects, after its configuration is applied.
    pub fn host(&self) -> Option<String> {
        let output = self.ssh(&["-G"]).stderr(Stdio::null()).output().ok()?;
        let settings = String::from_utf8_lossy(&output.stdout);
        let host = settings
            .lines()
            .find_map(|line| line.strip_prefix("hostname "));
        host.map(str::to_owned)
    }

    fn run(&self, words: &[&str], input: &[u8]) -> anyhow::Result<String> {
        // The shell of the server splits the command again.
        let sudo: &[&str] = if self.needs_sudo {
            &["sudo", "-n"]
        } else {
            &[]
        };
        let quoted = [sudo, words].concat().into_iter().map(shell_word);

        let mut command = self.ssh(&["-T"]);
        command.arg(Vec::from_iter(quoted).join(" "));
        command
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
        let output = std::thread::scope(|scope| -> io::Result<_> {
            // If the command ends early, its error says more.
            scope.spawn(move || stdin.write_all(input).ok());
            child.wait_with_output()
        })?;

        let errors = String::from_utf8_lossy(&output.stderr);
        let last = errors
            .lines()
            .rfind(|line| !line.trim().is_empty())
            .unwrap_or("it has failed");
        let destination = &self.destination;
        match output.status.code() {
            Some(0) => {}
            Some(SSH_FAILED) => bail!("{}; check that 'ssh {destination}' works", last.trim()),
            _ => bail!("on {destination}: {}", last.trim_start_matches("error: ")),
        }
        for warning in errors
            .lines()
            .filter_map(|line| line.strip_prefix("warning: "))
        {
            eprintln!("warning: on {destination}: {warning}");
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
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

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.ssh(&["-O", "exit"]).output();
    }
}
