//! Receives a program, checks that it starts on this machine, and installs it.
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use minicloud_core::spec::Digest;
use minicloud_core::upgrade::is_newer;
use minicloud_core::version::{UPGRADE_ALL, is_too_old};
use minicloud_node_base::disk;
use minicloud_node_base::limits::PROGRAM_BYTES_MAX;
use minicloud_node_base::program_bundle;
use minicloud_node_registry::Hasher;
use rustix::fs::StatVfsMountFlags;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};
use tracing::info;

use super::{BUNDLE, FAILURE, INSTALLED, KEPT, Program, Programs, TRIAL, VERSION, is_own};
use crate::limits::{PROGRAM_STALL_TIMEOUT, PROGRAM_VERSION_TIMEOUT};

const PARTIAL: &str = "minicloud.partial";
const PIECE_BYTES: usize = 256 << 10;
const VERSION_BYTES_MAX: u64 = 100;
const BUSY_PAUSE: Duration = Duration::from_millis(20);

impl Programs {
    /// Stores the program of an upgrade, and returns its digest and its version.
    ///
    /// The error has the kind `InvalidData` if the program cannot run, and `ConnectionAborted` if `source`
    /// has failed.
    pub(crate) async fn store(
        &self,
        id: u64,
        source: impl AsyncRead + Unpin,
        expected: Option<Digest>,
    ) -> io::Result<(Digest, String)> {
        let program = self.program(id);
        // A node that was away when an upgrade ended has got no order to discard its program.
        for other in self.all().filter(|other| *other != program) {
            if !other.is_trial() && !other.has(KEPT) {
                let _ = tokio::fs::remove_dir_all(other.0).await;
            }
        }

        let leftovers = [PARTIAL, BUNDLE].map(|name| program.0.join(name));
        let stored = self.store_as(program, source, expected).await;
        if stored.is_err() {
            for file in leftovers {
                let _ = tokio::fs::remove_file(file).await;
            }
        }
        stored
    }

