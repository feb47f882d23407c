//! Installs minicloud on a server over SSH, and runs its commands there as root.
mod shell;

use std::io::Read;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail};
use minicloud_client::types::Info;
use sha2::{Digest, Sha256};

use crate::input::program::Source;
use crate::input::space;
use shell::{Outcome, Shell};

const SYSTEM_FOLDER: &str = "/var/lib/minicloud";
const PACKAGED: &str = "/usr/bin/minicloud";
const COPIED: &str = "/usr/local/bin/minicloud";
/// A new manager waits a minute for its vote.
const START_TIMEOUT: Duration = Duration::from_secs(90);
const START_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Prints a fact on each line. Like the other scripts, it has only one line itself.
const PROBE: &str = concat!(
    r#"echo "platform $(uname -s) $(uname -m)"; echo "hostname $(uname -n)"; "#,
    r#"echo "uid $(id -u)"; echo "user $(id -un)"; "#,
    "[ -d /run/systemd/system ] && echo systemd; ",
    "[ -x /usr/bin/minicloud ] && echo package; ",
    "[ -x /usr/local/bin/minicloud ] && echo binary; ",
    "command -v sudo >/dev/null && echo sudo; true",
);

/// The facts that need root. Its argument is the data directory.
const PROBE_AS_ROOT: &str = concat!(
    r#"[ -e "$1/node.json" ] && echo node; [ -d "$1" ] || set -- "${1%/*}"; "#,
    r#"echo "free $(($(stat -f -c '%a * %S' "$1/")))"; true"#,
);

/// Its argument is the SHA-256 of the binary, which comes on standard input.
const RECEIVE: &str = concat!(
    r#"set -e; umask 022; fail() { echo "$1" >&2; exit 1; }; "#,
    r#"mkdir -p /usr/local/bin; file=$(mktemp /usr/local/bin/.minicloud.XXXXXX); trap 'rm -f "$file"' EXIT; "#,
    r#"error=$(cat 2>&1 >"$file") || fail "cannot write to /usr/local/bin: ${error##*: }"; chmod 755 "$file"; "#,
    r#"[ "$(sha256sum <"$file")" = "$1  -" ] || fail "the binary has arrived damaged; try again"; "#,
    r#"[ -x "$file" ] || fail "/usr/local/bin is mounted with noexec; mount it with exec, or install the package"; "#,
    r#""$file" --version | grep -q '^minicloud ' || "#,
    r#"fail "the file is no binary of minicloud that runs there; name one with --binary"; "#,
    r#"sync "$file"; mv -f "$file" /usr/local/bin/minicloud; sync /usr/local/bin"#,
);

/// Without this file, the next node replaces the others.
const FORGET_NODE: &str = r#"systemctl stop minicloud; rm -f "$1/node.json""#;

pub(crate) struct Server {
    shell: Shell,
    /// The output of the probes.
    facts: String,
    binary: Option<Source>,
    /// Whether `sudo` allows only the program that is installed.
    is_restricted: bool,
    program: &'static str,
}

impl Server {
    /// Finds out what the server has, and changes nothing. `binary` is the file or the release that
    /// [`Server::install`] uses.
    pub(crate) fn connect(destination: &str, binary: Option<&Path>) -> anyhow::Result<Server> {
        let binary = binary.map(Source::new).transpose()?;

        let shell = Shell::new(destination)?;
        let mut server = Server {
            facts: shell.run(&["sh", "-c", PROBE], b"")?.output,
            shell,
            binary,
            is_restricted: false,
            program: PACKAGED,
        };
        if !server.has("systemd") {
            bail!(
                "{destination} does not run systemd; copy the binary there, and start the node by hand"
            );
        }
        if !server.has("uid 0") && !server.has("sudo") {
            bail!("{destination} has no sudo; log in as root, or install sudo");
        }
        if !server.has("package") {
            server.program = COPIED;
        }

        let probed = server.as_root(&["sh", "-c", PROBE_AS_ROOT, "sh", SYSTEM_FOLDER], b"")?;
        if probed.has_succeeded {
            server.facts += &probed.output;
        } else {
            server.use_installed_program(&probed)?;
        }
        Ok(server)
    }

    /// `sudo` refuses a shell. It may still allow minicloud.
    fn use_installed_program(&mut self, refusal: &Outcome) -> anyhow::Result<()> {
        let is_installed = self.binary.is_none() && (self.has("package") || self.has("binary"));
        if !is_installed || self.minicloud(&["--version"], "").is_err() {
            let (destination, user) = (&self.shell.destination, self.fact("user"));
            let reason = refusal.reason().trim_start_matches("sudo: ");
            let line = if reason.contains("must have a tty") {
                format!("Defaults:{user} !requiretty")
            } else {
                format!("{user} ALL=NOPASSWD: ALL")
            };
            bail!(
                "sudo on {destination} refuses: {reason}; log in as root, or add '{line}' to its sudoers"
            );
        }

        self.is_restricted = true;
        let info = self.ask_node(&["info"]);
        if !info.is_err_and(|error| error.to_string().contains("no node in ")) {
            self.facts += "node\n";
        }
        Ok(())
    }

    pub(crate) fn has_node(&self) -> bool {
        self.has("node")
    }

    pub(crate) fn hostname(&self) -> &str {
        self.fact("hostname")
    }

