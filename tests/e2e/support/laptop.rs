//! A machine without a node, from which a user operates a cluster.
use std::path::Path;
use std::process::Command;

use super::namespace::{Namespace, in_namespace};
use super::programs::{Outcome, finish, minicloud};
use super::{Node, quote};

pub(crate) struct Laptop {
    home: tempfile::TempDir,
    namespace: Option<String>,
}

impl Laptop {
    /// `program` is `minicloud` on its search path.
    pub(crate) fn with_program(program: &Path, namespace: Option<&Namespace>) -> Laptop {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join("bin")).unwrap();
        std::os::unix::fs::symlink(program, home.path().join("bin/minicloud")).unwrap();
        let namespace = namespace.map(|namespace| namespace.name().to_owned());
        Laptop { home, namespace }
    }

    /// Replaces the `minicloud` on its search path.
    pub(crate) fn install(&self, program: &Path) {
        let link = self.home().join("bin/minicloud");
        std::fs::remove_file(&link).unwrap();
        std::os::unix::fs::symlink(program, link).unwrap();
    }

    pub(crate) fn new(namespace: Option<&Namespace>) -> Laptop {
        Laptop::with_program(Path::new(&minicloud()), namespace)
    }

    /// Creates a user with these flags and this name, and logs in at the manager.
    pub(crate) fn of_user(manager: &Node, user: &str) -> Laptop {
        let laptop = Laptop::new(None);
        laptop.log_in(manager, user);
        laptop
    }

    pub(crate) fn log_in(&self, manager: &Node, user: &str) {
        let token = manager.ok(&format!("user create -q {user}"));
        self.ok(&format!(
            "echo {} | minicloud login --name cloud - {}",
            quote(token),
            manager.ip
        ));
    }

    pub(crate) fn home(&self) -> &Path {
        self.home.path()
    }

    /// Prepares a line for a shell in the home directory.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = match &self.namespace {
            Some(namespace) => in_namespace(namespace, "bash"),
            None => Command::new("bash"),
        };
        let path = format!(
            "{}/bin:{}",
            self.home().display(),
            std::env::var("PATH").unwrap()
        );
        command
            .args(["-eo", "pipefail", "-c", line])
            .current_dir(self.home());
        command
            .env("HOME", self.home())
            .env("PATH", path)
            .env("USER", "admin");
        command
            .env("XDG_CONFIG_HOME", self.home().join(".config"))
            .env("XDG_RUNTIME_DIR", self.home());
        command
            .env_remove("MINICLOUD_DATA_DIR")
            .env_remove("MINICLOUD_CONTEXT");
        command
    }

    pub(crate) fn run(&self, line: &str) -> Outcome {
        finish(self.command(line), b"")
    }

    #[track_caller]
    pub(crate) fn ok(&self, line: &str) -> String {
        let outcome = self.run(line);
        assert_eq!(outcome.code, Some(0), "{line}: {outcome:?}");
        outcome.out
    }

    /// The last line of the errors must contain `reason`.
    #[track_caller]
    pub(crate) fn refused(&self, line: &str, reason: &str) {
        let outcome = self.run(line);
        let last = outcome.err.lines().last().unwrap_or_default();
        assert!(
            outcome.code != Some(0) && last.contains(reason),
            "{line}: {outcome:?}"
        );
    }
}