    async fn store_as(
        &self,
        program: Program,
        source: impl AsyncRead + Unpin,
        expected: Option<Digest>,
    ) -> io::Result<(Digest, String)> {
        let partial = program.0.join(PARTIAL);
        let unstored = |error: io::Error| {
            let advice = match error.kind() {
                io::ErrorKind::StorageFull => "; free space in its data directory, and try again",
                _ => "",
            };
            let message = format!("the program cannot be stored: {error}{advice}");
            io::Error::new(error.kind(), message)
        };
        let received = receive(source, &program.0, &partial).await;
        let digest = received.map_err(unstored)?;
        if expected.is_some_and(|expected| expected != digest) {
            let message = "the program has arrived damaged";
            return Err(io::Error::new(io::ErrorKind::ConnectionAborted, message));
        }

        let folder = program.0.clone();
        let unpacked = tokio::task::spawn_blocking(move || take_from_bundle(&folder)).await?;
        unpacked.map_err(unstored)?;

        if !is_own(&partial) {
            return Err(io::Error::other(
                "other users can change the data directory; make it private to the user of the node",
            ));
        }

        let disk = rustix::fs::statvfs(&partial);
        if disk.is_ok_and(|disk| disk.f_flag.contains(StatVfsMountFlags::NOEXEC)) {
            let folder = self.0.parent().unwrap_or(&self.0).display();
            let message = format!(
                "{folder} is mounted with noexec, so the new program cannot run there; mount it with exec, or install the new binary on each machine by hand"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }

        let version = timeout(PROGRAM_VERSION_TIMEOUT, version_of(&partial)).await;
        let version = version.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        let version = version.map_err(|error| {
            let arch = std::env::consts::ARCH;
            let message = format!(
                "the file does not run: {error}; use the binary of minicloud for Linux on {arch}"
            );
            io::Error::new(io::ErrorKind::InvalidData, message)
        })?;

        let (text, programs) = (version.clone(), self.0.clone());
        tokio::task::spawn_blocking(move || {
            fs::write(program.0.join(VERSION), text)?;
            File::open(program.0.join(VERSION))?.sync_all()?;
            fs::rename(partial, program.file())?;
            program.sync()?;
            File::open(programs)?.sync_all()
        })
        .await??;
        Ok((digest, version))
    }

    /// Fails if this program is on trial in place of one that is too old. The cluster then rolls back.
    pub async fn check_trial(&self) -> io::Result<()> {
        if !self.all().any(|program| program.is_trial()) {
            return Ok(());
        }

        let installed = timeout(PROGRAM_VERSION_TIMEOUT, version_of(&self.0.join(INSTALLED))).await;
        let kept = self.all().filter(|program| program.has(KEPT));
        let mut versions =
            Vec::from_iter(kept.flat_map(|it| fs::read_to_string(it.0.join(VERSION))));
        versions.extend(installed.into_iter().flatten());
        match versions.first() {
            Some(old) if versions.iter().all(|version| is_too_old(version)) => {
                Err(io::Error::other(format!(
                    "minicloud {old} is too old to be upgraded node by node; {UPGRADE_ALL}"
                )))
            }
            _ => Ok(()),
        }
    }

    /// Makes a program that has passed that of the node for good, and removes all others.
    pub(super) fn keep(&self, program: &Program) -> io::Result<()> {
        // A node that already had this version has had no trial.
        if !program.is_trial() && !program.has_passed() {
            return fs::remove_dir_all(&program.0);
        }

        if let Err(error) = self.replace_installed(program) {
            info!(%error, "the installed binary stays, and starts the new one from the data directory");
        }
        let keep = |mark| fs::rename(program.0.join(mark), program.0.join(KEPT));
        if !program.has(KEPT) {
            keep(TRIAL).or_else(|_| keep(FAILURE))?;
        }
        let _ = fs::remove_file(program.0.join(BUNDLE));
        program.sync()?;

        for other in self.all().filter(|other| other != program) {
            let _ = fs::remove_dir_all(other.0);
        }
        Ok(())
    }

    fn replace_installed(&self, program: &Program) -> io::Result<()> {
        let installed = fs::canonicalize(self.0.join(INSTALLED))?;
        let permissions = fs::metadata(&installed)?.permissions();
        disk::copy_atomic(&program.file(), &installed, permissions)
    }
}

async fn receive(
    mut source: impl AsyncRead + Unpin,
    folder: &Path,
    path: &Path,
) -> io::Result<Digest> {
    let mut folders = tokio::fs::DirBuilder::new();
    folders.recursive(true).mode(0o700).create(folder).await?;
    let mut file = tokio::fs::File::create(path).await?;

    let (mut hash, mut piece, mut total) = (Hasher::default(), vec![0; PIECE_BYTES], 0);
    loop {
        let read = timeout(PROGRAM_STALL_TIMEOUT, source.read(&mut piece)).await;
        let read = read.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        let length =
            read.map_err(|error| io::Error::new(io::ErrorKind::ConnectionAborted, error))?;
        if length == 0 {
            break;
        }

        total += length as u64;
        if total > PROGRAM_BYTES_MAX {
            let message = format!("it is larger than {} MiB", PROGRAM_BYTES_MAX >> 20);
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        hash.update(&piece[..length]);
        file.write_all(&piece[..length]).await?;
    }

    file.flush().await?;
    file.set_permissions(fs::Permissions::from_mode(0o700))
        .await?;
    file.sync_all().await?;
    Ok(hash.finish())
}

/// If the received file is a bundle, keeps it for other nodes, and puts the binary for this machine in its place.
fn take_from_bundle(folder: &Path) -> io::Result<()> {
    let partial = folder.join(PARTIAL);
    let mut bundle = File::open(&partial)?;
    let Some(place) = program_bundle::find(&bundle, std::env::consts::ARCH)? else {
        return Ok(());
    };
    fs::rename(&partial, folder.join(BUNDLE))?;

    let mut binary = File::create(&partial)?;
    let bytes = place.end - place.start;
    bundle.seek(SeekFrom::Start(place.start))?;
    if io::copy(&mut bundle.take(bytes), &mut binary)? < bytes {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "it is incomplete",
        ));
    }
    binary.set_permissions(fs::Permissions::from_mode(0o700))?;
    binary.sync_all()
}

