//! PostgreSQL with its default settings: alone on loopback, or with two synchronous standbys.
use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, ensure};
use rustix::process::Pid;

use crate::cluster::wait_until;
use crate::distant::Distant;
use crate::paths;
use crate::peer::free_address;
use crate::wrk::RUN_SECONDS;

/// PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;
const SERVERS: [&str; 3] = ["primary", "a", "b"];

pub(crate) struct Postgres {
    programs: PathBuf,
    folder: tempfile::TempDir,
    user: Option<u32>,
    /// Where clients reach the primary over TCP.
    host: IpAddr,
    port: u16,
}

impl Postgres {
    fn create(port: u16) -> anyhow::Result<Postgres> {
        let postgres = Postgres {
            programs: programs().context("PostgreSQL is not installed: run cargo xtask bench")?,
            folder: tempfile::tempdir()?,
            user: rustix::process::geteuid().is_root().then_some(NOBODY),
            host: Ipv4Addr::LOCALHOST.into(),
            port,
        };
        chown(postgres.folder.path(), postgres.user, None)?;
        postgres.run(
            "initdb",
            &["--no-locale", "--username", "postgres", "primary"],
        )?;
        Ok(postgres)
    }

    pub(crate) fn alone() -> anyhow::Result<Postgres> {
        let postgres = Postgres::create(free_address()?.port())?;
        let sockets = postgres.folder.path().display();
        let options = format!("-h 127.0.0.1 -k {sockets}");
        postgres.run(
            "pg_ctl",
            &["start", "-D", "primary", "-l", "log", "-o", &options],
        )?;
        Ok(postgres)
    }

    /// The servers talk over Unix sockets.
    pub(crate) fn with_standbys() -> anyhow::Result<Postgres> {
        let postgres = Postgres::create(5432)?;
        for index in 0..SERVERS.len() {
            postgres.start_member(index, "''", &[])?;
        }
        postgres.wait_for_standbys()?;
        postgres.query("create table t(a text)")?;
        Ok(postgres)
    }

    /// Each server has a machine of its own.
    pub(crate) fn on(machines: &Distant) -> anyhow::Result<Postgres> {
        let mut postgres = Postgres::create(5432)?;
        postgres.host = Distant::address(0);
        let rules =
            "local all all trust\nhost all all samenet trust\nhost replication all samenet trust\n";
        fs::write(postgres.folder.path().join("primary/pg_hba.conf"), rules)?;

        let primary = postgres.host.to_string();
        for index in 0..SERVERS.len() {
            let own = Distant::address(index).to_string();
            machines.on(index, || {
                postgres.start_member(index, &own, &["-h", &primary])
            })?;
        }
        postgres.wait_for_standbys()?;
        Ok(postgres)
    }

    /// `source` has the options with which a standby reaches the primary.
    fn start_member(&self, index: usize, listen: &str, source: &[&str]) -> anyhow::Result<()> {
        let (name, sockets) = (SERVERS[index], self.folder.path().display());
        if index > 0 {
            let copy = ["-R", "--checkpoint=fast", "-D", name];
            self.run("pg_basebackup", &[&copy, source].concat())?;
        }

        let (port, log) = (usize::from(self.port) + index, format!("{name}.log"));
        let options = format!(
            "-h {listen} -k {sockets} -p {port} -c cluster_name={name} -c synchronous_standby_names='2(a,b)'"
        );
        self.run("pg_ctl", &["start", "-D", name, "-l", &log, "-o", &options])
            .map(drop)
    }

    fn wait_for_standbys(&self) -> anyhow::Result<()> {
        wait_until("both standbys are synchronous", || {
            let query = "select count(*) from pg_stat_replication where sync_state = 'sync'";
            self.query(query).is_ok_and(|count| count.trim() == "2")
        })
    }

    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// The first process of the primary.
    pub(crate) fn pid(&self) -> anyhow::Result<Pid> {
        let text = fs::read_to_string(self.folder.path().join("primary/postmaster.pid"))?;
        let number = text.lines().next().and_then(|line| line.parse().ok());
        number
            .and_then(Pid::from_raw)
            .context("PostgreSQL names no process")
    }

    /// Returns the seconds for so many commits. As with SQLite, no client is between two of them.
    pub(crate) fn commit(&self, count: u32) -> anyhow::Result<f64> {
        let output = self.query(&format!(
            "do $$ declare began timestamptz := clock_timestamp(); begin \
             for i in 1..{count} loop insert into t values (repeat('x', 100)); commit; end loop; \
             perform set_config('bench.seconds', extract(epoch from clock_timestamp() - began)::text, false); end $$\n\
             show bench.seconds"
        ))?;
        Ok(output.trim().parse()?)
    }

    /// Returns how often per second these clients run a script of pgbench, with prepared statements over TCP.
    pub(crate) fn rate(&self, script: &str, clients: u32) -> anyhow::Result<f64> {
        fs::write(self.folder.path().join("script"), script)?;
        let host = self.host;
        let options = format!("-n -h {host} -M prepared -f script -c {clients} -T {RUN_SECONDS}");
        let report = self.run("pgbench", &Vec::from_iter(options.split(' ')))?;

        let rate = report
            .split_once("tps = ")
            .and_then(|(_, rest)| rest.split(' ').next());
        Ok(rate.context("pgbench reports no rate")?.parse()?)
    }

    /// Each line is a command.
    pub(crate) fn query(&self, lines: &str) -> anyhow::Result<String> {
        let commands = lines.lines().flat_map(|line| ["-c", line]);
        self.run(
            "psql",
            &Vec::from_iter(["-XAtq"].into_iter().chain(commands)),
        )
    }

    fn run(&self, program: &str, arguments: &[&str]) -> anyhow::Result<String> {
        let mut command = Command::new(self.programs.join(program));
        command
            .args(arguments)
            .current_dir(self.folder.path())
            .env_clear();
        command
            .env("PGHOST", self.folder.path())
            .env("PGPORT", self.port.to_string())
            .env("PGUSER", "postgres");
        command.env(
            "LD_LIBRARY_PATH",
            paths::release("../peers/usr/lib/x86_64-linux-gnu"),
        );
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }

        let output = command.output()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{program} has failed: {errors}");
        Ok(String::from_utf8(output.stdout)?)
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        for name in SERVERS {
            self.run("pg_ctl", &["stop", "-m", "immediate", "-D", name])
                .ok();
        }
    }
}

/// The folder of the programs of Debian's package, which may be only unpacked.
fn programs() -> Option<PathBuf> {
    let tops = [PathBuf::from("/"), paths::release("../peers")];
    let versions = tops
        .iter()
        .flat_map(|top| fs::read_dir(top.join("usr/lib/postgresql")));
    let mut folders = versions
        .flatten()
        .flatten()
        .map(|version| version.path().join("bin"));
    folders.find(|folder| folder.join("initdb").exists())
}
