//! A Linux network namespace: a machine with interfaces and ports of its own.
use std::ffi::OsStr;
use std::fs::File;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use rustix::thread::move_into_link_name_space;

use super::programs::{installed, output, run_command, skip};

/// The number of the next namespace, so that tests can use the same names.
static NEXT: AtomicU32 = AtomicU32::new(0);

/// A network namespace of this test. It is removed when dropped.
pub(crate) struct Namespace {
    name: String,
}

impl Namespace {
    /// Creates a namespace whose loopback interface is up.
    ///
    /// Returns `None`, and reports the test as skipped, if that is not possible here.
    pub(crate) fn create(name: &str) -> Option<Namespace> {
        if !installed(&["ip"]) {
            return None;
        }

        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let name = format!("mc{}-{number}-{name}", std::process::id());
        let created = run_command(&format!("ip netns add {name}"));
        if created.code != Some(0) {
            skip(&format!(
                "cannot create a network namespace, which needs root: {}",
                created.err.trim()
            ));
            return None;
        }

        let namespace = Namespace { name };
        namespace.ip("link set lo up");
        Some(namespace)
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Runs a command of `ip` in this namespace.
    #[track_caller]
    pub(crate) fn ip(&self, command: &str) {
        output(&format!("ip -n {} {command}", self.name));
    }

    /// Prepares a program to run in this namespace.
    pub(crate) fn command(&self, program: &str) -> Command {
        in_namespace(&self.name, program)
    }

    /// Calls a function in this namespace. The sockets that it creates stay there.
    pub(crate) fn enter<T: Send>(&self, call: impl FnOnce() -> T + Send) -> T {
        let namespace = File::open(Path::new("/run/netns").join(&self.name)).unwrap();
        let inside = || {
            move_into_link_name_space(namespace.as_fd(), None).unwrap();
            call()
        };

        // `skip` takes the name of the test from its thread.
        let test = std::thread::current().name().unwrap_or("?").to_owned();
        let thread = std::thread::Builder::new().name(test);
        std::thread::scope(|scope| thread.spawn_scoped(scope, inside).unwrap().join().unwrap())
    }

    /// Sets `/etc/resolv.conf` for the programs that start in this namespace from now on.
    pub(crate) fn set_resolver(&self, settings: &str) {
        std::fs::create_dir_all(self.etc()).unwrap();
        std::fs::write(self.etc().join("resolv.conf"), settings).unwrap();
        // Otherwise, the programs might ask systemd-resolved.
        std::fs::write(self.etc().join("nsswitch.conf"), "hosts: files dns\n").unwrap();
    }

    /// Sets `/etc/hosts` in the same way.
    pub(crate) fn set_hosts(&self, hosts: &str) {
        self.set_resolver("");
        std::fs::write(self.etc().join("hosts"), hosts).unwrap();
    }

    /// `ip netns exec` shows the files of this folder in `/etc`.
    fn etc(&self) -> PathBuf {
        Path::new("/etc/netns").join(&self.name)
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        run_command(&format!("ip netns del {}", self.name));
        let _ = std::fs::remove_dir_all(self.etc());
    }
}

/// Runs a test in a namespace that has only a loopback interface. The nodes that it starts cannot
/// reach other machines or their name servers, even if a guard fails.
pub(crate) fn isolated(test: impl FnOnce() + Send) {
    if let Some(namespace) = Namespace::create("isolated") {
        namespace.enter(test);
    }
}

/// Prepares a program to run in the network namespace with this name.
pub(crate) fn in_namespace(name: &str, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", name]).arg(program);
    command
}
