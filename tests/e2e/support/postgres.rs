//! PostgreSQL on loopback, which accepts only connections with TLS and a password.
use std::fs;
use std::net::IpAddr;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use super::programs::{in_target, skip};

/// PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;

pub(crate) struct Postgres {
    programs: PathBuf,
    folder: tempfile::TempDir,
    user: Option<u32>,
}

impl Postgres {
    /// `keys` is a folder with `cert.pem` and `key.pem`. Returns `None` if the test must be skipped.
    pub(crate) fn start(ip: IpAddr, keys: &Path, password: &str) -> Option<Postgres> {
        let Some(programs) = programs() else {
            skip("PostgreSQL is not installed: cargo xtask test --full unpacks it");
            return None;
        };
        let postgres = Postgres {
            programs,
            folder: tempfile::tempdir().unwrap(),
            user: rustix::process::geteuid().is_root().then_some(NOBODY),
        };
        chown(postgres.folder.path(), postgres.user, None).unwrap();

        postgres.write("password", password.as_bytes());
        postgres.ok(
            "initdb",
            "--no-locale --no-sync -E UTF8 -U postgres --pwfile password data",
        );

        let settings = format!("listen_addresses='{ip}'\nunix_socket_directories=''\nssl=on");
        postgres.write("data/postgresql.auto.conf", settings.as_bytes());
        postgres.write("data/pg_hba.conf", b"hostssl all all all scram-sha-256");
        postgres.write("data/server.crt", &fs::read(keys.join("cert.pem")).unwrap());
        postgres.write("data/server.key", &fs::read(keys.join("key.pem")).unwrap());
        postgres.ok("pg_ctl", "start -D data -l log");
        Some(postgres)
    }

    fn write(&self, name: &str, content: &[u8]) {
        let path = self.folder.path().join(name);
        fs::write(&path, content).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        chown(path, self.user, None).unwrap();
    }

    fn ok(&self, program: &str, arguments: &str) {
        let output = self.run(program, arguments).unwrap();
        assert!(output.status.success(), "{program}: {output:?}");
    }

    fn run(&self, program: &str, arguments: &str) -> std::io::Result<Output> {
        let mut command = Command::new(self.programs.join(program));
        command
            .args(arguments.split(' '))
            .current_dir(self.folder.path());
        command.env_clear();
        command.env(
            "LD_LIBRARY_PATH",
            in_target("peers/usr/lib/x86_64-linux-gnu"),
        );
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }
        command.output()
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.run("pg_ctl", "stop -m immediate -D data").ok();
    }
}

/// The folder of the programs of Debian's package, which may be only unpacked.
fn programs() -> Option<PathBuf> {
    let tops = [PathBuf::from("/"), in_target("peers")];
    let versions = tops
        .iter()
        .flat_map(|top| fs::read_dir(top.join("usr/lib/postgresql")));
    let mut folders = versions
        .flatten()
        .flatten()
        .map(|version| version.path().join("bin"));
    folders.find(|folder| folder.join("initdb").exists())
}
