//! Simulated disks. After a crash, a disk has all synced writes and a random part of the others.
//! While a disk is full, commits wait.
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use minicloud_node_base::disk::FileError;
use minicloud_node_base::disk::room::Room;
use minicloud_node_base::env::{Disk, Writer};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use redb::{Builder, Database, DatabaseError, StorageBackend, StorageError};
use tokio::sync::watch;
use tokio::task::AbortHandle;

/// The interval at which a commit checks whether the database is being closed.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Access of one node to the disk of its machine. It fails after the machine has crashed. Clones
/// share the disk.
#[derive(Clone)]
pub(crate) struct SimDisk {
    state: Arc<Mutex<State>>,
    /// The number of crashes before the node started.
    crashes: u64,
    /// Whether commits no longer wait for space, because the databases are being closed.
    is_closing: Arc<AtomicBool>,
}

struct State {
    random: StdRng,
    /// The databases by their file names.
    files: BTreeMap<OsString, Arc<Mutex<Content>>>,
    writers: Vec<AbortHandle>,
    /// The number of crashes so far. A node that started before the last one cannot use the disk.
    crashes: u64,
    slowest_commit: Duration,
    /// While the disk is full, commits wait.
    is_full: watch::Sender<bool>,
}

#[derive(Default)]
struct Content {
    /// The content that reads return.
    now: Vec<u8>,
    /// The content after a crash that loses all unsynced changes.
    synced: Vec<u8>,
    unsynced: Vec<Change>,
    /// Whether a database uses the file.
    in_use: bool,
}

enum Change {
    /// Sets the length of the file.
    Length(usize),
    /// Writes these bytes at this offset.
    Bytes(usize, Vec<u8>),
}

impl SimDisk {
    pub(crate) fn new(seed: u64) -> SimDisk {
        let state = State {
            random: StdRng::seed_from_u64(seed),
            files: BTreeMap::new(),
            writers: Vec::new(),
            crashes: 0,
            slowest_commit: Duration::from_millis(8),
            is_full: watch::Sender::default(),
        };
        SimDisk {
            state: Arc::new(Mutex::new(state)),
            crashes: 0,
            is_closing: Arc::default(),
        }
    }

    /// Returns the disk for a node that starts now.
    pub(crate) fn after_restart(&self) -> SimDisk {
        SimDisk {
            crashes: self.state().crashes,
            is_closing: Arc::default(),
            state: self.state.clone(),
        }
    }

    /// Whether there is a log or a state on the disk.
    pub(crate) fn has_databases(&self) -> bool {
        !self.state().files.is_empty()
    }

    /// Fills the disk, or frees space.
    pub(crate) fn set_full(&self, is_full: bool) {
        self.state().is_full.send_replace(is_full);
    }

    /// The machine loses power. Each unsynced change survives or is lost, independently of the
    /// others.
    pub(crate) fn crash(&self) {
        let mut state = self.state();
        let state = &mut *state;
        state.crashes += 1;
        for writer in state.writers.drain(..) {
            writer.abort();
        }

        for content in state.files.values() {
            let mut content = content.lock().unwrap();
            for change in std::mem::take(&mut content.unsynced) {
                if state.random.random_bool(0.5) {
                    apply(&mut content.synced, &change);
                }
            }
            content.now = content.synced.clone();
            content.in_use = false;
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

impl Disk for SimDisk {
    fn open(&self, path: &Path, builder: &mut Builder) -> Result<Database, DatabaseError> {
        self.is_closing.store(false, Ordering::Relaxed);
        let content = {
            let mut state = self.state();
            if state.crashes != self.crashes {
                return Err(DatabaseError::Storage(StorageError::Io(lost_power())));
            }
            let name = path.file_name().expect("a database has a name").to_owned();
            state.files.entry(name).or_default().clone()
        };
        if std::mem::replace(&mut content.lock().unwrap().in_use, true) {
            return Err(DatabaseError::DatabaseAlreadyOpen);
        }

        builder.create_with_backend(SimFile {
            disk: self.clone(),
            content,
        })
    }

    fn open_file(&self, path: &Path) -> io::Result<Box<dyn StorageBackend>> {
        let mut state = self.state();
        if state.crashes != self.crashes {
            return Err(lost_power());
        }

        let name = path.file_name().expect("a file has a name").to_owned();
        Ok(Box::new(SimFile {
            disk: self.clone(),
            content: state.files.entry(name).or_default().clone(),
        }))
    }

    /// Removes all databases, because they are in the same directory.
    fn remove_dir(&self, _path: &Path) -> Result<(), FileError> {
        let mut state = self.state();
        if state.crashes == self.crashes {
            state.files.clear();
        }
        Ok(())
    }

    fn spawn_writer(&self, _name: &str, writer: Writer) -> io::Result<()> {
        let task = tokio::spawn(writer);
        self.state().writers.push(task.abort_handle());
        Ok(())
    }

    fn before_commit(&self) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let mut state = self.state();
        let part = state.random.random_range(0.02..1.0);
        let delay = state.slowest_commit.mul_f64(part);
        let mut is_full = state.is_full.subscribe();
        let is_closing = self.is_closing.clone();
        Box::pin(async move {
            tokio::time::sleep(delay).await;
            while *is_full.borrow_and_update() && !is_closing.load(Ordering::Relaxed) {
                let _ = tokio::time::timeout(RETRY_DELAY, is_full.changed()).await;
            }
        })
    }

    fn room(&self) -> Room {
        if *self.state().is_full.borrow() {
            Room::None
        } else {
            Room::Enough
        }
    }

    fn stop_waiting(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }
}

/// An open file.
struct SimFile {
    disk: SimDisk,
    content: Arc<Mutex<Content>>,
}

impl Drop for SimFile {
    fn drop(&mut self) {
        if let Ok(mut content) = self.content() {
            content.in_use = false;
        }
    }
}

impl std::fmt::Debug for SimFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SimFile")
    }
}

impl SimFile {
    fn content(&self) -> io::Result<MutexGuard<'_, Content>> {
        if self.disk.state().crashes != self.disk.crashes {
            return Err(lost_power());
        }
        Ok(self.content.lock().unwrap())
    }

    fn change(&self, change: Change) -> io::Result<()> {
        let mut content = self.content()?;
        apply(&mut content.now, &change);
        content.unsynced.push(change);
        Ok(())
    }
}

fn lost_power() -> io::Error {
    io::Error::other("the machine lost power")
}

fn apply(bytes: &mut Vec<u8>, change: &Change) {
    match change {
        Change::Length(length) => bytes.resize(*length, 0),
        Change::Bytes(offset, data) => {
            let end = offset + data.len();
            if bytes.len() < end {
                bytes.resize(end, 0);
            }
            bytes[*offset..end].copy_from_slice(data);
        }
    }
}

impl StorageBackend for SimFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.content()?.now.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let content = self.content()?;
        let start = usize::try_from(offset).map_err(io::Error::other)?;
        let bytes = content
            .now
            .get(start..start + out.len())
            .ok_or(io::ErrorKind::UnexpectedEof)?;
        out.copy_from_slice(bytes);
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.change(Change::Length(
            usize::try_from(len).map_err(io::Error::other)?,
        ))
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut content = self.content()?;
        let content = &mut *content;
        for change in content.unsynced.drain(..) {
            apply(&mut content.synced, &change);
        }
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.change(Change::Bytes(
            usize::try_from(offset).map_err(io::Error::other)?,
            data.to_vec(),
        ))
    }
}
