//! Finds and reads the public files of a folder, and computes their entity tags.
//!
//! A tag is a hash of the content, so all replicas agree on it. A small file is read and hashed in
//! one go, and stays in memory if the folder is immutable. A large file is hashed in steps, so that
//! other requests get their turn. All requests for the file advance the same hash, which is
//! remembered while the size and the times of the file stay the same.

use crate::answer::Body;
use crate::cache::Cache;
use crate::settings::Settings;
use crate::{file_name, url_path};
use std::cell::{OnceCell, RefCell};
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, SystemTime};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_128};

/// The size up to which a file is read into memory.
pub const SMALL_FILE_BYTES_MAX: u64 = 128 * 1024;
const FILE_CACHE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Missing names have their own cache, so that a scanner does not displace the files.
const MISSING_CACHE_BYTES_MAX: usize = 1024 * 1024;
const HASH_CACHE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The bytes of a large file that are hashed before other requests get their turn.
const HASH_STEP_BYTES: u64 = 1024 * 1024;
/// A file that changed this recently can change again without getting another modification time.
const SETTLE_TIME: Duration = Duration::from_secs(2);

/// The folder of a site.
pub struct Folder {
    /// A path without links.
    root: PathBuf,
    immutable: bool,
    files: Cache<Rc<Entry>>,
    missing: Cache<()>,
    hashes: Cache<Rc<RefCell<Hash>>>,
}

/// A public, regular file.
pub struct Entry {
    pub content_type: String,
    pub cache_control: &'static str,
    name: String,
    path: PathBuf,
    version: Version,
    /// The bytes and the tag of a small file, after the first read.
    loaded: OnceCell<(Rc<[u8]>, String)>,
}

/// The content of a file at one moment.
pub struct Content {
    /// `None` for a large file that is being written.
    pub etag: Option<String>,
    pub size: u64,
    source: Source,
}

enum Source {
    Memory(Rc<[u8]>),
    Disk(File),
}

/// The metadata that changes when a file is written or replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Version {
    size: u64,
    modified: SystemTime,
    created: Option<SystemTime>,
}

/// The hash of the first `position` bytes of a large file.
struct Hash {
    version: Version,
    position: u64,
    hasher: Xxh3Default,
}

impl Folder {
    pub fn new(root: PathBuf, settings: Settings) -> Self {
        Self {
            root,
            immutable: settings.immutable,
            files: Cache::new(FILE_CACHE_BYTES_MAX),
            missing: Cache::new(MISSING_CACHE_BYTES_MAX),
            hashes: Cache::new(HASH_CACHE_BYTES_MAX),
        }
    }

    pub fn has_folder(&self, name: &str) -> bool {
        self.root.join(name).is_dir()
    }

    /// Returns the file with this name, if it exists and is public.
    pub fn find(&mut self, name: &str) -> io::Result<Option<Rc<Entry>>> {
        if !self.immutable {
            return self.look_up(name);
        }
        if let Some(entry) = self.files.get(name) {
            return Ok(Some(entry));
        }
        if self.missing.get(name).is_some() {
            return Ok(None);
        }

        let found = self.look_up(name)?;
        match &found {
            Some(entry) => self.files.insert(name, entry.clone(), entry.memory_bytes()),
            None => self.missing.insert(name, (), 0),
        }
        Ok(found)
    }

    /// Returns a compressed copy of a file, unless the file was edited after the copy was made.
    pub fn find_copy(&mut self, original: &Entry, suffix: &str) -> io::Result<Option<Rc<Entry>>> {
        let copy = self.find(&[&original.name, suffix].concat())?;

        // Some compressors give the copy the time of the original, rounded down to seconds.
        let is_current = |copy: &Rc<Entry>| {
            let age = (original.version.modified).duration_since(copy.version.modified);
            age.unwrap_or_default().as_secs() == 0
        };
        Ok(copy.filter(|copy| self.immutable || is_current(copy)))
    }

    /// Opens a file. Returns `None` if its hash needs another step, which the next call performs.
    pub fn open(&mut self, entry: &Entry, now: fn() -> SystemTime) -> io::Result<Option<Content>> {
        if let Some(loaded) = entry.loaded.get() {
            return Ok(Some(Content::in_memory(loaded)));
        }

        // The file may have been replaced since it was found.
        let mut file = File::open(&entry.path)?;
        let version = Version::of(&file.metadata()?)?;

        if version.size <= SMALL_FILE_BYTES_MAX {
            let mut bytes = Vec::with_capacity(version.size as usize);
            file.take(version.size).read_to_end(&mut bytes)?;
            let etag = etag(xxh3_128(&bytes));
            let loaded = entry.loaded.get_or_init(|| (bytes.into(), etag));
            return Ok(Some(Content::in_memory(loaded)));
        }

        let mut etag = None;
        if self.immutable || version.is_settled(now()) {
            etag = self
                .hash(&entry.name, version)
                .borrow_mut()
                .step(&mut file)?;
            if etag.is_none() {
                return Ok(None);
            }
        }

        Ok(Some(Content {
            etag,
            size: version.size,
            source: Source::Disk(file),
        }))
    }

