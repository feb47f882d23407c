//! The parts of the environment that a simulation replaces: the clock, random numbers, the disk,
//! and the threads that wait for the disk. It also replaces the transport, see `transport`.
//!
//! Intervals and timeouts use tokio's clock, which a simulation pauses.
mod blocking;

use std::future::Future;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use minicloud_core::time::Timestamp;
use redb::{Builder, Database, DatabaseError, StorageBackend};

use crate::disk::database_file::DatabaseFile;
use crate::disk::room::{DiskRoom, Room, wait_on_this_thread};
use crate::disk::{self, FileError};
pub use blocking::block_this_thread;
pub use blocking::spawn_blocking;

/// The environment of a node. Cheap to clone.
#[derive(Clone)]
pub struct Env {
    pub clock: Arc<dyn Clock>,
    pub random: Arc<dyn Random>,
    pub disk: Arc<dyn Disk>,
}

impl Env {
    /// Returns the environment of a real node.
    pub fn real() -> Env {
        Env {
            clock: Arc::new(SystemClock),
            random: Arc::new(SystemRandom),
            disk: Arc::new(FileDisk::default()),
        }
    }

    pub fn now(&self) -> Timestamp {
        self.clock.now()
    }
}

/// The wall clock.
pub trait Clock: Send + Sync + 'static {
    fn now(&self) -> Timestamp;
}

/// Generates random bytes that are suitable for cryptographic keys.
pub trait Random: Send + Sync + 'static {
    fn fill(&self, bytes: &mut [u8]);

    fn next_u64(&self) -> u64 {
        let mut bytes = [0; 8];
        self.fill(&mut bytes);
        u64::from_le_bytes(bytes)
    }
}

/// The task that writes to a database.
pub type Writer = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Opens and writes databases.
pub trait Disk: Send + Sync + 'static {
    /// Opens the database file, or creates it.
    fn open(&self, path: &Path, builder: &mut Builder) -> Result<Database, DatabaseError>;
    /// Opens a plain file beside the databases, or creates it.
    fn open_file(&self, _path: &Path) -> io::Result<Box<dyn StorageBackend>> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Removes a directory with databases, if it exists. They may still be open, but must no longer
    /// be used.
    fn remove_dir(&self, path: &Path) -> Result<(), FileError>;
    /// Runs a writer, which blocks while the disk is busy. A real disk runs it on its own thread, a
    /// simulated one as a Tokio task.
    fn spawn_writer(&self, name: &str, writer: Writer) -> io::Result<()>;
    /// How much space is left for the databases.
    fn room(&self) -> Room;
    /// Makes writers that wait for space give up, because the databases are being closed.
    fn stop_waiting(&self) {}
    /// Called before each durable commit. A simulated disk waits here for as long as the commit
    /// would take. A real disk blocks during the commit itself.
    fn before_commit(&self) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(std::future::ready(()))
    }
}

struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        let since_epoch = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        Timestamp(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
    }
}

struct SystemRandom;

impl Random for SystemRandom {
    fn fill(&self, bytes: &mut [u8]) {
        use rand::Rng;
        rand::rng().fill_bytes(bytes);
    }
}

#[derive(Default)]
struct FileDisk(Arc<DiskRoom>);

impl Disk for FileDisk {
    fn open(&self, path: &Path, builder: &mut Builder) -> Result<Database, DatabaseError> {
        if let Some(directory) = path.parent() {
            self.0.watch(directory);
        }
        if !path.exists() {
            create_atomically(path, builder)?;
        }

        let mut options = std::fs::OpenOptions::new();
        let file = options.read(true).write(true).open(path);
        let file = file.map_err(redb::StorageError::Io)?;
        builder.create_with_backend(DatabaseFile::new(file, Arc::clone(&self.0))?)
    }

    fn open_file(&self, path: &Path) -> io::Result<Box<dyn StorageBackend>> {
        use std::os::unix::fs::OpenOptionsExt;

        let mut options = std::fs::OpenOptions::new();
        let file = options
            .read(true)
            .write(true)
            .create(true)
            .mode(0o600)
            .open(path)?;
        if let Some(directory) = path
            .parent()
            .filter(|_| file.metadata().is_ok_and(|it| it.len() == 0))
        {
            std::fs::File::open(directory)?.sync_all()?;
        }

        let file = DatabaseFile::new(file, Arc::clone(&self.0));
        Ok(Box::new(file.map_err(io::Error::other)?))
    }

    fn room(&self) -> Room {
        self.0.measure()
    }

    fn stop_waiting(&self) {
        self.0.stop();
    }

    fn remove_dir(&self, path: &Path) -> Result<(), FileError> {
        disk::remove_dir(path)
    }

    fn spawn_writer(&self, name: &str, writer: Writer) -> io::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()?;
        std::thread::Builder::new()
            .name(name.to_owned())
            .spawn(move || {
                wait_on_this_thread();
                runtime.block_on(writer);
            })?;
        Ok(())
    }
}

/// Creates a database under a temporary name and then renames it. If the process is killed in
/// between, no incomplete file remains under the real name. Such a file could never be opened.
fn create_atomically(path: &Path, builder: &mut Builder) -> Result<(), DatabaseError> {
    use std::os::unix::fs::OpenOptionsExt;
    let storage_error = |error| DatabaseError::Storage(redb::StorageError::Io(error));

    let temporary = path.with_extension("new");
    match std::fs::remove_file(&temporary) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(storage_error(error)),
        _ => {}
    }

    let mut options = std::fs::OpenOptions::new();
    options.write(true).create_new(true).mode(0o600);
    drop(options.open(&temporary).map_err(storage_error)?);
    drop(builder.create(&temporary)?);
    std::fs::rename(&temporary, path).map_err(storage_error)?;

    if let Some(directory) = path.parent() {
        let synced = std::fs::File::open(directory).and_then(|directory| directory.sync_all());
        synced.map_err(storage_error)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incomplete_database_is_created_again() {
        use std::os::unix::fs::PermissionsExt;
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.redb");
        std::fs::write(directory.path().join("state.new"), [0; 4096]).unwrap();

        let disk = FileDisk::default();
        drop(disk.open(&path, &mut Builder::new()).unwrap());
        drop(disk.open(&path, &mut Builder::new()).unwrap());

        let files: Vec<_> = std::fs::read_dir(directory.path())
            .unwrap()
            .map(|file| file.unwrap().file_name())
            .collect();
        assert_eq!(files.len(), 2, "{files:?}");
        assert!(files.contains(&"reserve".into()) && files.contains(&"state.redb".into()));
        let permissions = std::fs::metadata(&path).unwrap().permissions();
        assert_eq!(permissions.mode() & 0o777, 0o600);
    }
}
