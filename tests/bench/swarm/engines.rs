//! A swarm of Docker engines on this machine. Each has namespaces of its own, and a bridge in a further one connects
//! them, so they reach nothing else. This needs root. containerd leaves the empty folder `/opt/containerd`.
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use anyhow::{Context, ensure};
use rustix::process::Pid;

use crate::cluster::{quote, wait_until};
use crate::peer::{Missing, program};

pub(super) const IMAGE: &str = "busybox:local";
const NETWORK: &str = "192.0.2";

/// Runs in new namespaces for mounts, processes and the hostname. When it ends, all of its containers end too.
const ENGINE: &str = r#"
mount -t tmpfs tmpfs /run
hostname "$1"
echo "{\"deprecated-key-path\": \"$PWD/key.json\"}" > daemon.json
dockerd --config-file daemon.json --data-root "$PWD/data" --host "unix://$PWD/socket" \
    --cgroup-parent "/$2" --bridge none --iptables=false &
wait
"#;

pub(super) struct Engines {
    folder: tempfile::TempDir,
    /// The name of the cgroups, and of the namespace of the bridge. The other namespaces start with it.
    name: String,
    namespaces: Vec<String>,
    docker: PathBuf,
    pub processes: Vec<Child>,
}

impl Engines {
    /// The first engine is the manager.
    pub(super) fn start(count: usize) -> anyhow::Result<Engines> {
        let dockerd = program("dockerd", "docker.io")?;
        let busybox = program("busybox", "busybox-static")?;
        let mut engines = Engines {
            folder: tempfile::tempdir()?,
            name: format!("minicloud-bench-{}", std::process::id()),
            namespaces: Vec::new(),
            docker: program("docker", "docker.io")?,
            processes: Vec::new(),
        };

        let cannot_run =
            |error: anyhow::Error| Missing::because(format!("dockerd cannot run here: {error:#}"));
        engines.add_bridge().map_err(cannot_run)?;
        for index in 0..count {
            engines.add(index, &dockerd, &busybox).map_err(cannot_run)?;
        }

        engines.docker(0, &format!("swarm init --advertise-addr {NETWORK}.1"))?;
        let token = engines.docker(0, "swarm join-token -q worker")?;
        for index in 1..count {
            engines.docker(
                index,
                &format!("swarm join --token {} {NETWORK}.1", token.trim()),
            )?;
        }
        Ok(engines)
    }

    pub(super) fn docker(&self, index: usize, command: &str) -> anyhow::Result<String> {
        let socket = format!("unix://{}/{index}/socket", self.folder.path().display());
        let mut docker = Command::new(&self.docker);
        docker.env("DOCKER_CONFIG", self.folder.path());
        output(docker.args(["--host", &socket]), command)
    }

    pub(super) fn pids(&self) -> impl Iterator<Item = Pid> {
        self.processes.iter().map(Pid::from_child)
    }

    fn add_bridge(&mut self) -> anyhow::Result<()> {
        let hub = self.add_namespace(self.name.clone())?;
        ip(&format!("-n {hub} link add bridge0 up type bridge"))
    }

    fn add_namespace(&mut self, name: String) -> anyhow::Result<String> {
        ip(&format!("netns add {name}"))?;
        self.namespaces.push(name.clone());
        Ok(name)
    }

    fn add(&mut self, index: usize, dockerd: &Path, busybox: &Path) -> anyhow::Result<()> {
        let (hub, number) = (self.name.clone(), index + 1);
        let own = self.add_namespace(format!("{hub}-{number}"))?;
        ip(&format!(
            "-n {hub} link add port{number} up master bridge0 type veth peer name eth0 netns {own}"
        ))?;
        ip(&format!(
            "-n {own} address add {NETWORK}.{number}/24 dev eth0"
        ))?;
        ip(&format!("-n {own} link set eth0 up"))?;
        ip(&format!("-n {own} link set lo up"))?;

        // containerd and runc are unpacked beside dockerd.
        let programs = dockerd.parent().context("dockerd has no folder")?.display();
        let path = format!("{programs}:{programs}/../bin:{}", std::env::var("PATH")?);
        let folder = self.folder.path().join(index.to_string());
        std::fs::create_dir(&folder)?;
        let log = File::create(folder.join("log"))?;
        let process = Command::new("nsenter")
            .arg(format!("--net=/run/netns/{own}"))
            .args([
                "unshare",
                "--mount",
                "--uts",
                "--pid",
                "--kill-child",
                "--mount-proc",
            ])
            .args(["sh", "-ec", ENGINE, "sh", &format!("node{number}"), &hub])
            .env("PATH", path)
            .current_dir(&folder)
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        self.processes.push(process);

        let last_words = || {
            let log = std::fs::read_to_string(folder.join("log")).unwrap_or_default();
            log.lines().last().unwrap_or_default().to_owned()
        };
        wait_until("dockerd answers", || self.docker(index, "version").is_ok())
            .with_context(last_words)?;

        let (archive, files) = (
            quote(&folder.join("image.tar"))?,
            quote(&busybox.with_file_name(""))?,
        );
        output(
            &mut Command::new("tar"),
            &format!("-chf {archive} -C {files} busybox"),
        )?;
        self.docker(index, &format!("import {archive} {IMAGE}"))?;
        self.docker(
            index,
            &format!("run --rm --network none {IMAGE} /busybox true"),
        )
        .map(drop)
    }
}

impl Drop for Engines {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.kill();
            let _ = process.wait();
        }
        for namespace in &self.namespaces {
            let _ = ip(&format!("netns delete {namespace}"));
        }

        // A cgroup can be removed only when its killed processes are gone.
        let remove = format!(
            "/sys/fs/cgroup -depth -type d -path '*/{}*' -delete",
            self.name
        );
        let _ = wait_until("the cgroups are empty", || {
            output(&mut Command::new("find"), &remove).is_ok()
        });
    }
}

fn ip(arguments: &str) -> anyhow::Result<()> {
    output(&mut Command::new("ip"), arguments).map(drop)
}

fn output(command: &mut Command, arguments: &str) -> anyhow::Result<String> {
    let words = shlex::split(arguments).context("a quote is not closed")?;
    let output = command.args(words).output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{arguments}: {}", errors.trim());
    Ok(String::from_utf8(output.stdout)?)
}
