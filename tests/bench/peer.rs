//! Other programs that minicloud is compared with. Each has a temporary folder and a free port, and
//! is killed when dropped.
use std::fmt;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context, bail};
use rustix::process::{Pid, Signal, kill_process};

use crate::cluster::wait_until;
use crate::paths;

/// Why a program cannot be used. The benchmark that needs it is skipped.
#[derive(Debug)]
pub(crate) struct Missing(String);

impl Missing {
    pub(crate) fn because(reason: String) -> Missing {
        Missing(reason)
    }
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Missing {}

/// Finds a program in `PATH`, or in the packages that `cargo xtask bench` has unpacked into the
/// target folder. `package` is its package in Debian.
pub(crate) fn program(program: &'static str, package: &'static str) -> Result<PathBuf, Missing> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut folders: Vec<PathBuf> = std::env::split_paths(&path).collect();
    folders.push(paths::release("../peers/usr/bin"));
    folders.push(paths::release("../peers/usr/sbin"));
    folders.push(paths::release("../peers/bin"));
    folders.push("/usr/sbin".into());

    for folder in folders {
        let file = folder.join(program);
        if file.is_file() {
            return Ok(file);
        }
    }
    Err(Missing(format!(
        "{program} is not installed: on Debian, run apt-get install {package}"
    )))
}

/// A running server.
pub(crate) struct ReferenceServer {
    process: Child,
    /// The working folder of the server. It is removed after the server has ended.
    _folder: tempfile::TempDir,
    pub address: SocketAddr,
}

impl ReferenceServer {
    /// Starts a server and waits until it listens. `arguments` returns its arguments for the given
    /// folder and address.
    pub(crate) fn start(
        program: &Path,
        arguments: impl FnOnce(&Path, SocketAddr) -> anyhow::Result<Vec<String>>,
    ) -> anyhow::Result<ReferenceServer> {
        ReferenceServer::start_at(program, free_address()?, arguments)
    }

    pub(crate) fn start_at(
        program: &Path,
        address: SocketAddr,
        arguments: impl FnOnce(&Path, SocketAddr) -> anyhow::Result<Vec<String>>,
    ) -> anyhow::Result<ReferenceServer> {
        let folder = tempfile::tempdir()?;
        let log = folder.path().join("log");
        let output = File::create(&log)?;
        let process = Command::new(program)
            .args(arguments(folder.path(), address)?)
            .current_dir(folder.path())
            .stdout(output.try_clone()?)
            .stderr(output)
            .spawn()
            .with_context(|| format!("cannot start {}", program.display()))?;
        let mut peer = ReferenceServer {
            process,
            _folder: folder,
            address,
        };

        wait_until("the server listens or ends", || {
            peer.has_ended() || TcpStream::connect_timeout(&address, Duration::from_secs(1)).is_ok()
        })?;
        if peer.has_ended() {
            bail!(
                "{} ended: {}",
                program.display(),
                std::fs::read_to_string(log).unwrap_or_default()
            );
        }
        Ok(peer)
    }

    pub(crate) fn pid(&self) -> Pid {
        Pid::from_child(&self.process)
    }

    /// Asks the server to end, and waits for it.
    pub(crate) fn stop(&mut self) {
        let _ = kill_process(self.pid(), Signal::TERM);
        let _ = wait_until("the server ends", || self.has_ended());
    }

    fn has_ended(&mut self) -> bool {
        self.process.try_wait().is_ok_and(|status| status.is_some())
    }
}

impl Drop for ReferenceServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// An address on which no program listens now.
pub(crate) fn free_address() -> anyhow::Result<SocketAddr> {
    Ok(TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?)
}
