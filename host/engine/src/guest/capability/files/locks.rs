//! Removes the locks that SQLite leaves behind.
//!
//! WASI has no file locks, so SQLite locks `DB` by creating the folder `DB.lock`. If its instance ends before
//! it removes that folder, the database would be locked for good. Such a folder is therefore removed when
//! its instance has ended, and in a volume before the first of its tasks starts. A folder of the host can have live locks of
//! other programs, so it is not searched. There, the folder also stands for the lock of Linux: see `linux`.
pub(super) mod linux;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use minicloud_mount::{Change, Effect, Need, Recorder};
use parking_lot::Mutex;
use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, openat, unlinkat};
use wasmtime_wasi::filesystem::Descriptor;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    DescriptorFlags, HostDescriptor, OpenFlags, PathFlags,
};

use super::threads::FileThreads;
use super::{file_of, wasi};
use crate::exit::ExitPublisher;
use crate::limits::{LOCK_SEARCH_DEPTH_MAX, LOCKS_TRACKED_MAX};
use crate::spec::HostMount;

const SUFFIX: &str = ".lock";
const HEADER: &[u8] = b"SQLite format 3\0";

/// The mounted folders of all tasks. Tasks that share a volume search it only once, before any of them has a lock.
#[derive(Default)]
pub(crate) struct VolumesInUse(Mutex<BTreeMap<PathBuf, Weak<Shared>>>);

/// What the tasks that mount one folder know together.
#[derive(Default)]
struct Shared {
    search: OnceLock<()>,
    /// The last lock that an instance did not get, by its file name.
    refused: Mutex<Option<(String, Instant)>>,
}

/// The mounted folders of a task.
pub struct Folders(Vec<(PathBuf, Arc<Shared>)>);

/// The locks of all instances of a task.
pub struct TaskLocks {
    held: Mutex<BTreeMap<LockName, Lock>>,
    instances: AtomicU64,
    threads: Arc<FileThreads>,
    folders: Folders,
    /// The next task may start only when the last call of this one has ended.
    _exit: Arc<ExitPublisher>,
}

/// The index of a mount, and a path as the guest has given it.
pub(super) type LockName = (Option<usize>, String);

struct Lock {
    instance: u64,
    since: Instant,
    /// The folder at which the path starts.
    start: Descriptor,
    recorder: Option<Arc<dyn Recorder>>,
    /// The database, while it has the lock of Linux.
    _locked: Option<File>,
}

/// Every change of an instance keeps this alive, so that its locks outlast its last write.
pub struct InstanceLocks {
    task: Arc<TaskLocks>,
    number: u64,
    has_locked: AtomicBool,
}

impl VolumesInUse {
    pub(crate) fn join(&self, mounts: &[HostMount]) -> Folders {
        let (mut all, mut own) = (self.0.lock(), Vec::new());
        for mount in mounts {
            all.retain(|_, shared| shared.strong_count() > 0);
            let shared = all
                .get(&mount.host)
                .and_then(Weak::upgrade)
                .unwrap_or_default();
            all.insert(mount.host.clone(), Arc::downgrade(&shared));
            own.push((mount.host.clone(), shared));
        }
        Folders(own)
    }
}

impl TaskLocks {
    pub fn new(
        threads: &Arc<FileThreads>,
        exit: &Arc<ExitPublisher>,
        folders: Folders,
    ) -> Arc<TaskLocks> {
        Arc::new(TaskLocks {
            held: Mutex::default(),
            instances: AtomicU64::new(0),
            threads: threads.clone(),
            folders,
            _exit: exit.clone(),
        })
    }

    /// Removes the locks in a volume, unless another task has used it since the last time. Blocks.
    pub fn remove_old(&self, folder: &Path, top: &File, recorder: Option<&dyn Recorder>) {
        if let Some((_, shared)) = self.folders.0.iter().find(|(path, _)| path == folder) {
            shared
                .search
                .get_or_init(|| drop(search(top, recorder, LOCK_SEARCH_DEPTH_MAX)));
        }
    }

    /// The age of the oldest lock that the task holds, and that another instance has asked for in vain.
    pub fn blocking(&self) -> Duration {
        let refused = Vec::from_iter(
            self.folders
                .0
                .iter()
                .filter_map(|(_, shared)| shared.refused.lock().clone()),
        );
        let held = self.held.lock();
        let wanted = held.iter().filter(|((_, path), lock)| {
            refused
                .iter()
                .any(|(name, at)| name == file_name(path) && *at >= lock.since)
        });
        wanted
            .map(|(_, lock)| lock.since.elapsed())
            .max()
            .unwrap_or_default()
    }

