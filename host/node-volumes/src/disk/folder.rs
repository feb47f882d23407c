//! Turns a real folder into a tree, and a tree into a folder.
//!
//! Both keep only one folder open, and return to its parent through `..`. No symbolic link is followed.
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use minicloud_node_base::disk::folders::open_folder;
use rustix::fs::{
    AtFlags, CWD, Dir, FileType, Mode, Stat, Timespec, Timestamps, chmodat, fchmod, fstat,
    futimens, linkat, mkdirat, readlinkat, statat, symlinkat, utimensat,
};

use super::{Inodes, SYNCS_MAX, Status};
use crate::blob::Blob;
use crate::record::{FileId, Kind, Place, ROOT, Record, Times, invalid};
use crate::tree::{Node, Step, Tree};

/// Leaves out what a task cannot create, such as sockets.
pub(super) fn scan(top: &Path) -> io::Result<(Tree, Inodes)> {
    let mut folder = File::open(top)?;
    let root = status_of_file(&folder)?;
    let (mut tree, mut inodes) = (Tree::default(), Inodes::from([(root.inode, ROOT)]));
    let (id, times) = (ROOT, root.times);
    tree.apply(&Record::SetTimes { id, times })?;

    // For each open level, the folders that it still has to enter.
    let mut levels = vec![add_entries(&folder, ROOT, &mut tree, &mut inodes)?];
    while let Some(level) = levels.last_mut() {
        if let Some((name, id)) = level.pop() {
            folder = open_folder(&folder, &*name)?;
            levels.push(add_entries(&folder, id, &mut tree, &mut inodes)?);
        } else if levels.pop().is_some() && !levels.is_empty() {
            folder = open_folder(&folder, "..")?;
        }
    }
    Ok((tree, inodes))
}

/// Returns the folders among the entries.
fn add_entries(
    open: &File,
    folder: FileId,
    tree: &mut Tree,
    inodes: &mut Inodes,
) -> io::Result<Vec<(Blob, FileId)>> {
    let mut folders = Vec::new();
    for entry in Dir::read_from(open)? {
        let name = Blob::from(entry?.file_name().to_bytes());
        if matches!(&*name, b"." | b"..") {
            continue;
        }
        let Some(status) = status(open, &name)? else {
            continue;
        };

        let at = Place { folder, name };
        if let Some(&id) = inodes.get(&status.inode) {
            tree.apply(&Record::Link { at, id })?;
            continue;
        }

        let id = FileId(tree.last_id().0 + 1);
        inodes.insert(status.inode, id);
        if status.kind == Kind::Folder {
            folders.push((at.name.clone(), id));
        }
        for record in status.records(at, id) {
            tree.apply(&record)?;
        }
    }
    Ok(folders)
}

/// Creates the folder `top` durably. `data` returns the file that has the content of an id.
pub(super) fn build(
    top: &Path,
    tree: &Tree,
    data: impl Fn(FileId) -> PathBuf,
) -> io::Result<Inodes> {
    fs::create_dir(top)?;
    let mut folder = File::open(top)?;
    let mut inodes = Inodes::from([(status_of_file(&folder)?.inode, ROOT)]);
    let mut links = BTreeMap::new();
    let mut folders = 0;

    for step in tree.walk() {
        let (at, id, node) = match step {
            Step::Entry { at, id, node } => (at, id, node),
            Step::Leave(node) => {
                futimens(&folder, &timestamps(node.times))?;
                fchmod(&folder, mode(node.mode | 0o700))?;
                folders += 1;
                if folders <= SYNCS_MAX {
                    folder.sync_all()?;
                }
                folder = open_folder(&folder, "..")?;
                continue;
            }
        };

        let name = &*at.name;
        match &node.kind {
            Kind::Folder => mkdirat(&folder, name, Mode::RWXU)?,
            Kind::File => link_file(&folder, name, &data(id), node)?,
            Kind::Link(target) => {
                // A symbolic link can have several names too.
                match links.entry(id) {
                    Entry::Vacant(first) => {
                        symlinkat(&**target, &folder, name)?;
                        first.insert(at);
                    }
                    Entry::Occupied(first) => {
                        let mut path = tree.path(first.get().folder).unwrap_or_default();
                        path.push(first.get().name.clone());
                        let (parent, first) = locate(top, &path)?;
                        linkat(parent, first, &folder, name, AtFlags::empty())?;
                    }
                }
                set_times(&folder, name, node)?;
            }
        }

        let found = statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW)?;
        inodes.insert(found.st_ino, id);
        if node.kind == Kind::File && found.st_size.unsigned_abs() != node.length {
            return Err(invalid("a file has a wrong length"));
        }
        if node.kind == Kind::Folder {
            folder = open_folder(&folder, name)?;
        }
    }

    if folders > SYNCS_MAX {
        sync_file_system(&folder)?;
    }
    Ok(inodes)
}