    /// The name or address to which `ssh` connects.
    pub(crate) fn host(&self) -> Option<String> {
        self.shell.host()
    }

    /// Installs the binary and the service. A server that has the package keeps its binary.
    pub(crate) fn install(&mut self) -> anyhow::Result<()> {
        let destination = self.shell.destination.clone();
        if let Ok(free_bytes) = self.fact("free").parse() {
            space::check_free(Path::new(SYSTEM_FOLDER), free_bytes)
                .map_err(|error| anyhow!("on {destination}: {error}"))?;
        }
        if self.has("package") && self.binary.is_none() {
            return Ok(());
        }

        if !self.is_restricted {
            self.copy_binary()?;
            self.program = COPIED;
        }
        self.minicloud(&["system", "install"], "").map(drop)
    }

    fn copy_binary(&self) -> anyhow::Result<()> {
        let destination = &self.shell.destination;
        let Some(arch) = self.fact("platform").strip_prefix("Linux ") else {
            bail!("{destination} is no Linux machine; a node needs Linux");
        };
        let own = Source::File("/proc/self/exe".into());
        let source = match &self.binary {
            Some(source) => source,
            None if cfg!(has_node) && arch == std::env::consts::ARCH => {
                minicloud_bundled::require_build_tools()?;
                &own
            }
            None => bail!(
                "{destination} needs a binary for Linux on {arch}; name it, or the folder or the URL of a release, with --binary"
            ),
        };

        let mut content = Vec::new();
        let read = source
            .binary_for(destination, arch)?
            .file
            .read_to_end(&mut content);
        read.context("cannot read the binary")?;
        eprintln!(
            "Copying minicloud to {destination} ({} MiB)",
            content.len() >> 20
        );

        let digest = hex::encode(Sha256::digest(&content));
        self.run(&["sh", "-c", RECEIVE, "sh", &digest], &content)
            .map(drop)
    }

    /// Runs a command for the node of the service, and never for another one on the server. Returns its output.
    pub(crate) fn ask_node(&self, args: &[&str]) -> anyhow::Result<String> {
        let program = [self.program, "--data-dir", SYSTEM_FOLDER];
        self.run(&[&program, args].concat(), b"")
    }

    /// Runs a command that needs no node, and returns its output. Secrets belong in `input`, because
    /// other users of the server can see the arguments.
    pub(crate) fn minicloud(&self, args: &[&str], input: &str) -> anyhow::Result<String> {
        let program = [self.program, "--context", super::context::LOCAL];
        self.run(&[&program, args].concat(), input.as_bytes())
    }

    /// Describes the node. Waits if it is starting, as after a command that was interrupted.
    pub(crate) fn info(&self) -> anyhow::Result<Info> {
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            // The warnings of this command would repeat those of `join`.
            let words = ["--data-dir", SYSTEM_FOLDER, "info", "--format=json"];
            let outcome = self.as_root(&[&[self.program][..], &words].concat(), b"")?;
            if outcome.has_succeeded {
                return serde_json::from_str(&outcome.output)
                    .context("the node has sent an invalid description");
            }
            if !outcome.reason().contains("still starting") || Instant::now() > deadline {
                return Err(self.error(&outcome));
            }
            std::thread::sleep(START_POLL_INTERVAL);
        }
    }

    /// Removes the node that this command has created, if there is one. Its volumes stay.
    pub(crate) fn remove_node(&self) -> anyhow::Result<()> {
        match self.ask_node(&["leave", "--force"]) {
            Err(error) if error.to_string().contains("no node in ") => Ok(()),
            Err(_) if !self.is_restricted => self
                .run(&["sh", "-c", FORGET_NODE, "sh", SYSTEM_FOLDER], b"")
                .map(drop),
            left => left.map(drop),
        }
    }

    fn run(&self, words: &[&str], input: &[u8]) -> anyhow::Result<String> {
        let outcome = self.as_root(words, input)?;
        if !outcome.has_succeeded {
            return Err(self.error(&outcome));
        }

        let lines = outcome.errors.lines();
        for warning in lines.filter_map(|line| line.strip_prefix("warning: ")) {
            eprintln!("warning: on {}: {warning}", self.shell.destination);
        }
        Ok(outcome.output)
    }

    fn as_root(&self, words: &[&str], input: &[u8]) -> anyhow::Result<Outcome> {
        if self.has("uid 0") {
            return self.shell.run(words, input);
        }
        self.shell.run(&[&["sudo", "-n"], words].concat(), input)
    }

    fn error(&self, outcome: &Outcome) -> anyhow::Error {
        anyhow!("on {}: {}", self.shell.destination, outcome.reason())
    }

    fn has(&self, fact: &str) -> bool {
        self.facts.lines().any(|line| line == fact)
    }

    fn fact(&self, name: &str) -> &str {
        let mut facts = self.facts.lines().filter_map(|line| line.split_once(' '));
        let found = facts.find(|(own, _)| *own == name);
        found.map_or("", |(_, value)| value)
    }
}

/// Whether `init` or `join` has found the node of another command, which must stay.
pub(crate) fn has_met_another_node(error: &anyhow::Error) -> bool {
    let message = error.to_string();
    ["a node is already", "a node already", "in use by process"]
        .iter()
        .any(|part| message.contains(part))
}
