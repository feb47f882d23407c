//! A disk in memory. When it loses power, each change since the last sync is lost, kept or torn.
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use minicloud_core::id::VolumeId;
use parking_lot::{Mutex, MutexGuard};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::blob::Blob;
use crate::disk::{Content, Disk, DiskFile, Inodes, Status, StoreFile, missing_folder};
use crate::record::{FileId, Kind, Place, ROOT, Record, invalid};
use crate::tree::Tree;

/// The disk as one process sees it.
#[derive(Clone)]
pub(super) struct SimDisk {
    pub platter: Arc<Mutex<Platter>>,
    process: u64,
}

#[derive(Clone, Default)]
pub(crate) struct Platter {
    /// Earlier processes get only errors.
    process: u64,
    /// The power fails after so many more calls.
    pub calls_left: Option<u64>,
    pub is_full: bool,
    /// Whether each sync of a file fails.
    pub is_broken: bool,
    /// By default, segments are tiny, so that a short simulation fills many.
    pub segment_bytes: Option<u64>,
    pub state: Option<Vec<u8>>,
    pub names: BTreeMap<StoreFile, usize>,
    synced_names: BTreeMap<StoreFile, usize>,
    pub inodes: Vec<Inode>,
    pub folder: Option<SimFolder>,
    synced_folder: Option<SimFolder>,
    had_folder: bool,
    pub set_aside: Vec<SimFolder>,
}

#[derive(Clone, Default)]
pub(crate) struct Inode {
    pub bytes: Vec<u8>,
    synced: Vec<u8>,
    /// Each is an offset with bytes, or a new length without any.
    unsynced: Vec<(usize, Option<Vec<u8>>)>,
}

#[derive(Clone, Default)]
pub(crate) struct SimFolder {
    pub tree: Tree,
    pub files: BTreeMap<FileId, usize>,
}

struct SimFile(SimDisk, usize);

impl SimDisk {
    pub(super) fn new(platter: &Arc<Mutex<Platter>>) -> SimDisk {
        let process = platter.lock().process;
        SimDisk {
            platter: Arc::clone(platter),
            process,
        }
    }

    fn call(&self) -> io::Result<MutexGuard<'_, Platter>> {
        let mut platter = self.platter.lock();
        if platter.process != self.process || platter.calls_left == Some(0) {
            return Err(io::Error::other("the machine is off"));
        }
        platter.calls_left = platter.calls_left.map(|count| count - 1);
        Ok(platter)
    }

    fn in_folder(&self, path: &[Blob]) -> io::Result<usize> {
        let platter = self.call()?;
        let folder = platter.folder.as_ref().ok_or(io::ErrorKind::NotFound)?;
        let enter = |id, name: &Blob| {
            folder.tree.at(&Place {
                folder: id,
                name: name.clone(),
            })
        };
        let id = path
            .iter()
            .try_fold(ROOT, enter)
            .ok_or(io::ErrorKind::NotFound)?;
        Ok(folder.files[&id])
    }
}

impl Platter {
    pub(crate) fn end_process(&mut self) {
        self.process += 1;
        self.calls_left = None;
    }

    pub(crate) fn lose_power(&mut self, seed: u64) {
        let mut random = StdRng::seed_from_u64(seed);
        let mut names = self.synced_names.clone();
        names.retain(|name, _| self.names.contains_key(name) || random.random());
        names.extend(self.names.iter().filter(|_| random.random()));
        (self.names, self.synced_names) = (names.clone(), names);

        // The folder returns to the last `fsync` of the task, which is all that a local disk promises.
        self.folder = self.synced_folder.clone();
        let in_folder = Vec::from_iter(self.folder.iter().flat_map(|folder| folder.files.values()));
        for (number, inode) in self.inodes.iter_mut().enumerate() {
            inode.bytes = inode.synced.clone();
            for (offset, bytes) in std::mem::take(&mut inode.unsynced) {
                if random.random() && !in_folder.contains(&&number) {
                    let torn =
                        bytes.map(|bytes| bytes[..random.random_range(0..=bytes.len())].to_vec());
                    inode.change(offset, torn);
                }
            }
            inode.sync();
        }
    }

    /// Replaces the content with that of an earlier time, at which the machine has lost power.
    pub(crate) fn put_back(&mut self, image: &Platter, seed: u64) {
        *self = Platter {
            process: self.process,
            calls_left: None,
            is_full: false,
            ..image.clone()
        };
        self.lose_power(seed);
    }