fn link_file(folder: &File, name: &[u8], data: &Path, node: &Node) -> io::Result<()> {
    match linkat(CWD, data, folder, name, AtFlags::empty()) {
        Err(rustix::io::Errno::NOENT) => return Err(invalid("the data of a file is missing")),
        linked => linked?,
    }
    chmodat(folder, name, mode(node.mode), AtFlags::empty())?;
    set_times(folder, name, node)
}

/// Returns the open parent of a path, and its last name.
pub(super) fn locate<'a>(top: &Path, path: &'a [Blob]) -> io::Result<(File, &'a [u8])> {
    let mut folder = File::open(top)?;
    let Some((last, parents)) = path.split_last() else {
        return Ok((folder, b"."));
    };
    for name in parents {
        folder = open_folder(&folder, &**name)?;
    }
    Ok((folder, last))
}

/// Returns `None` for a type that a volume does not copy.
pub(super) fn status(folder: &File, name: &[u8]) -> io::Result<Option<Status>> {
    let found = statat(folder, name, AtFlags::SYMLINK_NOFOLLOW)?;
    let kind = match FileType::from_raw_mode(found.st_mode) {
        FileType::RegularFile => Kind::File,
        FileType::Directory => Kind::Folder,
        FileType::Symlink => Kind::Link(readlinkat(folder, name, Vec::new())?.as_bytes().into()),
        _ => return Ok(None),
    };
    Ok(Some(Status::new(&found, kind)))
}

pub(crate) fn status_of_file(file: &File) -> io::Result<Status> {
    let found = fstat(file)?;
    let kind = match FileType::from_raw_mode(found.st_mode) {
        FileType::Directory => Kind::Folder,
        _ => Kind::File,
    };
    Ok(Status::new(&found, kind))
}

impl Status {
    fn new(found: &Stat, kind: Kind) -> Status {
        let is_file = kind == Kind::File;
        Status {
            inode: found.st_ino,
            has_name: found.st_nlink > 0,
            kind,
            mode: found.st_mode & 0o777,
            length: if is_file {
                found.st_size.unsigned_abs()
            } else {
                0
            },
            times: Times {
                accessed: (found.st_atime, found.st_atime_nsec as u32),
                modified: (found.st_mtime, found.st_mtime_nsec as u32),
            },
        }
    }

    /// The records that create such an entry, without the content of a file.
    pub(crate) fn records(self, at: Place, id: FileId) -> Vec<Record> {
        let (kind, mode, length, times) = (self.kind, self.mode, self.length, self.times);
        let mut records = vec![
            Record::Create { at, id, kind, mode },
            Record::SetTimes { id, times },
        ];
        if length > 0 {
            records.push(Record::SetLength { id, length });
        }
        records
    }
}

pub(super) fn sync_file_system(file: &File) -> io::Result<()> {
    rustix::fs::syncfs(file).map_err(invalid)
}

fn set_times(folder: &File, name: &[u8], node: &Node) -> io::Result<()> {
    let times = timestamps(node.times);
    Ok(utimensat(folder, name, &times, AtFlags::SYMLINK_NOFOLLOW)?)
}

pub(super) fn timestamps(times: Times) -> Timestamps {
    let time = |(tv_sec, nanos): (i64, u32)| Timespec {
        tv_sec,
        tv_nsec: nanos.into(),
    };
    Timestamps {
        last_access: time(times.accessed),
        last_modification: time(times.modified),
    }
}

fn mode(bits: u32) -> Mode {
    Mode::from_bits_truncate(bits)
}
