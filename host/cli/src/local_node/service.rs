//! The node of the default data directory as a service of systemd: of the system for root, and of the user
//! otherwise.
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown, lchown};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};
use minicloud_daemon::{DaemonRequest, SERVICE_ERROR, SERVICE_MARKER, SERVICE_REQUEST};
use rustix::process::{Gid, Uid, geteuid};

use super::data_dir::{Choice, default_folder};
use crate::input::{home, space};

pub(crate) const UNIT: &str = "minicloud.service";
pub(crate) const SYSTEM_FOLDER: &str = "/var/lib/minicloud";
/// `system install` writes to the first one.
const SYSTEM_UNITS: [&str; 3] = [
    "/etc/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Service {
    System,
    User,
}

impl Service {
    /// The kind of service that this user can have.
    pub(crate) fn of_user() -> Service {
        if geteuid().is_root() {
            Service::System
        } else {
            Service::User
        }
    }

    /// The service that runs the node in `folder`.
    pub(crate) fn of_node(folder: &Path) -> Option<Service> {
        let is_default = default_folder().is_ok_and(|default| default == folder);
        let service = Service::of_user();
        (is_default && folder.join(SERVICE_MARKER).exists() && service.is_installed())
            .then_some(service)
    }

    pub(crate) fn is_installed(self) -> bool {
        let has_unit = match self {
            Service::System => SYSTEM_UNITS
                .iter()
                .any(|units| Path::new(units).join(UNIT).exists()),
            Service::User => self.unit_path().is_ok_and(|unit| unit.exists()),
        };
        has_unit && systemd_runs()
    }

    pub(crate) fn unit_path(self) -> anyhow::Result<PathBuf> {
        if self == Service::System {
            return Ok(Path::new(SYSTEM_UNITS[0]).join(UNIT));
        }
        Ok(home::config_folder()?.join("systemd/user").join(UNIT))
    }

    /// Starts the node, and returns when it is ready.
    pub(crate) fn start(self, request: &DaemonRequest) -> anyhow::Result<()> {
        let folder = &request.data_dir;
        let _ = fs::remove_file(folder.join(SERVICE_ERROR));
        write_for_owner(folder, SERVICE_REQUEST, &serde_json::to_vec(request)?)?;

        // The previous process of the unit may still be ending.
        let started = self.systemctl(&["restart", UNIT]);
        let _ = fs::remove_file(folder.join(SERVICE_REQUEST));
        let mut error = OpenOptions::new();
        let error = error
            .read(true)
            .custom_flags(rustix::fs::OFlags::NOFOLLOW.bits().cast_signed());
        match error
            .open(folder.join(SERVICE_ERROR))
            .and_then(std::io::read_to_string)
        {
            Ok(message) if started.is_err() && !message.is_empty() => bail!(message),
            // On a full disk, the node cannot write its error.
            _ => started.map_err(|error| space::check(folder).err().unwrap_or(error)),
        }
    }

    pub(crate) fn systemctl(self, args: &[&str]) -> anyhow::Result<()> {
        let scope = if self == Service::System {
            "--system"
        } else {
            "--user"
        };
        let output = Command::new("systemctl").arg(scope).args(args).output();
        let output = output.context("cannot run systemctl")?;
        if !output.status.success() {
            let errors = String::from_utf8_lossy(&output.stderr);
            bail!(
                "'systemctl {}' has failed: {}; see 'journalctl {scope} -u minicloud'",
                args.join(" "),
                errors
                    .lines()
                    .next()
                    .unwrap_or_default()
                    .trim_end_matches('.')
            );
        }
        Ok(())
    }
}

/// Lets the service run the new node in `folder`, if it is installed and the user has chosen no folder.
pub(crate) fn offer_new_node(choice: &Choice, folder: &Path) -> anyhow::Result<()> {
    if choice.is_given() {
        return Ok(());
    }
    if Service::of_user().is_installed() {
        return hand_over(folder);
    }
    if Service::System.is_installed() {
        eprintln!(
            "warning: this node will not start after a reboot; for that, run this command with sudo"
        );
    }
    Ok(())
}

/// Makes the service responsible for the folder.
pub(crate) fn hand_over(folder: &Path) -> anyhow::Result<()> {
    let failed = || format!("cannot write to {}", folder.display());
    minicloud_node_base::disk::create_dir(folder)?;
    // If the folder has another owner, systemd gives it to its user, with all that is in it.
    if geteuid().is_root() {
        lchown(folder, Some(0), Some(0)).with_context(failed)?;
    }
    write_for_owner(folder, SERVICE_MARKER, b"")
}

/// If the user of the system's service owns the folder, this thread continues as that user. As root, it
/// would create files that the service cannot use, and follow links that the service has made.
pub(crate) fn become_owner(folder: &Path) -> anyhow::Result<()> {
    let owner = fs::metadata(folder)
        .ok()
        .filter(|_| folder.join(SERVICE_MARKER).exists());
    let Some(owner) = owner.filter(|owner| geteuid().is_root() && owner.uid() != 0) else {
        return Ok(());
    };

    let (user, group) = (Uid::from_raw(owner.uid()), Gid::from_raw(owner.gid()));
    rustix::thread::set_thread_groups(&[])
        .and_then(|()| rustix::thread::set_thread_res_gid(group, group, group))
        .and_then(|()| rustix::thread::set_thread_res_uid(user, user, user))
        .with_context(|| format!("cannot become the owner of {}", folder.display()))
}

pub(crate) fn systemd_runs() -> bool {
    Path::new("/run/systemd/system").is_dir()
}

fn write_for_owner(folder: &Path, name: &str, content: &[u8]) -> anyhow::Result<()> {
    let path = folder.join(name);
    let writing = || {
        let _ = fs::remove_file(&path);
        let mut file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&path)?;
        fchown(&file, Some(fs::metadata(folder)?.uid()), None)?;
        file.write_all(content)
    };
    writing().with_context(|| format!("cannot write {}", path.display()))
}
