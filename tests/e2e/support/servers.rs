//! Empty servers: containers of `systemd-nspawn` with Debian 12, its systemd and its `sshd`.
//!
//! Each has its own copy of the files, so it can reboot, and is on the network of [`Machines`].
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::laptop::Laptop;
use super::machines::Machines;
use super::programs::{Outcome, finish, in_target, installed, output, skip};
use super::{quote, wait_for, wait_until};

pub(crate) struct Servers {
    pub servers: Vec<Server>,
    /// It reaches `root@serverN` over SSH, and `shop.example.com` is `server1`. The user `admin` may use sudo.
    pub laptop: Laptop,
    pub machines: Machines,
    folder: tempfile::TempDir,
}

pub(crate) struct Server {
    pub root: PathBuf,
    number: usize,
    namespace: String,
    container: Option<Child>,
    control_groups: Vec<PathBuf>,
}

impl Servers {
    /// Returns `None` if the test must be skipped.
    pub(crate) fn start(count: usize, binary: &str) -> Option<Servers> {
        let debian = in_target("debian-12");
        if !installed(&["systemd-nspawn", "ssh", "ssh-keygen", "strip"]) {
            return None;
        }
        if !debian.exists() {
            skip("the files of Debian are missing: cargo xtask test --full installs them as root");
            return None;
        }

        let (machines, folder) = (Machines::new(count)?, tempfile::tempdir().unwrap());
        let program = folder.path().join("minicloud");
        output(&format!("strip -o {} {}", quote(&program), quote(binary)));
        let laptop = Laptop::with_program(&program, Some(&machines.hub));
        laptop.ok("ssh-keygen -q -t ed25519 -N '' -f key");

        let mut settings = String::from(
            "StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n",
        );
        settings += &format!("IdentityFile {}/key\n", laptop.home().display());
        let (mut servers, mut hosts) = (Vec::new(), String::from("10.77.0.1 shop.example.com\n"));
        for number in 1..=count {
            hosts += &format!("10.77.0.{number} server{number}\n");
            let mut server = Server {
                root: folder.path().join(format!("server{number}")),
                number,
                namespace: machines.machine(number).name().to_owned(),
                container: None,
                control_groups: Vec::new(),
            };
            server.prepare(&debian, &laptop.home().join("key.pub"));
            servers.push(server);
        }

        machines.hub.set_hosts(&hosts);
        // ssh finds its settings through /etc/passwd, not through HOME.
        fs::write(laptop.home().join("ssh_config"), settings).unwrap();
        laptop.ok(r#"printf '#!/bin/sh\nexec %s -F "$HOME/ssh_config" "$@"\n' "$(command -v ssh)" > s; install s bin/ssh"#);
        Some(Servers {
            servers,
            laptop,
            machines,
            folder,
        })
    }

    /// The binary without its symbols.
    pub(crate) fn program(&self) -> PathBuf {
        self.folder.path().join("minicloud")
    }
}

impl Server {
    fn prepare(&mut self, debian: &Path, key: &Path) {
        output(&format!("cp -a {} {}", quote(debian), quote(&self.root)));
        fs::write(
            self.root.join("etc/hostname"),
            format!("server{}\n", self.number),
        )
        .unwrap();
        fs::write(self.root.join("etc/resolv.conf"), "").unwrap();
        fs::copy(key, self.root.join("etc/ssh/keys")).unwrap();
        fs::write(
            self.root.join("etc/ssh/sshd_config.d/keys.conf"),
            "AuthorizedKeysFile /etc/ssh/keys\n",
        )
        .unwrap();
        fs::write(
            self.root.join("etc/sudoers.d/admin"),
            "admin ALL=NOPASSWD: ALL\n",
        )
        .unwrap();

        self.control_groups = self.create_control_groups();
        self.boot();
        self.ok("useradd --create-home --shell /bin/bash --password '*' admin");
    }