    pub fn for_instance(self: &Arc<Self>) -> Arc<InstanceLocks> {
        Arc::new(InstanceLocks {
            task: self.clone(),
            number: self.instances.fetch_add(1, Ordering::Relaxed),
            has_locked: AtomicBool::new(false),
        })
    }
}

impl InstanceLocks {
    /// Whether the task can hold a further lock.
    pub fn has_room(&self) -> bool {
        self.task.held.lock().len() < LOCKS_TRACKED_MAX
    }

    /// Notes that the instance has created a folder.
    pub fn created(
        &self,
        name: LockName,
        start: Descriptor,
        recorder: Option<Arc<dyn Recorder>>,
        locked: Option<File>,
    ) {
        let mut held = self.task.held.lock();
        if held.len() < LOCKS_TRACKED_MAX || held.contains_key(&name) || locked.is_some() {
            let lock = Lock {
                instance: self.number,
                since: Instant::now(),
                start,
                recorder,
                _locked: locked,
            };
            held.insert(name, lock);
            self.has_locked.store(true, Ordering::Relaxed);
        }
    }

    /// Notes that the instance could not create a folder.
    pub fn refused(&self, path: &str) {
        for (_, shared) in &self.task.folders.0 {
            *shared.refused.lock() = Some((file_name(path).to_owned(), Instant::now()));
        }
    }

    /// Notes that the instance is about to remove a folder.
    pub fn removing(&self, name: &LockName) {
        self.task.held.lock().remove(name);
    }
}

impl Drop for InstanceLocks {
    fn drop(&mut self) {
        if !*self.has_locked.get_mut() {
            return;
        }
        let mut held = self.task.held.lock();
        let left = Vec::from_iter(held.extract_if(.., |_, lock| lock.instance == self.number));
        drop(held);

        for ((_, path), lock) in left {
            let task = self.task.clone();
            self.task.threads.spawn(move || {
                lock.remove(&path);
                drop(task);
            });
        }
    }
}

impl Lock {
    fn remove(self, path: &str) {
        let (parent, name) = path.rsplit_once('/').unwrap_or((".", path));
        let folder = wasi::call(self.start, async |wasi, start| {
            let (follow, open) = (PathFlags::SYMLINK_FOLLOW, OpenFlags::DIRECTORY);
            let folder = wasi
                .open_at(
                    start,
                    follow,
                    parent.to_owned(),
                    open,
                    DescriptorFlags::READ,
                )
                .await?;
            Ok(wasi.table.delete(folder)?)
        });
        if let Ok(folder) = folder {
            remove_if_lock(file_of(&folder), name, self.recorder.as_deref()).ok();
        }
    }
}

pub(super) fn is_lock_name(path: &str) -> bool {
    path.ends_with(SUFFIX)
}

fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

fn search(folder: &File, recorder: Option<&dyn Recorder>, levels: usize) -> io::Result<()> {
    for entry in Dir::read_from(folder)? {
        let entry = entry?;
        let may_be_folder = matches!(entry.file_type(), FileType::Directory | FileType::Unknown);
        let name = entry.file_name().to_str().unwrap_or(".");
        if !may_be_folder || matches!(name, "." | "..") {
            continue;
        }

        remove_if_lock(folder, name, recorder).ok();
        if levels > 1
            && let Ok(inner) = open(folder, name, OFlags::DIRECTORY)
        {
            search(&inner, recorder, levels - 1).ok();
        }
    }
    Ok(())
}

/// A folder that is not empty is no lock, and cannot be removed.
fn remove_if_lock(folder: &File, name: &str, recorder: Option<&dyn Recorder>) -> io::Result<()> {
    let Some(database) = name.strip_suffix(SUFFIX) else {
        return Ok(());
    };
    let mut start = Vec::new();
    let file = open(folder, database, OFlags::NONBLOCK)?;
    file.take(HEADER.len() as u64).read_to_end(&mut start)?;

    // A new database is empty until its first commit, and can lack its first page during that.
    let is_new =
        start.is_empty() || open(folder, &format!("{database}-journal"), OFlags::NONBLOCK).is_ok();
    if start != HEADER && !is_new {
        return Ok(());
    }

    let change = Change::begin(recorder, Need::Nothing, || Ok(None))?;
    unlinkat(folder, name, AtFlags::REMOVEDIR)?;
    change.done(Effect::Removed((folder, name)));
    Ok(())
}

fn open(folder: &File, name: &str, flags: OFlags) -> io::Result<File> {
    let flags = flags | OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    Ok(openat(folder, name, flags, Mode::empty())?.into())
}