async fn version_of(program: &Path) -> io::Result<String> {
    // The C library would pass any other file to a shell.
    let mut magic = [0; 4];
    let _ = tokio::fs::File::open(program)
        .await?
        .read(&mut magic)
        .await?;
    if magic != *b"\x7fELF" && !magic.starts_with(b"#!") {
        return Err(io::Error::other("it is no executable"));
    }

    let mut command = tokio::process::Command::new(program);
    command.arg("--version").kill_on_drop(true);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    let mut child = loop {
        match command.spawn() {
            // A child that another thread is starting can still have the file open for writing.
            Err(error) if error.kind() == io::ErrorKind::ExecutableFileBusy => {
                sleep(BUSY_PAUSE).await
            }
            spawned => break spawned?,
        }
    };

    let mut output = Vec::new();
    if let Some(stdout) = child.stdout.take() {
        stdout
            .take(VERSION_BYTES_MAX)
            .read_to_end(&mut output)
            .await?;
    }
    let status = child.wait().await?;
    match String::from_utf8_lossy(&output)
        .trim()
        .strip_prefix("minicloud ")
    {
        Some(version) if status.success() && is_newer(version, "0.0.0") => Ok(version.to_owned()),
        _ if status.success() => Err(io::Error::other("it is another program")),
        _ => Err(io::Error::other(format!(
            "'--version' has ended with {status}"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::super::PASSED;
    use super::*;

    #[tokio::test]
    async fn a_node_runs_its_part_of_a_bundle_and_passes_on_the_whole() {
        let folder = tempfile::tempdir().unwrap();
        let programs = Programs::of(folder.path());
        let (other, own) = (
            "\x7fELF of another machine",
            "#!/bin/sh\necho minicloud 9.0.0\n",
        );
        let sizes = [
            ("other", other.len() as u64),
            (std::env::consts::ARCH, own.len() as u64),
        ];
        let bundle = program_bundle::header(sizes) + other + own;

        let (_, version) = programs.store(1, bundle.as_bytes(), None).await.unwrap();
        let program = programs.program(1);
        assert_eq!(version, "9.0.0");
        assert_eq!(fs::read_to_string(program.file()).unwrap(), own);
        assert_eq!(fs::read_to_string(program.upload()).unwrap(), bundle);

        program.mark(TRIAL).unwrap();
        programs.keep(&program).unwrap();
        assert!(!program.has(BUNDLE));

        let without_own = program_bundle::header([sizes[0]]) + other;
        for bad in [&bundle[..bundle.len() - 1], &without_own] {
            let error = programs.store(2, bad.as_bytes(), None).await.unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{error}");
            assert_eq!(programs.program(2).0.read_dir().unwrap().count(), 0);
        }
    }

    #[tokio::test]
    async fn an_attempt_removes_what_earlier_ones_have_left_and_leaves_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let programs = Programs::of(folder.path());
        for (id, mark) in [(1, KEPT), (2, TRIAL), (3, FAILURE), (4, PARTIAL)] {
            fs::create_dir_all(programs.program(id).0).unwrap();
            programs.program(id).mark(mark).unwrap();
        }

        let damaged = programs.store(5, &b"half"[..], Some(Digest([0; 32])));
        assert!(damaged.await.is_err());

        let exists = [1, 2, 3, 4].map(|id| programs.program(id).0.exists());
        assert_eq!(exists, [true, true, false, false]);
        assert!(!programs.program(5).has(PARTIAL));
    }

    #[test]
    fn a_program_that_has_passed_is_kept_despite_a_crash_or_a_repeated_order() {
        for (marks, is_kept) in [
            (&[TRIAL, PASSED][..], true),
            (&[FAILURE, PASSED], true),
            (&[], false),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let programs = Programs::of(folder.path());
            let program = programs.program(7);
            fs::create_dir_all(&program.0).unwrap();
            fs::write(program.0.join(VERSION), "9.0.0").unwrap();
            for mark in marks {
                program.mark(mark).unwrap();
            }

            for _ in 0..1 + usize::from(is_kept) {
                programs.keep(&program).unwrap();
                assert_eq!(programs.chosen("1.0.0").is_some(), is_kept, "{marks:?}");
                assert!(!program.is_trial());
            }
        }
    }
}
