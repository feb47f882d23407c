//! `system`: installs a lone binary as a service of systemd, as the package does.
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use minicloud_node_base::disk;

use crate::input::home;
use crate::local_node::connect::holds_node;
use crate::local_node::data_dir::{default_folder, process_lives};
use crate::local_node::service::{self, Service, UNIT};
use crate::terminal::output::say;

const SYSTEM_UNIT: &str = include_str!("../../../../packaging/minicloud.service");
const USER_UNIT: &str = include_str!("../../../../packaging/minicloud-user.service");
const SYSUSERS: &str = include_str!("../../../../packaging/sysusers.conf");
const SYSUSERS_PATH: &str = "/etc/sysusers.d/minicloud.conf";
const PACKAGED_PROGRAM: &str = "/usr/bin/minicloud";

#[derive(Subcommand)]
pub(super) enum System {
    /// Install this binary and its service; 'init' and 'join' then use the service
    Install(Scope),
    /// Write the man pages to a folder
    Manual {
        /// Folder, for example /usr/local/share/man/man1
        folder: PathBuf,
    },
    /// Stop and remove the service; the binary and the node remain
    Uninstall(Scope),
}

#[derive(Args)]
pub(super) struct Scope {
    /// Use the systemd of this user instead of that of the system, which needs root
    #[arg(long)]
    user: bool,
}

impl System {
    pub(super) fn run(self, commands: fn() -> clap::Command) -> anyhow::Result<()> {
        match self {
            System::Install(scope) => install(scope.service()?),
            System::Manual { folder } => fs::create_dir_all(&folder)
                .and_then(|()| clap_mangen::generate_to(commands(), &folder))
                .with_context(|| format!("cannot write to {}", folder.display())),
            System::Uninstall(scope) => uninstall(scope.service()?),
        }
    }
}

impl Scope {
    fn service(self) -> anyhow::Result<Service> {
        match (Service::of_user(), self.user) {
            _ if !service::systemd_runs() => {
                bail!(
                    "this machine does not run systemd; let its service manager run 'minicloud start --foreground'"
                )
            }
            (Service::System, true) => {
                bail!("root has the service of the system; leave out --user")
            }
            (Service::User, false) => bail!("this needs root; use sudo, or add --user"),
            (service, _) => Ok(service),
        }
    }
}

fn install(service: Service) -> anyhow::Result<()> {
    let folder = default_folder()?;
    let adopts = holds_node(&folder) && Service::of_node(&folder).is_none();
    if adopts && process_lives(&folder) {
        bail!("the service cannot take over a running node; run 'minicloud stop' first");
    }

    match service {
        Service::System => write_system_files()?,
        Service::User => write_user_files(&folder)?,
    }
    service.systemctl(&["daemon-reload"])?;
    service.systemctl(&["enable", UNIT])?;
    if service == Service::User && run("loginctl", &["--no-ask-password", "enable-linger"]).is_err()
    {
        eprintln!(
            "warning: the node runs only while you are logged in; run 'sudo loginctl enable-linger $USER'"
        );
    }

    if adopts {
        service::hand_over(&folder)?;
        say!("The service is installed. Start its node with 'minicloud start'.");
    } else if holds_node(&folder) {
        say!("The service is installed. Its node uses this binary from its next start.");
    } else {
        say!("The service is installed. Continue with 'minicloud init' or 'minicloud join'.");
    }
    Ok(())
}

fn write_system_files() -> anyhow::Result<()> {
    let is_packaged = std::env::current_exe().is_ok_and(|own| own == Path::new(PACKAGED_PROGRAM));
    if is_packaged && Service::System.is_installed() {
        return Ok(());
    }

    // With a strict umask, the user of the service could not enter a new folder.
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o022));

    let program = "/usr/local/bin/minicloud";
    copy_program(Path::new(program))?;
    write(Path::new(SYSUSERS_PATH), SYSUSERS)?;
    run("systemd-sysusers", &[SYSUSERS_PATH])?;
    write(
        &Service::System.unit_path()?,
        &SYSTEM_UNIT.replace(PACKAGED_PROGRAM, program),
    )
}

fn write_user_files(folder: &Path) -> anyhow::Result<()> {
    let program = home::folder()?.join(".local/bin/minicloud");
    let unit = USER_UNIT
        .replace("@PROGRAM@", &in_unit(&program)?)
        .replace("@DATA_DIR@", &in_unit(folder)?);
    copy_program(&program)?;
    write(&Service::User.unit_path()?, &unit)
}

fn uninstall(service: Service) -> anyhow::Result<()> {
    let unit = service.unit_path()?;
    if !unit.exists() {
        bail!(
            "'minicloud system install' has installed no service; remove a package with 'apt remove minicloud'"
        );
    }

    service.systemctl(&["disable", "--now", UNIT])?;
    fs::remove_file(&unit).with_context(|| format!("cannot remove {}", unit.display()))?;
    if service == Service::System {
        let _ = fs::remove_file(SYSUSERS_PATH);
    }
    service.systemctl(&["daemon-reload"])?;
    say!("The service is removed.");
    Ok(())
}

/// Replaces the file in one step, because a node may be running from it.
fn copy_program(to: &Path) -> anyhow::Result<()> {
    if std::env::current_exe().is_ok_and(|own| own == to) {
        return Ok(());
    }

    let (own, permissions) = (Path::new("/proc/self/exe"), Permissions::from_mode(0o755));
    fs::create_dir_all(to.parent().unwrap_or(to))
        .and_then(|()| disk::copy_atomic(own, to, permissions))
        .with_context(|| format!("cannot write {}", to.display()))
}

fn in_unit(path: &Path) -> anyhow::Result<String> {
    let is_special = |c: char| c.is_control() || "\"'\\$".contains(c);
    match path.to_str().filter(|text| !text.contains(is_special)) {
        Some(text) => Ok(text.replace('%', "%%")),
        None => bail!(
            "a unit of systemd cannot name {}; use the service of the system",
            path.display()
        ),
    }
}

fn write(path: &Path, text: &str) -> anyhow::Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(path))
        .and_then(|()| fs::write(path, text))
        .and_then(|()| fs::File::open(path)?.sync_all())
        .with_context(|| format!("cannot write {}", path.display()))
}

fn run(program: &str, args: &[&str]) -> anyhow::Result<()> {
    let output = Command::new(program).args(args).output();
    let output = output.with_context(|| format!("cannot run {program}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "{program} has failed: {}",
        errors.trim()
    );
    Ok(())
}
