//! A small disk, which a test can fill, freeze or break.
use std::io::{Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use super::programs::skip;

/// A small file system. It is unmounted when dropped.
pub(crate) struct SmallDisk(PathBuf);

/// The disk works again when this is dropped, or when the test program ends.
pub(crate) struct Frozen(Child);

impl SmallDisk {
    /// Mounts a disk of this size in MiB, in memory. Returns `None` and skips the test if that is not allowed.
    pub(crate) fn mount(folder: &Path, size_mib: u32) -> Option<SmallDisk> {
        std::fs::create_dir_all(folder).unwrap();
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &format!("size={size_mib}m")])
            .arg("minicloud-test")
            .arg(folder)
            .output();
        if !mounted.is_ok_and(|output| output.status.success()) {
            skip("mounting a file system needs root");
            return None;
        }
        Some(SmallDisk(folder.to_owned()))
    }

    /// Like [`SmallDisk::mount`], with ext4 in a file beside the folder.
    pub(crate) fn mount_image(folder: &Path, size_mib: u32) -> Option<SmallDisk> {
        std::fs::create_dir_all(folder).unwrap();
        let script = format!(r#"mkfs.ext4 -q "$0.img" {size_mib}m && mount -o loop "$0.img" "$0""#);
        let mounted = Command::new("sh")
            .args(["-c", &script])
            .arg(folder)
            .output();
        if !mounted.is_ok_and(|output| output.status.success()) {
            skip("mounting an image needs root, mkfs.ext4 and loop devices");
            return None;
        }
        Some(SmallDisk(folder.to_owned()))
    }

    /// Puts an image into the state that ext4 has after an error of its disk.
    pub(crate) fn fail(&self) {
        let mut mount = Command::new("mount");
        let output = mount.args(["-o", "remount,abort"]).arg(&self.0).output();
        assert!(
            std::fs::write(self.0.join("new"), "").is_err(),
            "{output:?}"
        );
    }

    /// Blocks all writes to an image.
    pub(crate) fn freeze(&self) -> Frozen {
        assert!(
            is_mounted_at(&self.0),
            "this would freeze the machine's disk"
        );
        let script = r#"trap '' INT HUP TERM; fsfreeze -f "$0" && echo && cat; fsfreeze -u "$0""#;
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).arg(&self.0);
        shell.stdin(Stdio::piped()).stdout(Stdio::piped());

        let mut frozen = Frozen(shell.spawn().unwrap());
        let output = frozen.0.stdout.as_mut().unwrap();
        output.read_exact(&mut [0]).expect("fsfreeze succeeds");
        frozen
    }

    /// Returns the part of the disk that is free, from 0 to 1.
    pub(crate) fn free_share(&self) -> f64 {
        let disk = rustix::fs::statvfs(&self.0).unwrap();
        disk.f_bavail as f64 / disk.f_blocks as f64
    }

    /// Fills the disk with one file and returns its path.
    pub(crate) fn fill(&self) -> PathBuf {
        let path = self.0.join("filler");
        let mut file = std::fs::File::create(&path).unwrap();
        while file.write_all(&[0; 4_096]).is_ok() {}
        path
    }

    /// Writes a file until only this part of the disk is free, from 0 to 1. Returns its path.
    pub(crate) fn fill_until_free(&self, share: f64) -> PathBuf {
        let path = self.0.join("filler");
        let mut file = std::fs::File::create(&path).unwrap();
        while self.free_share() > share {
            file.write_all(&[0; 4_096]).unwrap();
        }
        path
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        // This first closes the input of the shell.
        let _ = self.0.wait();
    }
}

impl Drop for SmallDisk {
    /// If the disk is a data directory, the cluster could no longer find the process of its node.
    fn drop(&mut self) {
        let pid = std::fs::read_to_string(self.0.join("minicloud.pid")).unwrap_or_default();
        if let Some(pid) = pid
            .trim()
            .parse()
            .ok()
            .and_then(rustix::process::Pid::from_raw)
        {
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
        }
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}

/// The variable for a node on the disk of this machine. No test may depend on how full that is.
pub(crate) const NO_WARNING: (&str, &str) = ("MINICLOUD_DISK_WARNING_MIB", "0");

pub(crate) fn is_mounted_at(folder: &Path) -> bool {
    let device = |path: &Path| Some(path.metadata().ok()?.dev());
    device(folder).is_some_and(|own| Some(own) != folder.parent().and_then(device))
}