    fn look_up(&self, name: &str) -> io::Result<Option<Rc<Entry>>> {
        let path = self.root.join(name);
        let metadata = match fs::metadata(&path) {
            Ok(metadata) if metadata.is_file() => metadata,
            Err(error) if !means_missing(&error) => return Err(error),
            _ => return Ok(None),
        };

        if !self.is_public(&path)? {
            return Ok(None);
        }

        Ok(Some(Rc::new(Entry {
            content_type: file_name::content_type(name),
            cache_control: file_name::cache_control(name),
            name: name.to_owned(),
            path,
            version: Version::of(&metadata)?,
            loaded: OnceCell::new(),
        })))
    }

    /// A path with a link must lead to a file that is public under its own name too.
    fn is_public(&self, path: &Path) -> io::Result<bool> {
        let mut inside = path.ancestors().take_while(|part| *part != self.root);
        if !inside.any(Path::is_symlink) {
            return Ok(true);
        }

        let target = fs::canonicalize(path)?;
        Ok(target.strip_prefix(&self.root).is_ok_and(|name| {
            let mut parts = name.iter();
            !parts.any(|part| url_path::is_hidden(&part.to_string_lossy()))
        }))
    }

    /// Returns the hash of this version of a large file, however far it has come.
    fn hash(&mut self, name: &str, version: Version) -> Rc<RefCell<Hash>> {
        if let Some(hash) = self.hashes.get(name)
            && hash.borrow().version == version
        {
            return hash;
        }

        let hash = Rc::new(RefCell::new(Hash {
            version,
            position: 0,
            hasher: Xxh3Default::new(),
        }));
        self.hashes.insert(name, hash.clone(), size_of::<Hash>());
        hash
    }
}

impl Entry {
    /// The memory that the entry needs after the first read.
    fn memory_bytes(&self) -> usize {
        let names = self.name.len() + self.path.as_os_str().len();

        match self.version.size {
            size @ ..=SMALL_FILE_BYTES_MAX => names + size as usize,
            _ => names,
        }
    }
}

impl Content {
    fn in_memory((bytes, etag): &(Rc<[u8]>, String)) -> Self {
        Self {
            etag: Some(etag.clone()),
            size: bytes.len() as u64,
            source: Source::Memory(bytes.clone()),
        }
    }

    /// Returns the bytes in `range`, which must lie within `0..self.size`.
    pub fn into_body(self, range: Range<u64>) -> io::Result<Body> {
        match self.source {
            Source::Memory(bytes) => Ok(Body::Memory(
                bytes,
                range.start as usize..range.end as usize,
            )),
            Source::Disk(mut file) => {
                file.seek(SeekFrom::Start(range.start))?;
                Ok(Body::Disk(file.take(range.end - range.start)))
            }
        }
    }
}

impl Version {
    fn of(metadata: &Metadata) -> io::Result<Self> {
        Ok(Self {
            size: metadata.len(),
            modified: metadata.modified()?,
            created: metadata.created().ok(),
        })
    }

    fn is_settled(&self, now: SystemTime) -> bool {
        let distance = now.duration_since(self.modified);
        distance.unwrap_or_else(|ahead| ahead.duration()) >= SETTLE_TIME
    }
}

impl Hash {
    /// Hashes the next bytes, if there are any. Returns the tag once the whole file is hashed.
    fn step(&mut self, file: &mut File) -> io::Result<Option<String>> {
        let length = HASH_STEP_BYTES.min(self.version.size - self.position);
        if length > 0 {
            let mut bytes = vec![0; length as usize];
            file.seek(SeekFrom::Start(self.position))?;
            file.read_exact(&mut bytes)?;
            self.hasher.update(&bytes);
            self.position += length;
        }

        Ok((self.position == self.version.size).then(|| etag(self.hasher.digest128())))
    }
}

fn etag(hash: u128) -> String {
    format!("\"{hash:032x}\"")
}

/// WASI reports a link that leaves the folder as a lack of permission.
fn means_missing(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::NotFound
            | ErrorKind::NotADirectory
            | ErrorKind::InvalidFilename
            | ErrorKind::PermissionDenied
    )
}
