//! The files of an empty Debian server, from which the tests of the installation boot containers.
use anyhow::ensure;

use crate::run;

const PACKAGES: [&str; 5] = [
    "debootstrap",
    "systemd-container",
    "openssh-client",
    "binutils",
    "vde-wirefilter",
];
const CONTENT: &str =
    "--include=systemd,systemd-sysv,dbus,dbus-user-session,openssh-server,sudo,ca-certificates";

pub(crate) fn debian_server() -> anyhow::Result<()> {
    let root = run::target_dir().join("debian-12");
    let has_tools = [
        "debootstrap",
        "systemd-nspawn",
        "ssh",
        "strip",
        "wirefilter",
    ]
    .into_iter()
    .all(run::exists);
    if root.exists() && has_tools {
        return Ok(());
    }

    let is_root = run::output("id", &["-u"]).as_deref() == Some("0");
    ensure!(
        is_root && run::exists("apt-get"),
        "this needs root on Debian"
    );
    if !has_tools {
        super::MissingPackages::ask_for(&PACKAGES)?.install()?;
    }

    if !root.exists() {
        let partial = root.with_extension("partial");
        let _ = std::fs::remove_dir_all(&partial);
        let folder = partial.to_string_lossy();
        run::quietly(
            "debootstrap",
            &["--variant=minbase", CONTENT, "bookworm", &folder],
        )?;
        std::fs::remove_dir_all(partial.join("var/cache/apt/archives"))?;
        std::fs::rename(partial, root)?;
    }
    Ok(())
}