    /// Removes everything in the folder of the volumes.
    pub(crate) fn empty(&mut self) {
        (self.folder, self.synced_folder, self.state) = (None, None, None);
        self.names.clear();
        self.synced_names.clear();
    }

    pub(crate) fn delete(&mut self, file: StoreFile) {
        self.names.remove(&file);
        self.synced_names.remove(&file);
    }

    pub(crate) fn cut_short(&mut self, inode: usize, length: usize) {
        self.inodes[inode].change(length, None);
        self.inodes[inode].sync();
    }

    /// Changes the folder as a task does.
    pub(crate) fn apply(&mut self, record: &Record) {
        let folder = self.folder.get_or_insert_default();
        folder.tree.apply(record).unwrap();
        match record {
            Record::Create {
                id,
                kind: Kind::File,
                ..
            } => {
                folder.files.insert(*id, self.inodes.len());
                self.inodes.push(Inode::default());
            }
            Record::Write { id, offset, bytes } => {
                self.inodes[folder.files[id]].change(*offset as usize, Some(bytes.to_vec()));
            }
            Record::SetLength { id, length } => {
                self.inodes[folder.files[id]].change(*length as usize, None);
            }
            _ => {}
        }
    }

    pub(crate) fn sync_folder(&mut self) {
        self.synced_folder = self.folder.clone();
        for number in self.folder.iter().flat_map(|folder| folder.files.values()) {
            self.inodes[*number].sync();
        }
    }
}

impl SimFolder {
    pub(crate) fn inodes(&self) -> Inodes {
        let files = self.tree.files();
        files.map(|(id, _)| (self.files[&id] as u64, id)).collect()
    }
}

impl Inode {
    fn change(&mut self, offset: usize, bytes: Option<Vec<u8>>) {
        match &bytes {
            Some(bytes) => {
                let end = offset + bytes.len();
                self.bytes
                    .extend_from_slice(&vec![0; end.saturating_sub(self.bytes.len())]);
                self.bytes[offset..end].copy_from_slice(bytes);
            }
            None if offset < self.bytes.len() => self.bytes.truncate(offset),
            None => self
                .bytes
                .extend_from_slice(&vec![0; offset - self.bytes.len()]),
        }
        self.unsynced.push((offset, bytes));
    }

    fn sync(&mut self) {
        if !std::mem::take(&mut self.unsynced).is_empty() {
            self.synced = self.bytes.clone();
        }
    }
}

