//! A task that makes random changes to a real folder, and remembers the volume after each one.
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use async_trait::async_trait;
use minicloud_core::copies::Proposal;
use minicloud_core::id::NodeId;
use minicloud_core::time::Timestamp;
use minicloud_mount::{Effect, Need, Recorder};
use minicloud_node_transport::{BoxStream, StreamKind};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::world::VOLUME;
use crate::{Access, Copies, Hold, Host};

const PATHS: [&str; 8] = ["a", "b", "c", "z", "a/x", "a/y", "z/x", "z/y"];
/// It makes the copying last, and is left out of the listings.
pub(super) const LARGE: &str = "m";

/// Each path with its kind, its mode, its number of names and the hash of its content.
pub(super) type Listing = BTreeMap<PathBuf, String>;

pub(super) struct RealTask {
    pub access: Access,
    pub top: PathBuf,
    /// The volume after each change. Its index is the wall time of that change.
    pub instants: Mutex<Vec<Listing>>,
    hold: Arc<Hold>,
    clock: Arc<Alone>,
    random: Mutex<StdRng>,
    _node: (Arc<Copies>, tempfile::TempDir),
}

#[derive(Default)]
struct Alone(AtomicU64);

impl RealTask {
    pub(super) async fn start(seed: u64, large_bytes: usize) -> Arc<RealTask> {
        let (folder, clock) = (tempfile::tempdir().unwrap(), Arc::new(Alone::default()));
        let volumes = folder.path().join("volumes");
        let top = volumes.join(VOLUME.to_string());
        fs::create_dir_all(&top).unwrap();
        let mut large = vec![0; large_bytes];
        blake3::Hasher::new().finalize_xof().fill(&mut large);
        fs::write(top.join(LARGE), large).unwrap();

        let copies = Copies::new(NodeId(1), clock.clone(), seed, volumes, |_| true);
        Arc::new(RealTask {
            access: copies.access(VOLUME, None).await.unwrap(),
            hold: copies.hold(VOLUME).await,
            instants: Mutex::new(vec![list(&top)]),
            top,
            clock,
            random: Mutex::new(StdRng::seed_from_u64(seed)),
            _node: (copies, folder),
        })
    }

    pub(super) fn now(&self) -> Timestamp {
        self.clock.wall_time()
    }

    /// Makes changes until the work is done.
    pub(super) async fn during<T>(self: &Arc<Self>, work: impl Future<Output = T>) -> T {
        let is_done = Arc::new(AtomicBool::new(false));
        let (task, stop) = (Arc::clone(self), Arc::clone(&is_done));
        let changing = std::thread::spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                task.change(1);
            }
        });

        let result = work.await;
        is_done.store(true, Ordering::Relaxed);
        changing.join().unwrap();
        result
    }

    pub(super) fn change(&self, count: usize) {
        for _ in 0..count {
            let mut instants = self.instants.lock();
            self.try_change(instants.len() as u64).ok();
            instants.push(list(&self.top));
        }
    }

    /// Appends to the large file.
    pub(super) fn append(&self, bytes: &[u8]) {
        let file = &File::options()
            .write(true)
            .open(self.top.join(LARGE))
            .unwrap();
        let (change, offset) = (
            self.hold.begin(Need::Nothing).unwrap(),
            file.metadata().unwrap().len(),
        );
        file.write_all_at(bytes, offset).unwrap();
        let offset = Some(offset);
        change.finish(Effect::Wrote {
            file,
            offset,
            bytes,
        });
    }

    fn try_change(&self, time: u64) -> io::Result<()> {
        let random = |end: u64| self.random.lock().random_range(0..end);
        let [name, other] = [(); 2].map(|()| PATHS[random(8) as usize]);
        let (top, path) = (&File::open(&self.top)?, self.top.join(name));
        let (at, to) = ((top, name), (top, other));
        let open = || File::options().write(true).open(&path);

        let change = self.hold.begin(Need::Entry)?;
        self.clock.0.store(time, Ordering::Relaxed);
        match random(13) {
            0 => fs::create_dir(&path).map(|()| change.finish(Effect::Created(at))),
            1 | 2 => {
                File::create(&path).map(|file| change.finish(Effect::Opened { at, file: &file }))
            }
            3 => (fs::remove_file(&path).or_else(|_| fs::remove_dir(&path)))
                .map(|()| change.finish(Effect::Removed(at))),
            4 if other.len() == 1 || path.is_file() => fs::rename(&path, self.top.join(other))
                .map(|()| change.finish(Effect::Renamed { from: at, to })),
            5 => fs::hard_link(&path, self.top.join(other))
                .map(|()| change.finish(Effect::Linked(to))),
            6 => {
                let file = open()?;
                file.set_len(random(40_000))
                    .map(|()| change.finish(Effect::Changed(&file)))
            }
            7 => {
                let (file, mode) = (File::open(&path)?, 0o700 | random(0o100) as u32);
                file.set_permissions(fs::Permissions::from_mode(mode))
                    .map(|()| change.finish(Effect::Changed(&file)))
            }
            _ => {
                let (file, offset) = (&open()?, random(30_000));
                let bytes = &vec![random(255) as u8 + 1; random(9_000) as usize];
                file.write_all_at(bytes, offset)?;
                let offset = Some(offset);
                change.finish(Effect::Wrote {
                    file,
                    offset,
                    bytes,
                });
                Ok(())
            }
        }
    }
}

pub(super) fn list(top: &Path) -> Listing {
    let (mut listing, mut folders) = (Listing::new(), vec![top.to_owned()]);
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path())
        {
            let (name, status) = (
                path.strip_prefix(top).unwrap().to_owned(),
                path.metadata().unwrap(),
            );
            if status.is_dir() {
                listing.insert(name, format!("folder {:o}", status.mode()));
                folders.push(path);
            } else if name != Path::new(LARGE) {
                let hash = blake3::hash(&fs::read(&path).unwrap());
                listing.insert(
                    name,
                    format!("{hash} {} {:o}", status.nlink(), status.mode()),
                );
            }
        }
    }
    listing
}

#[async_trait]
impl Host for Alone {
    async fn open(&self, _: NodeId, _: StreamKind) -> io::Result<BoxStream> {
        Err(io::ErrorKind::HostUnreachable.into())
    }

    fn propose(&self, proposal: Proposal) {
        panic!("a volume without roles proposes {proposal:?}");
    }

    fn wall_time(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::Relaxed))
    }
}