    /// Each systemd needs a tree of its own.
    fn create_control_groups(&self) -> Vec<PathBuf> {
        let mut groups = Vec::new();
        for line in fs::read_to_string("/proc/self/cgroup").unwrap().lines() {
            let (tree, own) = match Vec::from_iter(line.splitn(3, ':'))[..] {
                [_, "name=systemd", own] => ("systemd", own),
                [_, "memory", own] => ("memory", own),
                [_, "", own] if Path::new("/sys/fs/cgroup/unified").exists() => ("unified", own),
                [_, "", own] => ("", own),
                _ => continue,
            };
            let group = PathBuf::from(format!("/sys/fs/cgroup/{tree}{own}/{}", self.namespace));
            fs::create_dir(&group).unwrap();
            groups.push(group);
        }
        groups
    }

    pub(crate) fn boot(&mut self) {
        let enter = self
            .control_groups
            .iter()
            .map(|group| format!("echo $$ > {}/cgroup.procs; ", quote(group)));
        let line = format!(
            "{}exec systemd-nspawn --quiet --register=no --keep-unit --console=pipe --resolv-conf=off --boot \
             --machine {name} --network-namespace-path /run/netns/{name} --directory {}",
            String::from_iter(enter),
            quote(&self.root),
            name = self.namespace,
        );
        let mut command = Command::new("sh");
        command
            .args(["-c", &line])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        self.container = Some(command.spawn().unwrap());

        wait_for("the container has a process", || self.init());
        wait_until("the server has booted", || {
            self.init().is_some()
                && self
                    .run("test -d /run/systemd/system && systemctl is-active ssh")
                    .code
                    == Some(0)
        });
    }

    /// Limits the memory of the server with its page cache. Returns `false` if the control groups cannot.
    pub(crate) fn limit_memory(&self, bytes: u64) -> bool {
        let names = ["memory.limit_in_bytes", "memory.max"];
        let groups = self.control_groups.iter();
        let mut files = groups.flat_map(|group| names.map(|name| group.join(name)));
        files.any(|file| file.exists() && fs::write(file, bytes.to_string()).is_ok())
    }

    /// The number of processes that the kernel has killed for that limit.
    pub(crate) fn memory_kills(&self) -> u64 {
        let names = ["memory.oom_control", "memory.events"];
        let groups = self.control_groups.iter();
        let files = groups.flat_map(|group| names.map(|name| group.join(name)));
        let text = String::from_iter(files.flat_map(fs::read_to_string));
        let counts = text
            .lines()
            .filter_map(|line| line.strip_prefix("oom_kill "));
        counts.map(|count| count.parse::<u64>().unwrap()).sum()
    }

    /// Ends all processes of the server at once.
    pub(crate) fn pull_plug(&mut self) {
        if let Some(init) = self.init() {
            kill_process(init, Signal::KILL).unwrap();
        }
        if let Some(mut container) = self.container.take() {
            container.wait().unwrap();
        }
    }

    /// The systemd of the server. Until the container is complete, `systemd-nspawn` has other children.
    fn init(&self) -> Option<Pid> {
        let parent = self.container.as_ref()?.id();
        let children = fs::read_to_string(format!("/proc/{parent}/task/{parent}/children")).ok()?;
        let is_init = |pid: &&str| {
            fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name == "systemd\n")
        };
        Pid::from_raw(children.split_whitespace().find(is_init)?.parse().ok()?)
    }

    /// Runs a line of bash as root.
    pub(crate) fn run(&self, line: &str) -> Outcome {
        let init = self
            .init()
            .expect("the server runs")
            .as_raw_nonzero()
            .to_string();
        let mut command = Command::new("nsenter");
        command.args(["--all", "--target", &init, "env", "-i", "HOME=/root"]);
        command.args([
            "PATH=/usr/local/bin:/usr/sbin:/usr/bin",
            "bash",
            "-eo",
            "pipefail",
            "-c",
            line,
        ]);
        finish(command, b"")
    }

    #[track_caller]
    pub(crate) fn ok(&self, line: &str) -> String {
        let outcome = self.run(line);
        assert_eq!(
            outcome.code,
            Some(0),
            "server{}: {line}: {outcome:?}",
            self.number
        );
        outcome.out
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if std::thread::panicking() && self.init().is_some() {
            eprintln!("{}", self.run("journalctl -u minicloud -n 40 -o cat").out);
        }
        self.pull_plug();
        for group in &self.control_groups {
            let _ = Command::new("find")
                .arg(group)
                .args(["-type", "d", "-delete"])
                .status();
        }
    }
}