impl Disk for SimDisk {
    fn read_state(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.call()?.state.clone())
    }

    fn write_state(&self, state: &[u8]) -> io::Result<()> {
        self.call()?.state = Some(state.to_vec());
        self.call().map(drop)
    }

    fn list(&self) -> io::Result<Vec<StoreFile>> {
        Ok(self.call()?.names.keys().copied().collect())
    }

    fn open(&self, file: StoreFile) -> io::Result<Arc<dyn DiskFile>> {
        let platter = &mut *self.call()?;
        let number = platter.names.entry(file).or_insert_with(|| {
            platter.inodes.push(Inode::default());
            platter.inodes.len() - 1
        });
        Ok(Arc::new(SimFile(self.clone(), *number)))
    }

    fn read(&self, file: StoreFile, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        let number = self.call()?.names.get(&file).copied();
        number.map_or(Ok(Vec::new()), |number| {
            SimFile(self.clone(), number).read(offset, count)
        })
    }

    /// A power failure during a check is no different from one before it, so this is not counted.
    fn length(&self, file: StoreFile) -> io::Result<Option<u64>> {
        let platter = self.platter.lock();
        let number = platter.names.get(&file);
        Ok(number.map(|number| platter.inodes[*number].bytes.len() as u64))
    }

    fn link(&self, from: StoreFile, to: StoreFile) -> io::Result<()> {
        let mut platter = self.call()?;
        let number = *platter.names.get(&from).ok_or(io::ErrorKind::NotFound)?;
        assert!(platter.names.insert(to, number).is_none(), "{to:?} exists");
        Ok(())
    }

    fn remove(&self, file: StoreFile) -> io::Result<()> {
        self.call()?.names.remove(&file);
        Ok(())
    }

    fn sync_names(&self) -> io::Result<()> {
        let mut platter = self.call()?;
        platter.synced_names = platter.names.clone();
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.call()?.inodes.iter_mut().for_each(Inode::sync);
        self.sync_names()
    }

    fn has_space(&self) -> bool {
        !self.platter.lock().is_full
    }

    fn segment_bytes(&self) -> u64 {
        self.platter.lock().segment_bytes.unwrap_or(6_000)
    }

    fn has_folder(&self) -> io::Result<bool> {
        Ok(self.call()?.folder.is_some())
    }

    fn had_folder(&self) -> io::Result<bool> {
        Ok(self.call()?.had_folder)
    }

    fn use_folder(&self) -> io::Result<()> {
        let mut platter = self.call()?;
        if platter.folder.is_none() && platter.had_folder {
            return Err(missing_folder());
        }
        platter.folder.get_or_insert_default();
        platter.synced_folder.get_or_insert_default();
        platter.had_folder = true;
        Ok(())
    }

    fn scan(&self) -> io::Result<(Tree, Inodes)> {
        self.use_folder()?;
        let folder = self.call()?.folder.clone().unwrap();
        Ok((folder.tree.clone(), folder.inodes()))
    }

    fn status(&self, path: &[Blob]) -> io::Result<Status> {
        let number = self.in_folder(path)?;
        Ok(Status {
            inode: number as u64,
            has_name: true,
            kind: Kind::File,
            mode: 0o644,
            length: self.platter.lock().inodes[number].bytes.len() as u64,
            times: Default::default(),
        })
    }

    fn open_in_folder(&self, path: &[Blob]) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(SimFile(self.clone(), self.in_folder(path)?)))
    }

    fn link_from_folder(&self, path: &[Blob], to: StoreFile) -> io::Result<()> {
        let number = self.in_folder(path)?;
        assert!(
            self.call()?.names.insert(to, number).is_none(),
            "{to:?} exists"
        );
        Ok(())
    }

    fn build_folder(&self, tree: &Tree, generation: u64) -> io::Result<Inodes> {
        let mut platter = self.call()?;
        let mut files = BTreeMap::new();
        for (id, length) in tree.files() {
            let number = platter.names.get(&Content::Data(id).of(generation));
            let is_whole = |number: &&usize| platter.inodes[**number].bytes.len() as u64 == length;
            files.insert(
                id,
                *number
                    .filter(is_whole)
                    .ok_or_else(|| invalid("a file is damaged"))?,
            );
        }

        let folder = SimFolder {
            tree: tree.clone(),
            files,
        };
        let inodes = folder.inodes();
        (platter.folder, platter.synced_folder) = (Some(folder.clone()), Some(folder));
        platter.had_folder = true;
        Ok(inodes)
    }

    fn give_folder_to(&self, _: VolumeId) -> io::Result<()> {
        let mut platter = self.call()?;
        let folder = platter.folder.take().ok_or_else(missing_folder)?;
        platter.set_aside.push(folder);
        platter.synced_folder = None;
        Ok(())
    }

    fn remove_folder(&self) -> io::Result<()> {
        let mut platter = self.call()?;
        (platter.folder, platter.synced_folder) = (None, None);
        Ok(())
    }

    fn remove_all(&self) -> io::Result<()> {
        self.remove_folder()?;
        self.call()?.names.clear();
        self.call()?.state = None;
        self.call()?.had_folder = false;
        self.sync_names()
    }
}

impl DiskFile for SimFile {
    fn read(&self, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        let platter = self.0.call()?;
        let rest = platter.inodes[self.1]
            .bytes
            .get(offset as usize..)
            .unwrap_or_default();
        Ok(rest[..count.min(rest.len())].to_vec())
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut platter = self.0.call()?;
        let is_full = platter.is_full;
        let count = if is_full {
            bytes.len() / 2
        } else {
            bytes.len()
        };
        if count > 0 {
            platter.inodes[self.1].change(offset as usize, Some(bytes[..count].to_vec()));
        }
        if is_full {
            Err(io::ErrorKind::StorageFull.into())
        } else {
            Ok(())
        }
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.0.call()?.inodes[self.1].bytes.len() as u64)
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.0.call()?.inodes[self.1].change(length as usize, None);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let mut platter = self.0.call()?;
        if platter.is_broken {
            return Err(rustix::io::Errno::IO.into());
        }
        platter.inodes[self.1].sync();
        Ok(())
    }
}
